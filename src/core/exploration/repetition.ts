import type { Comparison } from "./compare.ts"
import type { Recording, Replay, Step } from "./run.ts"

/** The steps that a replay has given to pages whose responses differ. */
export const addedSteps = ({ plan }: Recording, steps: readonly Step[]): readonly number[] =>
  steps.flatMap(({ action }, step) => (action.kind === plan.steps[step]?.action.kind ? [] : step))

/**
 * The steps with which further runs confirm a comparison, and look at the steps `unseen` for the first time. They end
 * with the last one in question, and inspect no other page.
 */
export function stepsToRepeat(
  steps: readonly Step[],
  { failures, differences }: Comparison,
  unseen: readonly number[],
): readonly Step[] {
  const inspected = new Set([
    ...unseen,
    ...failures.map(({ shownAt }) => shownAt),
    ...differences.flatMap(({ step, marked }) => (marked ? step : [])),
  ])
  const last = Math.max(0, ...inspected, ...[...failures, ...differences].map(({ step }) => step))
  return steps.slice(0, last + 1).map((step, at) => (inspected.has(at) ? step : withoutInspection(step)))
}

/** An inspection stays if the next step may depend on it. */
export const withoutInspection = (step: Step): Step =>
  step.inspection?.changesPage ? step : { ...step, inspection: undefined }

/** A replay is as good as a recording of the new release if it has met the same controls, and taken the same steps. */
export function asRecording(recording: Recording, { run, steps }: Replay): Recording | undefined {
  const known = new Set(recording.run.controls)
  const isSame =
    !recording.run.isOutOfTime &&
    addedSteps(recording, steps).length === 0 &&
    run.controls.every((key) => known.has(key)) &&
    recording.run.observations.every(({ outcome, page }, step) => {
      const own = run.observations[step]
      return own?.outcome === outcome && own.page === page
    })
  return isSame ? { ...recording, run } : undefined
}
