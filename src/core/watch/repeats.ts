import type { Draft } from "../evolve/draft.ts"
import { servesInTurn } from "../instances/swap.ts"
import type { RepeatOutcome } from "../model/repeats.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Duration } from "../model/time.ts"
import type { UsageAssessment, UsageSymptom } from "../model/usage.ts"
import type { Region } from "../state/application.ts"
import { activeIn, stableIn } from "../state/places.ts"
import type { Rollout } from "../state/rollout.ts"
import { isExperimenting, type Repeat, usageSuspicionOf } from "../state/suspicion.ts"
import { blame } from "./blame.ts"
import { restart, testedSince, webFreshSince } from "./fresh-instances.ts"
import { recheck, swap } from "./in-turn.ts"
import { endSuspicion, isPreviousRunning, obstacleToContinue, reportHarm } from "./suspicions.ts"
import { describeFailure, mayTakeOver, obstacleToUse, suspect } from "./usage-suspicion.ts"
import { verifiedIn } from "./verification.ts"

/** A router that has not reported by then has lost the request. */
export const repeatTime: Duration = 30_000

const { usage } = thresholds

/** Has a failed request repeated. Returns false if that exceeds the bounds, or no experiment could follow. */
export function repeatFailedRead(
  draft: Draft,
  rollout: Rollout,
  failedReads: readonly UsageSymptom[],
): boolean {
  const { repeat, repeatedReads = [] } = rollout
  if (repeat || isExperimenting(rollout) || repeatedReads.length >= usage.repeatedReads) return false
  const symptom = failedReads.find(({ changes, since }) =>
    repeatedReads.every(
      ({ endpoint, at }) =>
        endpoint !== changes[0]?.endpoint || (at < since && draft.at - at >= usage.occasion),
    ),
  )
  if (!symptom || !mayTakeOver(draft, rollout, symptom) || obstacleToUse(draft, rollout, symptom))
    return false
  // The previous release is not started for a failure that may not happen again.
  const isPaired = isPreviousRunning(draft, rollout) && !servesInTurn(draft.state, rollout)
  startRepeat(draft, rollout, symptom, isPaired ? "both" : "release")
  return true
}

/** Ends a round that is overdue or no longer allowed, and starts the one that a step of an experiment waits for. */
export function followRepeats(draft: Draft, region: Region): void {
  for (const rollout of [stableIn(draft.state, region), activeIn(draft.state, region)]) {
    if (rollout?.repeat) limitRepeat(draft, region, rollout, rollout.repeat)
    else if (rollout) repeatInExperiment(draft, region, rollout)
  }
}

function limitRepeat(draft: Draft, region: Region, rollout: Rollout, repeat: Repeat): void {
  const isAllowed =
    verifiedIn(draft.state, region, draft.at) === rollout && !obstacleToContinue(draft, region, rollout)
  if (!isAllowed || draft.at >= repeat.since + repeatTime) endRepeat(draft, rollout, repeat, "unusable", 0)
}

function repeatInExperiment(draft: Draft, region: Region, rollout: Rollout): void {
  const suspicion = usageSuspicionOf(rollout)
  if (!suspicion?.symptom.failedRead || suspicion.step === "reported") return
  const { step, symptom } = suspicion
  const { state, at } = draft
  if (step !== "diversion") {
    if (testedSince(state, region, rollout) !== undefined)
      startRepeat(draft, rollout, symptom, step === "swap" ? "previous" : "release")
  } else if (isPreviousRunning(draft, rollout) && webFreshSince(state, region, rollout, at) !== undefined)
    startRepeat(draft, rollout, symptom, "both")
}

const targets: Readonly<Record<Repeat["on"], string>> = {
  release: "this release",
  previous: "the previous release",
  both: "both releases",
}

const startRepeat = (draft: Draft, { number }: Rollout, symptom: UsageSymptom, on: Repeat["on"]): void =>
  draft.conclude(
    { type: "repeat-started", rollout: number, symptom, on },
    `${symptom.because}, so the request is repeated on ${targets[on]}`,
  )

/** Acts on a router's report about the running round. Returns false if there is none. */
export function handleRepeat(
  draft: Draft,
  rollout: Rollout,
  { repeated, evidence }: UsageAssessment,
): boolean {
  const { repeat } = rollout
  if (!repeat || repeated?.round !== Math.floor(repeat.since)) return false
  endRepeat(draft, rollout, repeat, repeated.outcome, evidence?.affected ?? 1)
  return true
}

const outcomes: Readonly<Record<RepeatOutcome, string>> = {
  expected: "every repeat failed on this release, or worked on the previous one",
  recovered: "the request works again",
  shared: "the previous release fails too",
  unusable: "the repeats showed nothing, so further uses must decide",
}

function endRepeat(
  draft: Draft,
  before: Rollout,
  repeat: Repeat,
  outcome: RepeatOutcome,
  affected: number,
): void {
  draft.conclude({ type: "repeat-ended", rollout: before.number, outcome }, outcomes[outcome])
  const rollout = draft.rollout(before.number) ?? before
  const suspicion = usageSuspicionOf(rollout)
  if (!isExperimenting(rollout)) {
    if (outcome !== "expected" || !mayTakeOver(draft, rollout, repeat.symptom)) return
    suspect(draft, rollout, repeat.symptom)
    const isDiverting = draft.rollout(rollout.number)?.suspicion?.step === "diversion"
    if (isDiverting && repeat.on === "both" && rollout.restartedAt === undefined) restart(draft, rollout)
    return
  }
  // Further uses may have raised a suspicion during the first round.
  if (!suspicion?.symptom.failedRead || repeat.since < suspicion.since) return
  const { step, symptom } = suspicion
  if (outcome === "recovered") return endSuspicion(draft, rollout, "the affected request works again")
  if (outcome === "shared") {
    const because = `${symptom.because}. The previous release fails too, so the cause is probably external`
    return reportHarm(draft, rollout, withoutRead(symptom), { cause: "external", because })
  }
  if (outcome === "unusable")
    return draft.conclude(
      { type: "diversion-widened", rollout: rollout.number, symptom: withoutRead(symptom) },
      outcomes.unusable,
    )
  if (step === "restart") return swap(draft, rollout, symptom)
  if (step === "swap") return recheck(draft, rollout, symptom)
  if (rollout.restartedAt === undefined) return restart(draft, rollout)
  const finding = `${describeFailure(symptom, affected)}. Its repeats failed on a fresh instance too`
  blame(draft, rollout, withoutRead(symptom), finding)
}

const withoutRead = ({ failedRead: _, ...symptom }: UsageSymptom): UsageSymptom => symptom
