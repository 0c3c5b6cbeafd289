import type { Observation } from "../../core/model/measurement.ts"
import type { MetricQuery } from "../../ports/metrics.ts"

/** An instance's values in one interval as an observation; undefined without a value. Counts are added up. */
export function observationOf(
  { metric, from, to }: MetricQuery,
  values: readonly number[],
  bad: readonly number[],
  factor: number,
): Observation | undefined {
  if (values.length === 0) return undefined
  switch (metric.kind) {
    case "gauge":
      return { kind: "gauge", values: values.map((value) => value * factor) }
    case "events":
      return { kind: "events", events: Math.max(0, sumOf(values)), exposure: (to - from) / 1_000 }
    case "error-proportion":
      return checkedProportion(sumOf(values), sumOf(bad))
    default:
      throw new Error(`this source does not support kind ${metric.kind}; choose another kind or source`)
  }
}

/** Two estimates of the same requests may differ slightly. A larger contradiction means that a query is wrong. */
export function checkedProportion(total: number, bad: number): Observation {
  const all = Math.max(0, total)
  const slack = 0.05 * all + 2
  if (Math.min(total, bad) < -slack)
    throw new Error(`\`query\` is ${total} and \`bad\` is ${bad}, but a count cannot be negative; check both`)
  if (bad > all + slack)
    throw new Error(`\`bad\` (${bad}) exceeds \`query\` (${all}); \`bad\` must count a subset of \`query\``)
  return { kind: "proportion", total: all, bad: Math.min(Math.max(0, bad), all) }
}

const sumOf = (values: readonly number[]): number => Math.round(values.reduce((sum, value) => sum + value, 0))
