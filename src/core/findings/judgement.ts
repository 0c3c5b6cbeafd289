import type { Finding, Gap, Judgement, Report, Strength } from "../model/finding.ts"
import { type DifferingPath, type Verdict, worthWaiting } from "../model/verdict.ts"
import { acceptEntry, isAccepted } from "../responses/accepted.ts"

/** Evaluations are stored in the journal, so their lists are short. */
const maxListed = { findings: 20, hints: 3, gaps: 12 }

/**
 * A detector's report as a verdict for the decision table. A detector that could not have failed has no verdict, so
 * it is never `ok` and never delays a release.
 */
export function judgementOf(signal: string, report: Report, accept: readonly string[]): Judgement {
  const hints = ranked(report.findings).filter((one) => one.strength === "hint" && !isAccepted(accept, one))
  const coverage = hasSuspicion(report) ? "checked" : report.coverage
  return {
    verdicts: coverage === "checked" ? [verdictOf(signal, report, accept)] : [],
    hints: hints.slice(0, maxListed.hints).map(({ because }) => ({ signal, because })),
    gaps: [
      ...(coverage === "checked" ? [] : [{ signal, coverage, because: report.summary }]),
      ...partialGaps(signal, report),
    ],
  }
}

export const hasSuspicion = ({ findings }: Report): boolean =>
  findings.some(({ strength }) => strength !== "hint")

export const joinJudgements = (all: readonly Judgement[]): Judgement => ({
  verdicts: all.flatMap(({ verdicts }) => verdicts),
  hints: all.flatMap(({ hints }) => hints),
  gaps: all.flatMap(({ gaps }) => gaps),
})

const strengths: readonly Strength[] = ["hint", "suspected", "proven"]

const strengthOf = ({ strength }: Finding): number => strengths.indexOf(strength)

const rankOf = (finding: Finding): number => 2 * strengthOf(finding) + Number(finding.severity === "failure")

/** One finding for each entry of `accept`. */
export const strongestOfEach = (findings: readonly Finding[]): readonly Finding[] => [
  ...new Map(
    findings
      .toSorted((a, b) => strengthOf(a) - strengthOf(b) || a.logEvidence - b.logEvidence)
      .map((finding) => [acceptEntry(finding), finding]),
  ).values(),
]

const ranked = (findings: readonly Finding[]): readonly Finding[] =>
  strongestOfEach(findings).toSorted((a, b) => rankOf(b) - rankOf(a) || b.logEvidence - a.logEvidence)

const isAlike = (a: Finding, b: Finding): boolean => a.path === b.path && a.variant === b.variant

/** The strongest finding that is not accepted decides. Each finding keeps its own endpoint, and so its own entry. */
export function verdictOf(
  metric: string,
  { findings, summary, figures }: Pick<Report, "findings" | "summary" | "figures">,
  accept: readonly string[],
): Verdict {
  const all = ranked(findings)
  const open = all.filter((finding) => !isAccepted(accept, finding))
  const found = open.filter(({ strength }) => strength !== "hint")
  // Accepting a change should also settle the endpoints at which it has only begun to show.
  const alike = open.filter(
    (hint) =>
      hint.strength === "hint" && found.some((one) => one.strength === "proven" && isAlike(one, hint)),
  )
  const paths = [
    ...[...found, ...alike].map((one) => stored(one, one.strength === "proven" ? "proven" : "suspected")),
    ...all.flatMap((one) => (one.strength === "hint" || open.includes(one) ? [] : stored(one, "accepted"))),
  ].filter(({ path }) => path !== "")
  const [worst, ...others] = found
  const isProven = worst?.strength === "proven"
  return {
    metric,
    kind: !worst ? "ok" : isProven ? "worse" : "unsure",
    critical: isProven && worst.severity === "failure",
    because: worst ? `${worst.because}${others.length > 0 ? `, and ${others.length} more` : ""}` : summary,
    ...(worst?.isPending ? { pending: true } : {}),
    unit: figures?.unit ?? "1",
    canary: figures?.canary,
    control: figures?.baseline,
    logEvidence: worst ? Math.max(worthWaiting, worst.logEvidence) : 0,
    controlAlsoBad: false,
    ...(paths.length > 0 ? { paths: paths.slice(0, maxListed.findings) } : {}),
  }
}

const stored = (
  { endpoint, path, variant, severity, counts, because }: Finding,
  state: DifferingPath["state"],
): DifferingPath => ({
  endpoint,
  path,
  ...(variant !== undefined && { variant }),
  structural: severity === "failure",
  raw: counts.canary,
  noise: counts.baseline,
  confirmed: 0,
  state,
  because,
})

function partialGaps(signal: string, { unchecked = [] }: Report): readonly Gap[] {
  const omitted = unchecked.length - maxListed.gaps
  const rest = omitted > 0 ? [{ subject: `${omitted} more`, because: "too few requests compared" }] : []
  return [...unchecked.slice(0, maxListed.gaps), ...rest].map((part) => ({
    signal,
    coverage: "too-little-data",
    ...part,
  }))
}
