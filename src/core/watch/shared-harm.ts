import { blockerOf } from "../conditions/blockers.ts"
import { autonomyOf } from "../decision/autonomy.ts"
import { stopsRelease } from "../decision/decide-action.ts"
import type { Draft } from "../evolve/draft.ts"
import { isLeaving } from "../instances/traffic.ts"
import { commitOf } from "../model/configuration.ts"
import { historyName } from "../model/signal-table.ts"
import { type Assessment, isRate, type Symptom } from "../model/symptom.ts"
import type { Duration } from "../model/time.ts"
import { startProvisioning } from "../rollout/advance.ts"
import { halt, holdRollout } from "../rollout/hold.ts"
import { hasOpenFault, suspendsAnalysis } from "../rollout/open-fault.ts"
import { rollBack } from "../rollout/rollback.ts"
import { stop } from "../rollout/stop.ts"
import { type Hold, isHeldForHarm, type Rollout, type Underway, underway } from "../state/rollout.ts"
import { isHotfix } from "../state/soundness.ts"
import { type Experiment, regionSuspicionOf, type Suspicion } from "../state/suspicion.ts"
import { actionForHarm } from "./history-findings.ts"
import { attribute, endSuspicion, obstacleToExperiment, reportHarm, startExperiment } from "./suspicions.ts"

/** Caches and locks that the release left behind usually expire within this time. */
const recoveryTime: Duration = 90_000

/** How long the harm must stay away, after the release has returned, to count as a coincidence. */
const retrialTime: Duration = 2 * 60_000

/** How long a canary with little traffic is given to show whether it shares the baseline's symptom. */
const canaryTime: Duration = 2 * 60_000

/** Beyond this error rate of the baseline, sending it more traffic would cost more than the answer is worth. */
const maxBaselineErrors = 0.5

/**
 * Finds out whether a release in progress is harming the whole region: it is withdrawn, tried again and withdrawn
 * again, and rolled back only if the region follows each change.
 */
export function handleSharedHarm(draft: Draft, rollout: Rollout, assessment: Assessment): void {
  const suspicion = regionSuspicionOf(rollout)
  const { symptom, trend } = assessment
  if (!suspicion) return symptom && suspect(draft, rollout, symptom, assessment)
  const elapsed = draft.at - suspicion.since
  switch (suspicion.step) {
    case "withdrawal":
    case "shutdown":
      if (trend === "normal") return onRecovery(draft, rollout, suspicion)
      if (trend === "worse" && elapsed >= recoveryTime) return onNoRecovery(draft, rollout, suspicion)
      return
    case "retrial":
      if (trend === "worse") {
        const because = `the harm returned with the release, so it is withdrawn once more to confirm: ${suspicion.symptom.because}`
        return withdraw(draft, rollout, suspicion.remedy ?? "withdrawal", suspicion.symptom, because)
      }
      if (trend === "normal" && elapsed >= retrialTime)
        endSuspicion(draft, rollout, "the harm did not return with the release, so it had another cause")
      return
    case "reported":
      if (suspicion.cause === "release") return
      if (trend === "normal") return carryOn(draft, rollout, "the region has recovered")
      // The obstacle may have gone, as when the kill switch is lifted.
      if (suspicion.cause === "unknown" && symptom && obstacleToWithdrawal(draft, rollout) === undefined)
        suspect(draft, rollout, symptom, assessment)
      return
    default:
      return
  }
}

function suspect(draft: Draft, rollout: Rollout, symptom: Symptom, { wasHealthy }: Assessment): void {
  const phase = underway(rollout.phase)
  if (!phase || !hasSteadyTraffic(rollout, phase) || rollout.dismissed?.includes(symptom.kind)) return
  if (!isRate(symptom)) return actOnLeak(draft, rollout, symptom)
  if (symptom.affects === "unknown" && draft.at - phase.since < canaryTime) return
  const isOneSided = symptom.affects === "baseline"
  if (isOneSided && !(wasHealthy && mayHaveBrokenBaseline(draft, rollout, errorRateOf(symptom)))) return
  const obstacle = obstacleToWithdrawal(draft, rollout)
  if (obstacle === undefined) {
    const because = `${isOneSided ? "the previous release" : "the region"} has become worse than before the release: ${symptom.because}`
    return withdraw(draft, rollout, "withdrawal", symptom, because)
  }
  const because = `${symptom.because}. The release was not withdrawn to find the cause, because ${obstacle}`
  reportHarm(draft, rollout, symptom, { cause: "unknown", because })
  if (
    !isHotfix(draft.state, commitOf(rollout.release)) &&
    autonomyOf(draft, rollout, "advance") !== "dry-run"
  )
    hold(draft, rollout, because, "frozen")
}

const errorRateOf = (symptom: Symptom): number => (symptom.kind === "errors" ? symptom.rate : 0)

/** Instances that are starting or being tested must not be stopped, and an operator's decision takes precedence. */
function hasSteadyTraffic({ phase: whole }: Rollout, phase: Underway): boolean {
  if (whole.name === "holding" && (whole.hold.weight === "zero" || whole.hold.why === "halted")) return false
  if (whole.name === "holding" && whole.hold.proposal !== undefined && whole.hold.proposal !== "advance")
    return false
  return phase.name === "baking" || (phase.name === "shifting" && phase.reachedAt !== undefined)
}

/**
 * Whether a baseline that began to fail beside a healthy canary is worth an experiment, because the canary may have
 * written data that it cannot read. Otherwise the canary is the way out, as after a password rotation.
 */
export const mayHaveBrokenBaseline = (draft: Draft, rollout: Rollout, errorRate: number): boolean =>
  errorRate < maxBaselineErrors &&
  commitOf(draft.rollout(rollout.from ?? 0)?.release ?? "") !== commitOf(rollout.release) &&
  !rollout.dismissed?.includes("errors") &&
  obstacleToWithdrawal(draft, rollout) === undefined

const obstacleToWithdrawal = (draft: Draft, rollout: Rollout): string | undefined =>
  autonomyOf(draft, rollout, "halt") === "auto"
    ? obstacleToExperiment(draft, rollout)
    : "autonomy.halt is not auto"

function actOnLeak(draft: Draft, rollout: Rollout, symptom: Symptom): void {
  const { because } = symptom
  const action = actionForHarm(rollout)
  const autonomy = autonomyOf(draft, rollout, action)
  if (!stopsRelease(action) || autonomy === "dry-run")
    return reportHarm(draft, rollout, symptom, { cause: "release", because })
  stop(draft, rollout, { action, autonomy, because, rule: historyName })
}

function withdraw(draft: Draft, rollout: Rollout, how: Experiment, symptom: Symptom, because: string): void {
  startExperiment(draft, rollout, how, symptom, because)
  hold(draft, rollout, symptom.because, "zero")
}

function hold(draft: Draft, rollout: Rollout, because: string, weight: Hold["weight"]): void {
  const then = "the rollout continues when the region recovers, unless the release proves to be the cause"
  holdRollout(draft, rollout, {
    why: "shared-harm",
    because,
    until: undefined,
    then,
    proposal: undefined,
    weight,
  })
}

type Running = Exclude<Suspicion<Symptom>, { step: "reported" }>

function onRecovery(draft: Draft, rollout: Rollout, { symptom, step, remedy }: Running): void {
  if (remedy) {
    const without = step === "shutdown" ? "its instances were stopped" : "it was withdrawn"
    const because = `${symptom.because}; the region recovered both times that ${without}, and the harm returned with it in between`
    return blame(draft, rollout, symptom, because)
  }
  if (blockerOf(draft, "advance", rollout)) return
  const because = "the region recovered without the release, which is tried again to rule out a coincidence"
  startExperiment(draft, rollout, "retrial", symptom, because)
  endHold(draft, rollout, because)
}

/** Where the decision table asks for no rollback, or that has to wait, the release stays withdrawn. */
function blame(draft: Draft, rollout: Rollout, symptom: Symptom, because: string): void {
  const isAutomatic =
    actionForHarm(rollout) === "rollback" && autonomyOf(draft, rollout, "rollback") === "auto"
  if (!isAutomatic || draft.limits.noAutomaticRollback)
    reportHarm(draft, rollout, symptom, { cause: "release", because })
  if (isAutomatic) rollBack(draft, rollout, { because, automatic: true, judged: true })
  else halt(draft, rollout, because, undefined)
}

function onNoRecovery(draft: Draft, rollout: Rollout, { symptom, step }: Running): void {
  if (isRate(symptom) && symptom.affects === "baseline") {
    const because = "the previous release did not recover, and the new one is not affected"
    draft.conclude({ type: "suspicion-ended", rollout: rollout.number, dismissed: true }, because)
    return endHold(draft, rollout, because)
  }
  if (step === "withdrawal" && symptom.kind !== "worker-errors") {
    const because =
      "the region did not recover without the release's traffic, so its instances are stopped too"
    return startExperiment(draft, rollout, "shutdown", symptom, because)
  }
  reportHarm(draft, rollout, symptom, attribute(rollout, symptom, "withdrawing the release did not help"))
}

/** Ends a suspicion without a finding against the release, once the rollout may continue. */
export function carryOn(draft: Draft, rollout: Rollout, because: string): void {
  // Under the kill switch, the release would not get its traffic back, and its window would pass without any.
  if (isHeldForHarm(rollout) && (draft.limits.killed || blockerOf(draft, "advance", rollout))) return
  endSuspicion(draft, rollout, because)
  endHold(draft, rollout, because)
}

/** Holds a rollout while a fault of its endpoints or processes is open, and withdraws it for a swap. */
export function followFault(draft: Draft, rollout: Rollout): void {
  const { suspicion, phase } = rollout
  // A symptom of the whole region has its own holds.
  if (!underway(phase) || (suspicion && suspicion.symptom.kind !== "usage" && isRate(suspicion.symptom)))
    return
  if (suspicion?.step === "swap") return hold(draft, rollout, suspicion.symptom.because, "zero")
  const isSuspended = suspendsAnalysis(draft, rollout)
  const isOpen = isSuspended || hasOpenFault(draft, rollout)
  if (suspicion && phase.name !== "holding" && isOpen && (isSuspended || suspicion.step === "reported"))
    return hold(draft, rollout, suspicion.symptom.because, "frozen")
  if ((isLeaving(rollout) || !isOpen) && !draft.limits.killed && !blockerOf(draft, "advance", rollout))
    endHold(draft, rollout, isOpen ? "the release returns for its experiment" : "no fault is open any more")
}

function endHold(draft: Draft, rollout: Rollout, because: string): void {
  if (!isHeldForHarm(rollout)) return
  draft.conclude({ type: "hold-ended", rollout: rollout.number, because, afresh: true }, because)
  const phase = underway(rollout.phase)
  if (phase?.name === "provisioning") startProvisioning(draft, rollout, phase.step)
}
