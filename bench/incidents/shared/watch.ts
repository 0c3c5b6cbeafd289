import { sleep } from "../../../src/testing/wait.ts"
import { finalPhases } from "../run-case.ts"
import { withdrawn } from "../sets.ts"
import type { Settings } from "../settings.ts"
import type { SharedCase } from "./cases.ts"
import type { Disturber } from "./disturbances.ts"
import type { SharedTraffic } from "./traffic.ts"

export type SharedSettings = Settings & { readonly windowMs: number | undefined }

/** The state of the case's rollout. `weight` is the new release's share of the traffic. */
export type RolloutState = {
  readonly phase: string | undefined
  readonly weight: number
  readonly hold: { readonly why: string; readonly weight: string } | undefined
  readonly needsOperator: boolean
  readonly isLocked: boolean
  readonly isQuarantined: boolean
}

type CaseRun = {
  readonly of: SharedCase
  readonly backends: Disturber
  readonly traffic: SharedTraffic
  readonly settings: SharedSettings
  readonly deadline: number
  readonly observe: () => Promise<RolloutState>
}

const minuteMs = 60_000
/** Leaves time for start and cleanup in a run of 30 minutes. */
export const maxRunMs = 28.5 * minuteMs

/** Follows the second rollout until its outcome is certain, and starts the case's late fault or disturbance. */
export async function watch(run: CaseRun): Promise<string> {
  const { of, backends, settings, deadline, observe } = run
  const hasPassed = (since: number | undefined, minutes: number): boolean =>
    since !== undefined && Date.now() >= since + Math.min(minutes * minuteMs, settings.maxWatchMs)
  await using disturbance = scheduleDisturbance(run)
  let succeededAt: number | undefined
  let current = { outcome: "", since: 0 }
  for (; ; await sleep(5_000)) {
    const observation = await observe()
    const outcome = outcomeOf(of, observation)
    if (outcome !== current.outcome) current = { outcome, since: Date.now() }
    if (observation.weight > 0) disturbance.start("during")
    if (outcome === "succeeded" && succeededAt === undefined) {
      succeededAt = Date.now()
      await backends.expireToken(minuteMs)
      disturbance.start("after")
    }
    if (outcome === "succeeded") {
      const isOver = of.isBad ? hasPassed(succeededAt, 15) : hasPassed(disturbance.endedAt(), 3)
      if (isOver) return outcome
    } else if ([...finalPhases, "halted", "locked", "quarantined"].includes(outcome)) return outcome
    const isHeld = outcome === "held" || (outcome === withdrawn && of.isBad)
    if (isHeld && hasPassed(current.since, 6)) return outcome
    if (Date.now() < deadline) continue
    return of.isBad && outcome === "succeeded" ? outcome : `stuck (${outcome})`
  }
}

/** The outcome if the run ended now. */
function outcomeOf({ isBad }: SharedCase, observation: RolloutState): string {
  const { phase = "no rollout", hold, needsOperator, isLocked, isQuarantined } = observation
  if (phase === "succeeded" && !isBad && isLocked) return "locked"
  if (phase === "succeeded" && !isBad && isQuarantined) return "quarantined"
  if (phase !== "holding") return phase
  if (hold?.why === "halted") return "halted"
  if (hold?.why === "shared-harm" && hold.weight === "zero") return withdrawn
  return needsOperator ? "held" : phase
}

interface ScheduledDisturbance extends AsyncDisposable {
  /** Starts it after a delay, once, if the case has a disturbance for this moment. */
  start(when: "during" | "after"): void
  endedAt(): number | undefined
}

function scheduleDisturbance({ of, backends, traffic, settings }: CaseRun): ScheduledDisturbance {
  const cancellation = new AbortController()
  const { signal } = cancellation
  let running: Promise<void> | undefined
  let endedAt: number | undefined
  let failure: unknown
  return {
    start(when) {
      if (of.isBad || of.when !== when) return
      const delayMs = when === "after" ? minuteMs : Math.min(minuteMs, (settings.windowMs ?? Infinity) / 3)
      running ??= sleep(delayMs, undefined, { signal })
        .then(() => backends.disturb(of.disturbance, of.durationMs, traffic, signal))
        .then(() => {
          endedAt = Date.now()
        })
        .catch((error: unknown) => {
          failure = error
        })
    },
    endedAt() {
      if (failure) throw failure
      return endedAt
    },
    async [Symbol.asyncDispose]() {
      cancellation.abort()
      await running
    },
  }
}
