import { doubtful, leansTowardsWorse } from "../analysis/undecided.ts"
import { type Chosen, decideAction, situation } from "../decision/decide-action.ts"
import { defaultTable } from "../decision/default-table.ts"
import type { Verdict, VerdictKind } from "../model/verdict.ts"
import type { AnalysisSettings, Outcome, Progress } from "../state/external.ts"
import { intervalCount } from "./settings.ts"

export type Conclusion = Chosen & { readonly outcome: Outcome }

/** An analysis whose first intervals are all empty has a wrong selector or source. */
const maxEmptyIntervals = 4

/** Applies the decision table; undefined while the analysis continues. A release passes only at the end. */
export function conclude(
  settings: AnalysisSettings,
  { verdicts, intervals, measured }: Progress,
): Conclusion | undefined {
  const relevant = verdicts.filter((one) => one.kind !== "unsure" || preventsPass(one))
  const chosen = decideAction(
    defaultTable,
    situation(relevant, { sourceBroken: false, probesFailing: false, reversible: true }),
  )
  const end = (outcome: Outcome, kind: VerdictKind): Conclusion => {
    const cause = relevant.find((one) => one.kind === kind)
    return { ...chosen, outcome, because: cause ? `${cause.metric}: ${cause.because}` : chosen.because }
  }
  if (chosen.action === "rollback" || chosen.action === "halt") return end("fail", "worse")
  if (intervals < (measured === 0 ? maxEmptyIntervals : intervalCount(settings))) return undefined
  if (chosen.action === "hold") return end("no-data", "nodata")
  if (measured < 0.4 * intervals)
    return {
      action: "hold",
      rule: "coverage",
      outcome: "no-data",
      because: `only ${measured} of ${intervals} intervals had data; check the source, and that --interval is at least its scrape interval`,
    }
  return chosen.action === "advance"
    ? { ...chosen, outcome: "pass", because: "no regression found" }
    : end("inconclusive", "unsure")
}

/** As in a rollout, an inconclusive latency counts only with some evidence against it; errors must be ruled out. */
const preventsPass = (verdict: Verdict): boolean =>
  verdict.unit !== "ms" || (verdict.critical ? verdict.logEvidence >= doubtful : leansTowardsWorse([verdict]))
