import type { ExplorationRule } from "../model/exploration.ts"
import type { Run, SeenRequest, Step, StepResult } from "./run.ts"
import type { MarkedScreens, Search } from "./screen.ts"

/** One run of each release, of the same steps. A repetition may end early. */
export type Pair = {
  readonly steps: readonly Step[]
  readonly baseline: Run
  readonly candidate: Run
  /** The first run of the previous release, which has taken all steps but the spare ones. */
  readonly recorded: Run
}

/** One step that both runs of a pair have carried out. */
export type Moment = Step & {
  readonly index: number
  readonly before: StepResult
  readonly after: StepResult
}

/** Something that worked in one run and not in the other. It becomes a finding if it repeats. */
export type Failure = {
  readonly rule: ExplorationRule
  /** The step that causes it, and the one at which it can be seen. */
  readonly step: number
  readonly shownAt: number
  /** Tells it from others of its rule, in every run. */
  readonly subject: string
  readonly because: string
  /** The two releases have different data or sessions from here on. */
  readonly divides: boolean
  /** Text to outline in the screenshots. */
  readonly evidence?: string | undefined
  /** Present if an inspection has found it. Its pictures are shown instead of screenshots. */
  readonly marked?: MarkedScreens | undefined
  /** It is no failure if this search succeeds. */
  readonly search?: Search | undefined
}

export const wasDone = (observation: StepResult | undefined): observation is StepResult =>
  observation?.outcome === "done" || observation?.outcome === "substituted"

export function momentsOf({ steps, baseline, candidate }: Pair): readonly Moment[] {
  return steps.flatMap((step, index) => {
    const [before, after] = [baseline.observations[index], candidate.observations[index]]
    return wasDone(before) && wasDone(after) ? [{ ...step, index, before, after }] : []
  })
}

export const isWrite = ({ endpoint }: SeenRequest): boolean => !/^(GET|HEAD|OPTIONS) /.test(endpoint)
export const hasFailed = ({ status }: SeenRequest): boolean => status === 0 || status >= 400
export const hasWritten = ({ requests }: StepResult): boolean =>
  requests.some((request) => isWrite(request) && !hasFailed(request))

/** The observation of the page on which a step was taken. */
export function pageBefore(
  steps: readonly Step[],
  { observations }: Run,
  index: number,
): StepResult | undefined {
  return observations[
    steps.findLastIndex(({ visitor }, at) => at < index && visitor === steps[index]?.visitor)
  ]
}

export const quoted = (text: string): string => `"${text.length > 80 ? `${text.slice(0, 79)}…` : text}"`
