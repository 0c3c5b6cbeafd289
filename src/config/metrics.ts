import { httpMetrics } from "../core/model/http-metrics.ts"
import type { MetricPolicy, Policy } from "../core/model/policy.ts"
import { endpointMetric } from "./endpoint-metrics.ts"
import type { MetricFile } from "./metric-schema.ts"
import { kindOf, type SourceFile, sourcePolicy, sourcesOf } from "./metric-sources.ts"
import { responsesMetric } from "./responses.ts"
import type { File } from "./schema.ts"
import { amountOf } from "./units.ts"

/** All metrics used to judge a release: the defaults, metrics.list and response comparison. */
export const metricsPolicy = (file: File): readonly MetricPolicy[] => [
  ...metricsOf(file),
  ...responsesMetric(file),
]

/** Warns about steps that end before a delayed source reports on them. */
export const delayWarnings = ({ metrics, regions }: Policy): readonly string[] =>
  metrics.flatMap(({ name, source }) => {
    const needed = source.type === "system" && source.delay ? source.delay + 2 * (source.every ?? 0) : 0
    const region = regions.find(({ compare }) => compare && compare.for < needed)
    return region
      ? [
          `${name} arrives up to ${needed / 1_000}s late, so traffic in ${region.name} can increase before a step's data is analyzed; set compare.for to at least that`,
        ]
      : []
  })

export function metricsOf(file: Pick<File, "metrics"> & Partial<Pick<File, "run">>): readonly MetricPolicy[] {
  const { metrics } = file
  // Workers never receive requests.
  const defaults =
    file.run?.health === "none" ? httpMetrics.filter(({ source }) => source.type === "agent") : httpMetrics
  if (metrics === undefined || metrics === "http") return defaults
  if (metrics === "none") return []
  const own = Object.entries(metrics.list ?? {}).map(([name, metric]) =>
    metricOf(name, metric, sourcesOf(metrics.sources)),
  )
  const names = new Set(own.map((metric) => metric.name))
  return metrics.http === false ? own : [...defaults.filter((metric) => !names.has(metric.name)), ...own]
}

function metricOf(
  name: string,
  metric: MetricFile,
  sources: Readonly<Record<string, SourceFile>>,
): MetricPolicy {
  const known =
    metric.endpoint === undefined
      ? httpMetrics.find((preset) => preset.name === name)
      : endpointMetric(name, metric.endpoint)
  const amounts = (
    Array.isArray(metric.tolerate) ? metric.tolerate : metric.tolerate ? [metric.tolerate] : []
  ).map(amountOf)
  const outside = sources[metric.source ?? ""]
  const given = metric.tolerate !== undefined
  return {
    name,
    source: outside ? sourcePolicy(outside, metric) : (known?.source ?? { type: "router" }),
    kind: outside
      ? kindOf(metric)
      : ((metric.kind ?? known?.kind ?? "error-proportion") as MetricPolicy["kind"]),
    worse: metric.worse ?? known?.worse ?? "up",
    critical: metric.critical ?? known?.critical ?? false,
    tolerateRatio: given ? (amounts.find((a) => a.relative)?.value ?? 0) : (known?.tolerateRatio ?? 0.2),
    tolerateDelta: given ? (amounts.find((a) => !a.relative)?.value ?? 0) : (known?.tolerateDelta ?? 0),
    ...(metric.per ? { per: metric.per } : {}),
    quantile: metric.q ?? known?.quantile,
    max: targetOf(metric, outside?.type, metric.max),
    min: targetOf(metric, outside?.type, metric.min),
  }
}

/**
 * A bare number is in the metric's own unit: a queue of 100, 3 events a minute. For a Prometheus metric in
 * bytes, a number too large for MB counts as bytes.
 */
function targetOf(
  { query = "", unit }: Pick<MetricFile, "query" | "unit">,
  source: string | undefined,
  target: string | number | undefined,
): number | undefined {
  if (typeof target === "string") return amountOf(target).value
  const isBytes = source === "prometheus" && (unit === "bytes" || /_bytes\b/.test(query))
  return isBytes && target !== undefined && target >= 1e6 ? target / 1024 ** 2 : target
}
