import { mkdirSync } from "node:fs"
import { join } from "node:path"
import type { AppView } from "../../../src/api/contract/views.ts"
import { sleep } from "../../../src/testing/wait.ts"
import type { Cluster } from "../../../test/support/cluster.ts"
import type { ControlPlane } from "../../../test/support/control-plane.ts"
import { exceedsThreshold, finalPhases, outcomeOf, type Row, type Settings, timeOf } from "../trial.ts"
import { type Backends, startBackends } from "./backends.ts"
import type { SharedCase } from "./cases.ts"
import { changedFiles, firstFiles } from "./files.ts"
import { readJournal } from "./journal.ts"
import { SharedTraffic } from "./traffic.ts"

export type SharedSettings = Settings & { readonly windowMs: number | undefined }

type Trial = {
  readonly plane: ControlPlane
  readonly app: string
  readonly of: SharedCase
  readonly backends: Backends
  readonly traffic: SharedTraffic
  readonly settings: SharedSettings
  readonly deadline: number
}

type Result = { readonly outcome: string; readonly view: AppView }

const minuteMs = 60_000
/** Leaves time for start and cleanup in a run of 30 minutes. */
const maxTrialMs = 28.5 * minuteMs
const withdrawn = "held at 0%"

/** The outcomes with which a bad release of this set counts as stopped. */
export const stoppedOutcomes: readonly string[] = ["rolled-back", "halted", "failed", withdrawn]

/** Deploys the service on backends of its own, then the commit of a case, and watches beyond the rollout's end. */
export async function runSharedTrial(
  cluster: Cluster,
  number: number,
  of: SharedCase & { readonly set: string },
  settings: SharedSettings,
): Promise<Row> {
  const deadline = Date.now() + maxTrialMs
  const [{ plane }, app, port] = [cluster, `shop${number}`, cluster.ports[number] ?? 0]
  const { rate, size, window, historyMs } = settings
  await using backends = await startBackends()
  const fileWith = (keys: string): string => `version: 1
app: ${app}
start: node service.mjs web
release: node service.mjs migrate
processes: { worker: node service.mjs worker }
run: { env: ${JSON.stringify(backends.env)} }
regions: [{ name: production, listen: ${port}, size: ${size}${keys} }]
`
  const compare = window ? `, compare: { for: ${window} }` : ""
  const empty = join(cluster.dir, "empty")
  mkdirSync(empty, { recursive: true })
  const repository = cluster.repositoryOf(app, empty, fileWith(`${compare}, bake: ${historyMs}ms`))
  cluster.commit("Open the shop", "none", await firstFiles(), repository)
  await cluster.add(plane, app, repository)
  try {
    // Requests that arrive before the first instance would leave errors in the history.
    while (((await plane.app(app)).rollouts[0]?.weight ?? 0) === 0 && !(await hasEnded(plane, app, deadline)))
      await sleep(2_000)
    using traffic = new SharedTraffic(port, rate)
    const first = await outcomeOf(cluster, app, 1)
    if (first !== "succeeded")
      throw new Error(`the first release ended as ${first}: ${(await plane.app(app)).sentence}`)

    // Status sentences may quote the subject, so it must not match the pattern of a cause.
    const file = fileWith(window ? `${compare}, bake: ${window}` : "")
    cluster.commit("Update the shop", "none", { ...changedFiles(of), "immunity.yaml": file }, repository)
    const pushedAt = Date.now()
    const { outcome, view } = await watch({ plane, app, of, backends, traffic, settings, deadline })

    const outcomes = traffic.outcomes.filter(({ at }) => at >= pushedAt)
    const rollout = await plane.rollout(2, app)
    const hold = rollout.summary.phase === "holding" ? rollout.summary.wait : undefined
    const decidedAt =
      timeOf(rollout, "abort-started") ?? hold?.since ?? timeOf(rollout, "rollout-succeeded") ?? Date.now()
    const reasons = [view.sentence, ...view.locks.map(({ because }) => because), hold?.for]
    const because = [...new Set(reasons)].filter(Boolean).join(" / ")
    const events = await readJournal(plane, app)
    return {
      name: of.name,
      set: of.set,
      isBad: of.isBad,
      rate: Math.round((10_000 * outcomes.length) / (Date.now() - pushedAt)) / 10,
      outcome,
      seconds: Math.round((decidedAt - (timeOf(rollout, "step-reached") ?? pushedAt)) / 1_000),
      affected: outcomes.filter(({ isChanged }) => isChanged).length,
      threshold: exceedsThreshold(outcomes),
      because,
      ...(of.isBad && { namesCause: of.cause.test(because) }),
      experiments: events.filter(({ type }) => type === "experiment-started").length,
    }
  } finally {
    await plane.call("DELETE", `/v1/apps/${app}`, { reason: "the trial is over" }).catch(() => undefined)
  }
}

async function hasEnded(plane: ControlPlane, app: string, deadline: number): Promise<boolean> {
  const { rollouts } = await plane.app(app)
  return Date.now() > deadline || rollouts.some(({ phase, asks }) => asks || finalPhases.includes(phase))
}

/** Follows the second rollout until its outcome is certain, and starts the case's late fault or disturbance. */
async function watch(trial: Trial): Promise<Result> {
  const { plane, app, of, backends, settings, deadline } = trial
  const hasPassed = (since: number | undefined, minutes: number): boolean =>
    since !== undefined && Date.now() >= since + Math.min(minutes * minuteMs, settings.maxWatchMs)
  await using disturbance = scheduleDisturbance(trial)
  let succeededAt: number | undefined
  let current = { outcome: "", since: 0 }
  for (; ; await sleep(5_000)) {
    const view = await plane.app(app)
    const { outcome, weight } = await stateOf(trial, view)
    if (outcome !== current.outcome) current = { outcome, since: Date.now() }
    if (weight > 0) disturbance.start("during")
    if (outcome === "succeeded" && succeededAt === undefined) {
      succeededAt = Date.now()
      await backends.expireToken(minuteMs)
      disturbance.start("after")
    }
    if (outcome === "succeeded") {
      const isOver = of.isBad ? hasPassed(succeededAt, 15) : hasPassed(disturbance.endedAt(), 3)
      if (isOver) return { outcome, view }
    } else if ([...finalPhases, "halted", "locked", "quarantined"].includes(outcome)) return { outcome, view }
    const isHeld = outcome === "held" || (outcome === withdrawn && of.isBad)
    if (isHeld && hasPassed(current.since, 6)) return { outcome, view }
    if (Date.now() < deadline) continue
    return { outcome: of.isBad && outcome === "succeeded" ? outcome : `stuck (${outcome})`, view }
  }
}

/** The outcome if the trial ended now, and the new release's share of the traffic. */
async function stateOf(
  { plane, app, of }: Trial,
  { rollouts, locks, quarantined }: AppView,
): Promise<{ readonly outcome: string; readonly weight: number }> {
  const { phase = "no rollout", weight = 0, asks } = rollouts.find(({ number }) => number === 2) ?? {}
  if (phase === "succeeded" && !of.isBad && locks.length > 0) return { outcome: "locked", weight }
  if (phase === "succeeded" && !of.isBad && quarantined.length > 0) return { outcome: "quarantined", weight }
  if (phase !== "holding") return { outcome: phase, weight }
  const { hold } =
    (await readJournal(plane, app)).findLast((event) => event.rollout === 2 && event.hold) ?? {}
  if (hold?.why === "halted") return { outcome: "halted", weight }
  if (hold?.why === "shared-harm" && hold.weight === "zero") return { outcome: withdrawn, weight }
  return { outcome: asks ? "held" : phase, weight }
}

interface ScheduledDisturbance extends AsyncDisposable {
  /** Starts it after a delay, once, if the case has a disturbance for this moment. */
  start(when: "during" | "after"): void
  endedAt(): number | undefined
}

function scheduleDisturbance({ of, backends, traffic, settings }: Trial): ScheduledDisturbance {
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
