import { actionFor } from "../../core/decision/decide-action.ts"
import { Comparison } from "../../engine/analysis/comparison.ts"
import type { ComparisonLine } from "../../engine/analysis/comparison-export.ts"
import { type ComparisonHeader, reevaluate } from "../../engine/analysis/reevaluate.ts"
import { isObject, written } from "./fields.ts"
import { type Judgement, summaryOf } from "./stream-judge.ts"

type InputLine = Exclude<ComparisonLine, ComparisonHeader>

/** Repeats the judgement of a comparison that `immunity export comparison` wrote. */
export class ComparisonJudge {
  readonly #header: ComparisonHeader
  readonly #comparison: Comparison

  constructor(header: ComparisonHeader) {
    this.#header = header
    this.#comparison = new Comparison(header.basis)
  }

  /** One result for each evaluation of the live comparison. */
  observe(line: InputLine): (Judgement & { readonly verdicts: unknown }) | undefined {
    const poll = reevaluate(this.#comparison, line)
    if (!poll) return undefined
    const { verdicts, sourceBroken } = poll
    const { action } = actionFor(this.#header.decisions, verdicts, { sourceBroken })
    return { ...summaryOf(action, true, verdicts), verdicts }
  }
}

export const isOfComparison = (line: { readonly type: string }): line is InputLine =>
  line.type !== "comparison" && types.includes(line.type)

const types = ["comparison", "control-before", "earlier-attempt", "interval"]

/** Undefined for a line of another kind of stream. Throws if a field is missing. */
export function comparisonLine(line: unknown): ComparisonLine | undefined {
  if (!isObject(line) || !types.includes(String(line.type))) return undefined
  const needed =
    line.type === "comparison" ? "basis" : line.type === "interval" ? "measurements" : "intervals"
  if (typeof line[needed] !== "object" || line[needed] === null)
    throw new Error(
      `a line of type ${line.type}: "${needed}" is ${written(line[needed])}: write it out again with immunity export comparison`,
    )
  return line as ComparisonLine
}
