import { leansTowardsWorse } from "../analysis/undecided.ts"
import { actionFor, type Chosen, stopsRelease } from "../decision/decide-action.ts"
import { defaultTable } from "../decision/default-table.ts"
import { type Verdict, type VerdictKind, worthWaiting } from "../model/verdict.ts"
import type { AnalysisSettings, Outcome, Progress } from "../state/external.ts"
import { intervalCount } from "./settings.ts"

export type Conclusion = Chosen & { readonly outcome: Outcome }

/** An analysis whose first intervals are all empty has a wrong selector or source. */
const maxEmptyIntervals = 4

/** Applies the decision table; undefined while the analysis continues. A release passes only at the end. */
export function conclude(
  settings: AnalysisSettings,
  { verdicts, intervals, measured, waiting = 0 }: Progress,
): Conclusion | undefined {
  const relevant = verdicts.filter((one) => one.kind !== "unsure" || preventsPass(one))
  const chosen = actionFor(defaultTable, relevant)
  const end = (outcome: Outcome, kind: VerdictKind): Conclusion => {
    const cause = relevant.find((one) => one.kind === kind)
    return { ...chosen, outcome, because: cause ? `${cause.metric}: ${cause.because}` : chosen.because }
  }
  if (stopsRelease(chosen.action)) return end("fail", "worse")
  const isEmpty = measured === 0 && intervals - waiting >= maxEmptyIntervals
  if (intervals < intervalCount(settings) && !isEmpty) return undefined
  if (chosen.action === "hold") return end("no-data", "nodata")
  if (measured < 0.4 * intervals)
    return {
      action: "hold",
      rule: "coverage",
      outcome: "no-data",
      because: `only ${measured} of ${intervals} intervals had data; check that Prometheus was available and that both versions reported`,
    }
  return chosen.action === "advance"
    ? { ...chosen, outcome: "pass", because: "no regression found" }
    : end("inconclusive", "unsure")
}

/** Errors must be ruled out. As in a rollout, another inconclusive metric counts only with some sign of a regression. */
const preventsPass = (verdict: Verdict): boolean =>
  verdict.metric === "error_rate" ||
  verdict.metric === "endpoints" ||
  verdict.exceeds !== undefined ||
  (verdict.critical ? verdict.logEvidence >= worthWaiting : leansTowardsWorse([verdict]))
