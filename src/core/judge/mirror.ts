import type { Gap } from "../model/finding.ts"
import type { MetricPolicy } from "../model/policy.ts"
import type { Verdict } from "../model/verdict.ts"

// An application's own metric covers all that an instance does. The baseline serves every request of production, and
// the canary only copies of some read-only ones, without credentials. So the canary may have less of anything, or
// nothing at all, and only an excess or a worse ratio says something about the release.

/** The metrics that mirrored requests can prove worse, without the targets that they cannot meet. */
export const judgedOnMirror = (metrics: readonly MetricPolicy[]): readonly MetricPolicy[] =>
  metrics.flatMap((metric) => {
    if (!isAmount(metric)) return metric
    return metric.worse === "down" ? [] : { ...metric, min: undefined }
  })

/** Whether the mirrored requests have produced no value of the metric, although its source works. */
export function isUnproduced(metric: MetricPolicy, { kind, canary, control: baseline }: Verdict): boolean {
  const isSourceSilent = kind === "nodata" && baseline === undefined
  return isOwnMetric(metric) && kind !== "worse" && !canary?.samples && !isSourceSilent
}

/** The metrics and targets that a mirror has not checked. `judged`: the metrics that have a verdict. */
export const gapsOnMirror = (metrics: readonly MetricPolicy[], judged: readonly string[]): readonly Gap[] =>
  metrics.filter(isOwnMetric).flatMap((metric): readonly Gap[] => {
    const gap = { signal: metric.name, coverage: "unavailable" } as const
    const isMeasured = judged.includes(metric.name)
    if (isAmount(metric) && metric.worse === "down") return [{ ...gap, because: cannotShowDecrease }]
    if (!isMeasured) return [{ ...gap, because: nothingProduced }]
    const lacksMinimum = isAmount(metric) && metric.min !== undefined
    return lacksMinimum ? [{ ...gap, subject: `min of ${metric.name}`, because: cannotShowDecrease }] : []
  })

/** The router and the agents measure the same requests, or instances, on both sides. */
export const isOwnMetric = ({ source, kind }: MetricPolicy): boolean =>
  source.type !== "router" && source.type !== "agent" && kind !== "answers"

/** A proportion or a latency is relative to its own samples, so it does not fall with the traffic. */
const isAmount = (metric: MetricPolicy): boolean =>
  isOwnMetric(metric) && (metric.kind === "events" || metric.kind === "gauge")

const cannotShowDecrease =
  "mirrored requests are only a read-only part of the traffic and cannot show a decrease, so it is judged on live traffic"

const nothingProduced = "the mirrored requests produced no data for it, so it is judged on live traffic"
