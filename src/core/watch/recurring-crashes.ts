import { autonomyOf } from "../decision/autonomy.ts"
import { stopsRelease } from "../decision/decide-action.ts"
import type { Draft } from "../evolve/draft.ts"
import { latestServing } from "../instances/traffic.ts"
import { crashesEntry } from "../model/history.ts"
import type { Symptom } from "../model/symptom.ts"
import type { Instant } from "../model/time.ts"
import { type CrashFault, crashFaults } from "../releases/crash-rule.ts"
import { rollBack } from "../rollout/rollback.ts"
import { stop } from "../rollout/stop.ts"
import type { Application, Region } from "../state/application.ts"
import { isReplacingData } from "../state/data-jobs.ts"
import { activeIn, stableIn } from "../state/places.ts"
import { isHeldForOutage, isOpen, isStopped, type Rollout, underway } from "../state/rollout.ts"
import { isAboutFailures } from "../state/suspicion.ts"
import { actionForHarm } from "./history-findings.ts"
import { blameLate, obstacleToRollback } from "./late-faults.ts"
import { endSuspicion, reportHarm } from "./suspicions.ts"
import { watchedIn } from "./watch.ts"

/**
 * Stops a release that keeps crashing, from its first start until the end of its watch, or reports why it cannot.
 * This needs neither users nor an experiment.
 */
export function watchCrashes(draft: Draft, region: Region): void {
  const { state, at } = draft
  const active = activeIn(state, region)
  if (active?.crashes && rollBackAtOnce(draft, region, active)) return
  const rollout = watchedIn(state, region, at)
  if (!rollout?.crashes || region.maintenance || isReplacingData(state)) return
  const { suspicion } = rollout
  const fault = crashFaults(state, rollout).find(
    ({ pattern, endsAt }) => at < endsAt && (pattern === "rounds" || !isOpen(rollout)),
  )
  if (!fault && suspicion?.symptom.kind === "crashes")
    endSuspicion(draft, rollout, "it no longer keeps crashing")
  if (!fault || isShared(rollout)) return
  const symptom = symptomOf(rollout, fault)
  if (isOpen(rollout)) return stopRollout(draft, rollout, symptom)
  if (mayReport(rollout) || obstacleToRollback(draft, rollout, symptom) === undefined)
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
  if (awaitsOperator || isHeldForOutage(rollout) || isShared(rollout)) return false
  rollBack(draft, rollout, { because: symptomOf(rollout, fault).because, automatic: true, judged: true })
  return true
}

/** Whether an experiment has shown that the previous release fails in the same way. */
const isShared = ({ suspicion }: Rollout): boolean =>
  suspicion?.step === "reported" && suspicion.cause === "external" && isAboutFailures(suspicion.symptom)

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
      ? crashFaults(app, rollout).map(({ endsAt }) => endsAt)
      : [],
  )

function symptomOf({ policy }: Rollout, { process, since, because }: CrashFault): Symptom {
  const hasWorkers = policy.processes?.length || policy.run.health.runs
  const warning = hasWorkers
    ? ". Jobs that it has queued may be unknown to the previous release's worker"
    : ""
  return { kind: "crashes", process, since, because: `${because}${warning}` }
}
