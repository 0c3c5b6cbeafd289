import { ownMetricsOf, requestMetricsOf } from "../../core/external/metrics.ts"
import { sumOnCommonEdges } from "../../core/judge/common-edges.ts"
import { sumOf } from "../../core/model/counts.ts"
import type { Measurement, Observation } from "../../core/model/measurement.ts"
import type { MetricPolicy } from "../../core/model/policy.ts"
import type { EndpointCounts, Sides } from "../../core/model/signals.ts"
import type { AnalysisSpec } from "../../core/state/external.ts"
import { errorText } from "../../lib/error-text.ts"
import type { ComparedSeries, Requests } from "../../ports/request-metrics.ts"
import { byTraffic, followsTraffic } from "./by-traffic.ts"
import { comparable } from "./external-metrics.ts"

type Range = Pick<Measurement, "from" | "to">

const differentBuckets = { blind: "canary and baseline use different histogram buckets" }

/** All metrics of an analysis in one range. Throws if the requests cannot be read. */
export async function measure(
  spec: AnalysisSpec,
  series: ComparedSeries,
  range: Range,
  signal: AbortSignal,
): Promise<readonly Measurement[]> {
  const { canary, baseline } = await series.read(range.from, range.to, signal)
  const errors = { canary: errorsOf(canary), control: errorsOf(baseline) }
  const latency = sumOnCommonEdges(canary.map(latencyOf), baseline.map(latencyOf)) ?? differentBuckets
  const requests = { canary: errors.canary.total, baseline: errors.control.total }
  // The configured weight is unknown, so intervals are grouped by the observed one.
  const weight = Math.round((10 * requests.canary) / Math.max(1, requests.canary + requests.baseline)) / 10
  const own = ownMetricsOf(spec).map((metric) => measureOwn(metric, series, range, requests, signal))
  return [
    ...requestMetricsOf(spec).map(({ name, kind }) => ({
      metric: name,
      ...range,
      ...(kind === "error-proportion" ? errors : latency),
    })),
    ...(await Promise.all(own)),
    {
      metric: "endpoints",
      ...range,
      signal: { kind: "endpoints", weight, canary: endpointsOf(canary), baseline: endpointsOf(baseline) },
    },
  ]
}

const errorsOf = (parts: readonly Requests[]): Extract<Observation, { kind: "proportion" }> => ({
  kind: "proportion",
  total: sumOf(parts, ({ total }) => total),
  bad: sumOf(parts, ({ failed }) => failed),
})

const latencyOf = ({ latency }: Requests): Requests["latency"] => latency

const endpointsOf = (parts: readonly Requests[]): EndpointCounts =>
  Object.fromEntries(parts.flatMap(({ endpoints }) => Object.entries(endpoints)))

async function measureOwn(
  metric: MetricPolicy,
  series: ComparedSeries,
  range: Range,
  requests: Sides<number>,
  signal: AbortSignal,
): Promise<Measurement> {
  const interval = { metric: metric.name, ...range }
  try {
    const { canary, baseline } = await series.observe(metric, range.from, range.to, signal)
    if (!comparable(canary, baseline)) return { ...interval, ...differentBuckets }
    const measurement = { ...interval, canary, control: baseline }
    if (!followsTraffic(metric)) return measurement
    return byTraffic(measurement, {
      between: (_from, _to, side) => requests[side === "canary" ? side : "baseline"],
    })
  } catch (error) {
    return { ...interval, blind: errorText(error) }
  }
}
