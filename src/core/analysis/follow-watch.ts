import type { Draft } from "../evolve/draft.ts"
import { comparedPool } from "../instances/experiment-traffic.ts"
import type { Instant } from "../model/time.ts"
import type { Application, Region } from "../state/application.ts"
import type { Fact } from "../state/input.ts"
import { activeIn, stableIn } from "../state/places.ts"
import type { Rollout } from "../state/rollout.ts"
import { handleLateFault } from "./late-faults.ts"
import { carryOn, handleSharedHarm } from "./shared-harm.ts"
import { attribute, endSuspicion, maxStepDuration, reportHarm } from "./suspicions.ts"
import { watchedIn, watchedUntil } from "./watch.ts"

export type AssessedFact = Extract<Fact, { type: "assessed" }>

/** Acts on a comparison of a region with the time before its latest release. */
export function handleAssessment(draft: Draft, { rollout: number, since, assessment }: AssessedFact): void {
  const rollout = draft.rollout(number)
  const region = rollout && draft.region(rollout.region)
  if (!rollout || !region || watchedIn(draft.state, region, draft.at) !== rollout) return
  // The assessment may have been made before the latest step began.
  if (region.maintenance || since !== rollout.suspicion?.since) return
  if (rollout.phase.name === "succeeded") handleLateFault(draft, rollout, assessment)
  else handleSharedHarm(draft, rollout, assessment)
}

/** Ends suspicions that no longer apply, and experiments that are out of time or no longer allowed. */
export function limitSuspicions(draft: Draft, region: Region): void {
  for (const rollout of [stableIn(draft.state, region), activeIn(draft.state, region)]) {
    if (!rollout?.suspicion) continue
    const { symptom, step, since } = rollout.suspicion
    if (watchedIn(draft.state, region, draft.at) !== rollout || hasMovedOn(rollout))
      endSuspicion(draft, rollout, "the release is no longer watched")
    else if (step === "reported") continue
    else if (region.maintenance || draft.limits.killed)
      carryOn(draft, rollout, `the experiment was abandoned: ${draft.limits.killed ?? "maintenance began"}`)
    else if (step === "comparison" && comparedPool(draft.state, region) === undefined)
      endSuspicion(draft, rollout, "the experiment was abandoned: the previous release is no longer kept")
    else if (draft.at < since + maxStepDuration) continue
    else if (step === "comparison")
      reportHarm(
        draft,
        rollout,
        symptom,
        attribute(rollout, symptom, "the previous release was not clearly better"),
      )
    else carryOn(draft, rollout, "the experiment was inconclusive")
  }
}

/** Whether the rollout has been stopped or completed by other means during an experiment. */
function hasMovedOn({ phase, suspicion }: Rollout): boolean {
  if (suspicion?.step === "reported" || suspicion?.step === "comparison") return false
  return phase.name === "holding"
    ? phase.hold.why === "halted" || phase.hold.proposal === "rollback"
    : phase.name === "succeeded"
}

/** When `limitSuspicions` has to act without an event. */
export const suspicionTimes = (app: Application, region: Region): readonly Instant[] =>
  [stableIn(app, region), activeIn(app, region)].flatMap((rollout) =>
    rollout?.suspicion ? [rollout.suspicion.since + maxStepDuration, watchedUntil(rollout) ?? 0] : [],
  )
