import { type ChangedValue, differenceKinds } from "../model/exploration.ts"
import { type ChangedAreas, visualDifferences } from "./appearance.ts"
import { unusableControls } from "./control-rules.ts"
import { differencesIn, type StepDifferences } from "./differences.ts"
import { type Failure, hasWritten, momentsOf, type Pair } from "./failure.ts"
import { masked } from "./mask.ts"
import type { Recording, Run } from "./run.ts"
import type { Runs } from "./sides.ts"
import { failuresAt, lostForms } from "./step-rules.ts"
import { failuresOfValues } from "./value-rules.ts"

/** The failures and differences that all runs so far agree on. Steps from `end` on cannot be compared. */
export type Comparison = {
  readonly failures: readonly Failure[]
  readonly differences: readonly StepDifferences[]
  readonly end: number
}

export const maxFindings = 20
const maxScreenshots = 60

export function compareRuns(runs: Runs, areas: ChangedAreas = new Map()): Comparison {
  const { steps, baselines, candidates } = runs
  const pairs = baselines.flatMap((baseline) =>
    candidates.map((candidate) => {
      const failures = failuresIn({ steps, baseline, candidate, recorded: baselines[0] ?? baseline })
      return { baseline, failures, keys: new Set(failures.map(keyOf)) }
    }),
  )
  const omits = (run: Run | undefined, { step }: Failure): boolean =>
    run?.observations[step]?.outcome === "omitted"
  // The recording has left the spare steps out, and later runs leave out the submission of a lost form.
  const repeated = [
    ...(pairs[0]?.failures ?? []),
    ...(pairs[candidates.length]?.failures.filter((failure) => omits(baselines[0], failure)) ?? []),
  ].filter((failure) =>
    pairs.every(
      ({ baseline, keys }) =>
        keys.has(keyOf(failure)) ||
        ((failure.rule === "form" || baseline === baselines[0]) && omits(baseline, failure)),
    ),
  )
  const division = Math.min(
    steps.length,
    ...repeated.filter(({ divides }) => divides).map(({ step }) => step),
  )
  const earliest = Map.groupBy(
    repeated.filter(({ step }) => step <= division).sort((a, b) => a.step - b.step),
    keyOf,
  )
  const failures = [...earliest.values()].flatMap((same) => same.slice(0, 1))
  const ofText = differencesIn(runs, division)
  // The third run inspects only the pages with findings.
  const firstTwo = { steps, baselines: baselines.slice(0, 2), candidates: candidates.slice(0, 2) }
  const visual = visualDifferences(firstTwo, division, {
    areas,
    changedTexts: new Set(ofText.flatMap(({ step, otherSteps }) => [step, ...otherSteps])),
    reported: new Set(failures.flatMap(({ search }) => (search ? `obstacle ${search.id}` : []))),
  })
  const rank = ({ kind }: ChangedValue): number => differenceKinds.indexOf(kind)
  const differences = [...ofText, ...visual]
    .filter(({ step }) => !failures.some(({ shownAt, marked }) => shownAt === step && !marked))
    .map((group) => ({ ...group, changes: group.changes.toSorted((a, b) => rank(a) - rank(b)) }))
    .sort((a, b) => Math.min(...a.changes.map(rank)) - Math.min(...b.changes.map(rank)))
  return { failures, differences, end: Math.min(steps.length, division + 1) }
}

const keyOf = ({ rule, subject }: Failure): string => `${rule} ${subject}`

function failuresIn(pair: Pair): readonly Failure[] {
  const moments = momentsOf(pair)
  const immediate = moments.flatMap((moment) => failuresAt(moment, pair))
  const isExplained = ({ step }: Failure): boolean =>
    immediate.some((cause) => cause.step === step && cause.divides)
  const ofValues = failuresOfValues(moments, pair.candidate).filter((failure) => !isExplained(failure))
  return [...immediate, ...unusableControls(moments, pair), ...ofValues, ...lostForms(pair)]
}

/** The writes that the new release could not be made to do. Without them, the previous release has the same data again. */
export function stepsToOmit({ plan, run }: Recording, candidate: Run): readonly number[] {
  return plan.steps.flatMap((_, step) => {
    const [before, after] = [run.observations[step], candidate.observations[step]]
    if (!before || !after || !hasWritten(before)) return []
    if (after.outcome === "missing") return [step]
    const isRefused = !hasWritten(after) || (after.entered.length > 0 && after.page !== before.page)
    return (after.needsOtherInput || after.outcome === "substituted") && isRefused ? [step] : []
  })
}

/** By step, the texts to outline in the screenshots of one release. */
export function screenshotsFor(
  { failures, differences }: Comparison,
  side: "before" | "after",
): Readonly<Record<number, readonly string[]>> {
  const visiblePart = (line: string): string =>
    line
      .split(new RegExp(` · |${masked}`))
      .reduce((longest, part) => (part.length > longest.length ? part : longest))
      .trim()
  const wanted = [
    ...differences
      .filter(({ marked }) => !marked)
      .map(({ step, changes }) => [step, changes.slice(0, 5).map((change) => change[side])] as const)
      .slice(0, maxScreenshots),
    ...failures
      .filter(({ marked }) => !marked)
      .slice(0, maxFindings)
      .map(({ shownAt, evidence = "" }) => [shownAt, [evidence]] as const),
  ]
  return Object.fromEntries(wanted.map(([step, lines]) => [step, lines.map(visiblePart).filter(Boolean)]))
}
