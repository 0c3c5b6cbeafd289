import type { Draft } from "../evolve/draft.ts"
import type { Symptom } from "../model/symptom.ts"
import type { Duration, Instant } from "../model/time.ts"
import { isFailure } from "../model/usage.ts"
import type { Application, Region } from "../state/application.ts"
import type { Fact } from "../state/input.ts"
import { activeIn, stableIn } from "../state/places.ts"
import { isHeldForOutage, type Rollout } from "../state/rollout.ts"
import {
  isAboutWorker,
  isExperimenting,
  isSwapped,
  type Suspicion,
  type UsageSuspicion,
  usageSuspicionOf,
} from "../state/suspicion.ts"
import { testedSince, webFreshSince } from "./fresh-instances.ts"
import { isInTurn, obstacleToSwap } from "./in-turn.ts"
import { handleLateFault } from "./late-faults.ts"
import { repeatTime } from "./repeats.ts"
import { carryOn, handleSharedHarm } from "./shared-harm.ts"
import {
  endSuspicion,
  isPreviousRunning,
  maxStepDuration,
  obstacleToContinue,
  reportHarm,
  startExperiment,
} from "./suspicions.ts"
import { limitUsageSuspicion } from "./usage-faults.ts"
import { verifiedUntil, watchedIn, watchedUntil } from "./watch.ts"

/** One worker must have stopped before the next one starts, which can take minutes of a step. */
const maxWorkerStep: Duration = 2 * maxStepDuration

export type AssessedFact = Extract<Fact, { type: "assessed" }>

/** Acts on a comparison of a region with the time before its latest release. */
export function handleAssessment(draft: Draft, { rollout: number, since, assessment }: AssessedFact): void {
  const rollout = draft.rollout(number)
  const region = rollout && draft.region(rollout.region)
  if (!rollout || !region || watchedIn(draft.state, region, draft.at) !== rollout) return
  const ofUsage = usageSuspicionOf(rollout)
  if (ofUsage) {
    const isOutranked = assessment.symptom && outranks(rollout, assessment.symptom, ofUsage)
    return isOutranked ? endSuspicion(draft, rollout, "the whole region has become worse") : undefined
  }
  if (rollout.suspicion?.symptom.kind === "new-error") {
    const isOutranked = assessment.symptom?.kind === "errors" && !isSwapped(rollout)
    return isOutranked ? endSuspicion(draft, rollout, "the whole region has become worse") : undefined
  }
  if (rollout.suspicion?.symptom.kind === "crashes" && isExperimenting(rollout)) return
  // The assessment may have been made before the latest step began.
  if (region.maintenance || isHeldForOutage(rollout) || since !== rollout.suspicion?.since) return
  // A pause or a lock may keep a release withdrawn although its experiment must not continue.
  if (isExperimenting(rollout) && obstacleToContinue(draft, region, rollout) !== undefined) return
  if (rollout.phase.name === "succeeded") handleLateFault(draft, rollout, assessment)
  else handleSharedHarm(draft, rollout, assessment)
}

/** A report about single endpoints may stay open for days, and must not hide a fault of the whole region. */
function outranks({ dismissed, phase }: Rollout, symptom: Symptom, suspicion: UsageSuspicion): boolean {
  if (dismissed?.includes(symptom.kind) || phase.name === "holding" || suspicion.step === "swap") return false
  if (symptom.kind === "errors" && symptom.isDown) return true
  return suspicion.step === "reported" && !isFailure(suspicion.symptom)
}

/** Ends suspicions that no longer apply, and experiments that are out of time or no longer allowed. */
export function limitSuspicions(draft: Draft, region: Region): void {
  for (const rollout of [stableIn(draft.state, region), activeIn(draft.state, region)]) {
    if (!rollout?.suspicion) continue
    const ofUsage = usageSuspicionOf(rollout)
    if (ofUsage) limitUsageSuspicion(draft, rollout, ofUsage)
    else if (watchedIn(draft.state, region, draft.at) !== rollout || hasMovedOn(rollout))
      endSuspicion(draft, rollout, "the release is no longer watched")
    else if (isExperimenting(rollout)) limitExperiment(draft, region, rollout, rollout.suspicion)
  }
}

function limitExperiment(
  draft: Draft,
  region: Region,
  rollout: Rollout,
  { symptom, step, since }: Suspicion,
): void {
  const obstacle = obstacleToContinue(draft, region, rollout)
  if (obstacle !== undefined) return carryOn(draft, rollout, `the experiment was abandoned: ${obstacle}`)
  const failedSwap = step === "swap" ? obstacleToSwap(draft, rollout, symptom) : undefined
  if (failedSwap !== undefined)
    return reportHarm(draft, rollout, symptom, {
      cause: "unknown",
      because: `${symptom.because}. The experiment was abandoned: ${failedSwap}`,
    })
  const isBetweenComparisons = step === "restart" && !isInTurn(draft, rollout, symptom)
  if (isBetweenComparisons && webFreshSince(draft.state, region, rollout, draft.at) !== undefined)
    return startExperiment(draft, rollout, "comparison", symptom, "both releases have fresh instances")
  // Jobs may be rare, so a running worker is given as long as its errors were apart.
  const awaitsJobs =
    symptom.kind === "new-error" && step !== "swap" && testedSince(draft.state, region, rollout)
  const isServed = step !== "swap" || isPreviousRunning(draft, rollout)
  const limit = isAboutWorker(symptom) && isServed ? maxWorkerStep : maxStepDuration
  if (draft.at < since + limit || awaitsJobs) return
  if (isWithdrawing(step)) return carryOn(draft, rollout, "the experiment was inconclusive")
  const because = `${symptom.because}. The comparison with the previous release was inconclusive`
  reportHarm(draft, rollout, symptom, { cause: "unknown", because })
}

/** Whether the rollout has been stopped or completed by other means during an experiment. */
function hasMovedOn({ phase, suspicion }: Rollout): boolean {
  if (!suspicion || suspicion.step === "reported") return false
  return phase.name === "holding"
    ? phase.hold.why === "halted" || phase.hold.proposal === "rollback"
    : phase.name === "succeeded" && isWithdrawing(suspicion.step)
}

const isWithdrawing = (step: Suspicion["step"]): boolean =>
  step === "withdrawal" || step === "shutdown" || step === "retrial"

/** When `limitSuspicions` has to act without an event. */
export const suspicionTimes = (app: Application, region: Region): readonly Instant[] =>
  [stableIn(app, region), activeIn(app, region)].flatMap((rollout) => [
    ...(rollout?.repeat ? [rollout.repeat.since + repeatTime] : []),
    ...(rollout?.suspicion && isAboutWorker(rollout.suspicion.symptom)
      ? [rollout.suspicion.since + maxWorkerStep]
      : []),
    ...(rollout?.suspicion
      ? [rollout.suspicion.since + maxStepDuration, watchedUntil(rollout) ?? 0, verifiedUntil(rollout) ?? 0]
      : []),
  ])
