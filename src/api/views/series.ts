import { addHistogram, emptyHistogram, quantileBucket } from "../../core/judge/dense-histogram.ts"
import { middleOf } from "../../core/judge/histogram.ts"
import type { Observation } from "../../core/model/measurement.ts"
import type { MetricPolicy } from "../../core/model/policy.ts"
import type { Verdict } from "../../core/model/verdict.ts"
import type { Interval } from "../../ports/evidence.ts"
import type { Series } from "../contract/views.ts"

/** The most points that a small chart can show separately. */
const maxPoints = 48

/** Metrics of canary and baseline over time, as lines of a chart; a cohort without data leaves a gap. */
export function seriesOf(
  metrics: readonly MetricPolicy[],
  intervals: readonly Interval[],
  verdicts: readonly Verdict[] = [],
): Series[] {
  const last = intervals.at(-1)
  const shown = intervals.filter(({ stage }) => stage === last?.stage)
  const width = Math.max(1, Math.ceil(shown.length / maxPoints))
  return metrics.flatMap((metric) => {
    const points = Array.from({ length: Math.ceil(shown.length / width) }, (_, i) => {
      const part = shown.slice(i * width, (i + 1) * width)
      const seen = part.flatMap(({ measurements }) => measurements.filter((m) => m.metric === metric.name))
      return {
        at: part.at(-1)?.to ?? 0,
        canary: numberOf(
          metric,
          seen.map(({ canary }) => canary),
        ),
        control: numberOf(
          metric,
          seen.map(({ control: baseline }) => baseline),
        ),
      }
    })
    const drawable = points.filter(({ canary }) => canary !== undefined).length >= 2
    const verdict = verdicts.find((one) => one.metric === metric.name)
    return drawable ? [{ metric: metric.name, tolerated: toleratedBy(metric, verdict), points }] : []
  })
}

/** The band of the verdict around the baseline, and the absolute targets where they are stricter. */
export function toleratedBy(
  { worse, max, min }: MetricPolicy,
  { control: baseline, limit }: Partial<Verdict> = {},
): Series["tolerated"] {
  const margin =
    baseline && limit !== undefined ? baseline.value + (worse === "up" ? limit : -limit) : undefined
  const highs = [worse === "up" ? margin : undefined, max].filter((high) => high !== undefined)
  const lows = [worse === "down" ? margin : undefined, min].filter((low) => low !== undefined)
  if (highs.length + lows.length === 0) return undefined
  return {
    low: lows.length > 0 ? Math.max(...lows) : undefined,
    high: highs.length > 0 ? Math.min(...highs) : undefined,
  }
}

/** Combines several intervals of one cohort into the metric's usual number. */
export function numberOf(
  metric: MetricPolicy,
  observations: readonly (Observation | undefined)[],
): number | undefined {
  const seen = observations.filter((observation) => observation !== undefined)
  switch (metric.kind) {
    case "error-proportion": {
      const proportions = seen.flatMap((one) => (one.kind === "proportion" ? [one] : []))
      const total = sum(proportions.map((one) => one.total))
      return total === 0 ? undefined : sum(proportions.map((one) => one.bad)) / total
    }
    case "latency-quantile": {
      const histograms = seen.flatMap((one) => (one.kind === "histogram" ? [one.buckets] : []))
      const bucket = quantileBucket(histograms.reduce(addHistogram, emptyHistogram), metric.quantile ?? 0.95)
      return bucket === undefined ? undefined : middleOf(bucket)
    }
    case "events": {
      const events = seen.flatMap((one) => (one.kind === "events" ? [one] : []))
      const exposure = sum(events.map((one) => one.exposure))
      return exposure === 0 ? undefined : (60 * sum(events.map((one) => one.events))) / exposure
    }
    case "gauge": {
      const values = seen.flatMap((one) => (one.kind === "gauge" ? one.values : []))
      return values.length === 0 ? undefined : sum(values) / values.length
    }
  }
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0)
