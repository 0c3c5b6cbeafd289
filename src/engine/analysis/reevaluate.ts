import type { Verdict } from "../../core/model/verdict.ts"
import { Comparison, isReported } from "./comparison.ts"
import type { ComparisonLine } from "./comparison-export.ts"

export type ComparisonHeader = Extract<ComparisonLine, { type: "comparison" }>
type IntervalLine = Extract<ComparisonLine, { type: "interval" }>

/** One recomputed evaluation. */
export type Reevaluation = {
  readonly interval: IntervalLine
  readonly verdicts: readonly Verdict[]
  readonly sourceBroken: boolean
}

/**
 * Applies the next line of an exported comparison. Undefined if the live run reported no evaluation for it.
 */
export function reevaluate(
  comparison: Comparison,
  line: Exclude<ComparisonLine, ComparisonHeader>,
): Reevaluation | undefined {
  switch (line.type) {
    case "control-before":
      comparison.recallBaseline(line.intervals)
      return undefined
    case "earlier-attempt":
      comparison.recall(line.intervals)
      return undefined
    case "interval": {
      comparison.observe(line)
      const verdicts = comparison.verdictsAfter(line)
      if (!isReported(line, verdicts)) return undefined
      return { interval: line, verdicts, sourceBroken: comparison.sourceBroken() }
    }
  }
}

/** All evaluations of an exported comparison, optionally with different settings. */
export function* evaluationsOf(
  lines: readonly ComparisonLine[],
  basis = headerOf(lines)?.basis,
): Generator<Reevaluation> {
  if (!basis) return
  const comparison = new Comparison(basis)
  const judged = new Set(basis.metrics.map(({ name }) => name))
  for (const line of lines) {
    if (line.type === "comparison") continue
    // A metric that another basis lacks is not judged.
    const measurements =
      "measurements" in line && line.measurements.filter(({ metric, signal }) => signal || judged.has(metric))
    const evaluation = reevaluate(comparison, measurements ? { ...line, measurements } : line)
    if (evaluation) yield evaluation
  }
}

export function headerOf(lines: readonly ComparisonLine[]): ComparisonHeader | undefined {
  const [first] = lines
  return first?.type === "comparison" ? first : undefined
}
