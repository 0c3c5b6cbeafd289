import type { DifferenceGroup, ExplorationFinding, ExplorationReport, Scene } from "../model/exploration.ts"
import { differencesIn, type Runs, type StepDifferences } from "./differences.ts"
import { type Failure, hasWritten, momentsOf, type Pair, pageBefore, wasDone } from "./failure.ts"
import { masked } from "./mask.ts"
import { stepsToReproduce } from "./reproduction.ts"
import type { Recording, Run } from "./run.ts"
import { failuresAt, lostForms } from "./step-rules.ts"
import { failuresOfValues } from "./value-rules.ts"

/** The failures and differences that all runs so far agree on. Steps from `end` on cannot be compared. */
export type Comparison = {
  readonly failures: readonly Failure[]
  readonly differences: readonly StepDifferences[]
  readonly end: number
}

const [maxFindings, maxGroups, maxChanges, maxScreenshots, maxRequests] = [20, 30, 12, 60, 1_000]

/** The first baseline is the recording. */
export function compareRuns(runs: Runs): Comparison {
  const { steps, baselines, candidates } = runs
  const [first, ...others] = baselines.flatMap((baseline) =>
    candidates.map((candidate) => ({
      baseline,
      failures: failuresIn({ steps, baseline, candidate }, baselines[0]?.controls ?? []),
    })),
  )
  const keyOf = ({ rule, subject }: Failure): string => `${rule} ${subject}`
  const repeated = (first?.failures ?? []).filter((failure) =>
    others.every(
      ({ baseline, failures }) =>
        failures.some((other) => keyOf(other) === keyOf(failure)) ||
        (failure.rule === "form" && baseline.observations[failure.step]?.outcome === "omitted"),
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
  const differences = differencesIn(runs, division).filter(
    ({ step }) => !failures.some(({ shownAt }) => shownAt === step),
  )
  return { failures, differences, end: Math.min(steps.length, division + 1) }
}

function failuresIn(pair: Pair, recordedControls: readonly string[]): readonly Failure[] {
  const moments = momentsOf(pair)
  const immediate = moments.flatMap((moment) => failuresAt(moment, pair))
  const isExplained = ({ step }: Failure): boolean =>
    immediate.some((cause) => cause.step === step && cause.divides)
  const ofValues = failuresOfValues(moments, pair.candidate).filter((failure) => !isExplained(failure))
  return [...immediate, ...ofValues, ...lostForms(pair, recordedControls)]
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
      .map(({ step, changes }) => [step, changes.slice(0, 5).map((change) => change[side])] as const)
      .slice(0, maxScreenshots),
    ...failures.slice(0, maxFindings).map(({ shownAt, evidence = "" }) => [shownAt, [evidence]] as const),
  ]
  return Object.fromEntries(wanted.map(([step, lines]) => [step, lines.map(visiblePart).filter(Boolean)]))
}

/** `screenshotOf`: the name of a screenshot, if it was taken. */
export function reportOf(
  recording: Recording,
  candidate: Run,
  { failures, differences, end }: Comparison,
  screenshotOf: (side: "before" | "after", step: number) => string | undefined,
): ExplorationReport {
  const {
    plan: { steps },
    run,
    signIn,
    submittedForms,
  } = recording
  const pageAt = (step: number): string => {
    const isInput = ["press", "submit"].includes(steps[step]?.action.kind ?? "")
    const { page = "" } = (isInput ? pageBefore(steps, run, step) : run.observations[step]) ?? {}
    return page.startsWith("/") ? page : "/"
  }
  const sceneOf = (shownAt: number, cause: number, page: string): Scene => ({
    page,
    steps: stepsToReproduce(steps, run, shownAt, cause),
    before: screenshotOf("before", shownAt),
    after: screenshotOf("after", shownAt),
  })
  const byEntry = Map.groupBy(failures, ({ rule, step }) => `explore ${rule} ${pageAt(step)}`)
  const findings = [...byEntry].slice(0, maxFindings).flatMap(([entry, [failure, ...others]]) => {
    if (!failure) return []
    const { rule, step, shownAt } = failure
    const more = others.length > 0 ? ` (and ${others.length} more of this kind)` : ""
    return [
      {
        rule,
        entry,
        because: `on ${pageAt(step)}, ${failure.because}${more}`,
        ...sceneOf(shownAt, step, pageAt(step)),
      },
    ]
  })
  const groupOf = ({ step, changes, otherSteps }: StepDifferences): DifferenceGroup => {
    const [page = "", ...otherPages] = new Set(
      [step, ...otherSteps].map((at) => run.observations[at]?.page ?? ""),
    )
    return {
      ...sceneOf(step, step, page),
      changes: changes.slice(0, maxChanges),
      omittedChanges: Math.max(0, changes.length - maxChanges),
      otherPages,
    }
  }
  const compared = candidate.observations.slice(0, end).filter(wasDone)
  const recorded = run.observations.filter(wasDone).length
  const refused = [
    ...recording.refusedForms,
    ...stepsToOmit(recording, candidate).filter((step) => step < end),
  ]
  const requests = compared.flatMap((one) =>
    one.requests.map(({ endpoint, path }) => `${endpoint.split(" ")[0]} ${path.split("?")[0]}`),
  )
  return {
    summary: {
      findings: findings.map(({ rule, entry, because }): ExplorationFinding => ({ rule, entry, because })),
      differences: differences.length,
      comparedSteps: compared.length,
      skippedSteps: Math.max(0, recorded - compared.length),
      signIn,
    },
    findings,
    differences: differences.slice(0, maxGroups).map(groupOf),
    pages: [...new Set(compared.map(({ page }) => page))].filter((page) => page.startsWith("/")).sort(),
    submittedForms,
    refusedForms: refused.flatMap((step) => {
      const { action } = steps[step] ?? {}
      return action?.kind === "submit"
        ? [{ page: pageAt(step), fields: action.fields.map(({ label, name }) => label || name).slice(0, 8) }]
        : []
    }),
    requests: [...new Set(requests)].slice(0, maxRequests),
    blockedHosts: candidate.blockedHosts,
  }
}
