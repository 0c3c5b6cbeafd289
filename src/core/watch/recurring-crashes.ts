import { autonomyOf } from "../decision/autonomy.ts"
import { stopsRelease } from "../decision/decide-action.ts"
import type { Draft } from "../evolve/draft.ts"
import { latestServing } from "../instances/traffic.ts"
import { crashesEntry } from "../model/history.ts"
import type { Symptom } from "../model/symptom.ts"
import type { Duration, Instant } from "../model/time.ts"
import { type CrashFault, crashFaults, loopEndsAfter } from "../releases/crash-rule.ts"
import { whyUnsafeToStart } from "../releases/unsafe-start.ts"
import { rollBack } from "../rollout/rollback.ts"
import { stop } from "../rollout/stop.ts"
import type { Application, Region } from "../state/application.ts"
import { crashesOf } from "../state/crashes.ts"
import { isReplacingData } from "../state/data-jobs.ts"
import { activeIn, stableIn } from "../state/places.ts"
import { isHeldForOutage, isOpen, isStopped, type Rollout, underway } from "../state/rollout.ts"
import { isAboutFailures } from "../state/suspicion.ts"
import { blameLate } from "./blame.ts"
import { actionForHarm } from "./history-findings.ts"
import { isInTurn, swap, withJobWarning } from "./in-turn.ts"
import { obstacleToAction, obstacleToRollback } from "./obstacles.ts"
import { endSuspicion, reportHarm } from "./suspicions.ts"
import { showsInHealth } from "./swap-health.ts"
import { watchedIn } from "./watch.ts"

/** Rounds that are further apart would not recur within the steps of an experiment. */
const frequentRounds: Duration = 3 * 60_000

/**
 * Stops a release that keeps crashing, from its first start until the end of its watch, or reports why it cannot.
 * This needs no users.
 */
export function watchCrashes(draft: Draft, region: Region): void {
  const { state, at } = draft
  const active = activeIn(state, region)
  if (active?.crashes && rollBackAtOnce(draft, region, active)) return
  const rollout = watchedIn(state, region, at)
  if (!rollout?.crashes || region.maintenance || isReplacingData(state)) return
  const { suspicion } = rollout
  const fault = crashFaults(state, rollout).find(
    ({ pattern, process, endsAt }) =>
      at < endsAt && hasCrashedSinceRecovery(rollout, process) && (pattern === "rounds" || !isOpen(rollout)),
  )
  if (isInSwap(rollout)) return
  if (!fault && suspicion?.symptom.kind === "crashes" && at >= sharedUntil(rollout))
    endSuspicion(draft, rollout, "it no longer keeps crashing")
  if (!fault || isShared(rollout) || swapForLoop(draft, rollout, fault)) return
  const symptom = symptomOf(rollout, fault)
  if (isOpen(rollout)) return stopRollout(draft, rollout, symptom)
  if (mayReport(rollout) || obstacleToRollback(draft, rollout) === undefined)
    blameLate(draft, rollout, symptom, symptom.because)
}

/** A rollout that cannot keep a process running cannot continue, whatever its signals and its decision table say. */
function rollBackAtOnce(draft: Draft, region: Region, rollout: Rollout): boolean {
  const { phase, hadTraffic, from, purpose } = rollout
  const fault = crashFaults(draft.state, rollout).find(
    ({ pattern, endsAt }) => pattern !== "rounds" && draft.at < endsAt,
  )
  if (!fault || !underway(phase)) return false
  if (!hadTraffic) {
    if (phase.name !== "provisioning" && phase.name !== "verifying") return false
    rollBack(draft, rollout, { because: fault.because, automatic: true, judged: false })
    return true
  }
  // A first release and a rollback have nothing better to return to.
  if (from === undefined || purpose === "restore" || latestServing(draft.state, region) !== rollout)
    return false
  const awaitsOperator =
    phase.name === "holding" && (phase.hold.why === "halted" || phase.hold.proposal === "rollback")
  if (awaitsOperator || isHeldForOutage(rollout) || isShared(rollout) || isInSwap(rollout)) return false
  if (watchedIn(draft.state, region, draft.at) === rollout && swapForLoop(draft, rollout, fault)) return true
  rollBack(draft, rollout, { because: symptomOf(rollout, fault).because, automatic: true, judged: true })
  return true
}

/**
 * Runs the previous release in the place of one that is in a crash loop, if it could not run beside it. Only that shows
 * whether a dependency is the cause. Returns false if no experiment is needed or allowed.
 */
function swapForLoop(
  draft: Draft,
  rollout: Rollout,
  { pattern, process, since, because }: CrashFault,
): boolean {
  const symptom = { kind: "crashes", process, since, because } as const
  const isFrequent = pattern === "loop" || (pattern === "rounds" && draft.at - since <= frequentRounds)
  if (!isFrequent || !isInTurn(draft, rollout, symptom) || obstacleToAction(draft, rollout)) return false
  if (whyUnsafeToStart(draft.state, draft.rollout(rollout.from ?? 0)) !== undefined) return false
  swap(draft, rollout, symptom)
  return true
}

const hasCrashedSinceRecovery = (rollout: Rollout, process: string): boolean =>
  (crashesOf(rollout, process)?.latest.at ?? 0) > (rollout.recoveredAt ?? 0)

const isInSwap = ({ suspicion }: Rollout): boolean =>
  suspicion?.step === "swap" || (suspicion?.step === "recheck" && showsInHealth(suspicion.symptom))

/** Crashes that the previous release has shared count for nothing, so only a time without any ends their report. */
function sharedUntil(rollout: Rollout): Instant {
  const { suspicion } = rollout
  if (suspicion?.symptom.kind !== "crashes" || !isShared(rollout)) return 0
  return (
    Math.max(suspicion.since, crashesOf(rollout, suspicion.symptom.process)?.latest.at ?? 0) + loopEndsAfter
  )
}

/** Whether an experiment has shown that the previous release fails in the same way. */
const isShared = ({ suspicion }: Rollout): boolean =>
  suspicion?.step === "reported" &&
  suspicion.cause === "external" &&
  (isAboutFailures(suspicion.symptom) || suspicion.symptom.kind === "crashes")

/** A rollout has one suspicion at a time, so a report replaces only one about a milder problem. */
const mayReport = ({ suspicion }: Rollout): boolean =>
  !suspicion ||
  (suspicion.step === "reported" &&
    suspicion.symptom.kind !== "crashes" &&
    !isAboutFailures(suspicion.symptom))

function stopRollout(draft: Draft, rollout: Rollout, symptom: Symptom): void {
  if (isStopped(rollout) || isHeldForOutage(rollout)) return
  const { because } = symptom
  const action = actionForHarm(rollout)
  const autonomy = autonomyOf(draft, rollout, action)
  if (stopsRelease(action) && autonomy !== "dry-run")
    stop(draft, rollout, { action, autonomy, because, rule: crashesEntry })
  else if (!rollout.suspicion) reportHarm(draft, rollout, symptom, { cause: "release", because })
}

/** When a report ends unless there is another crash. */
export const crashTimes = (app: Application, region: Region): readonly Instant[] =>
  [stableIn(app, region), activeIn(app, region)].flatMap((rollout) =>
    rollout?.suspicion?.symptom.kind === "crashes"
      ? [sharedUntil(rollout), ...crashFaults(app, rollout).map(({ endsAt }) => endsAt)]
      : [],
  )

const symptomOf = (rollout: Rollout, { process, since, because }: CrashFault): Symptom => ({
  kind: "crashes",
  process,
  since,
  because: withJobWarning(rollout, because),
})
