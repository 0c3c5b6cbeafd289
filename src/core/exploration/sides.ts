import { wasDone } from "./failure.ts"
import type { Run, Step, StepResult } from "./run.ts"
import type { Screen } from "./screen.ts"

/** All runs of both releases. The first baseline is the recording. */
export type Runs = {
  readonly steps: readonly Step[]
  readonly baselines: readonly Run[]
  readonly candidates: readonly Run[]
}

/** What each run of the two releases has seen at the same moment. */
export type Sides<Seen = StepResult> = readonly [before: readonly Seen[], after: readonly Seen[]]

/** Undefined unless all runs have carried out the step. */
export function sidesAt({ baselines, candidates }: Runs, step: number): Sides | undefined {
  const of = (runs: readonly Run[]): readonly StepResult[] =>
    runs.flatMap((run) => run.observations[step] ?? [])
  // The recording has left the spare steps out.
  const isSpare = baselines[0]?.observations[step]?.outcome === "omitted"
  const [before, after] = [of(baselines.slice(isSpare ? 1 : 0)), of(candidates)]
  // A third run may end early, but a step that has only one of two runs would not have repeated.
  const needed = Math.min(2, candidates.length)
  const isComplete = before.length >= (isSpare ? 1 : needed) && after.length >= needed
  return isComplete && [...before, ...after].every(wasDone) ? [before, after] : undefined
}

/** The screen of another run with the same width and the same menu. */
export const counterpartOf = ({ device, menu }: Screen, { screens }: StepResult): Screen | undefined =>
  screens.find((screen) => screen.device === device && screen.menu?.id === menu?.id)
