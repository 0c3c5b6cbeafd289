import { httpMetrics } from "../model/http-metrics.ts"
import type { MetricPolicy } from "../model/policy.ts"
import type { AnalysisSettings } from "../state/external.ts"

/** The default metrics that need only request counts, with the tolerances of the analysis. */
export const requestMetricsOf = ({ errors, latency }: AnalysisSettings): readonly MetricPolicy[] =>
  httpMetrics
    .filter(({ source }) => source.type === "router")
    .map((metric) => {
      const { ratio, delta } = metric.kind === "error-proportion" ? errors : latency
      return { ...metric, tolerateRatio: ratio, tolerateDelta: delta }
    })

/** A team's own metrics are read from the Prometheus of the analysis, so its key goes nowhere else. */
export const ownMetricsOf = ({ metrics = [], url, key, tenant }: AnalysisSettings): readonly MetricPolicy[] =>
  metrics.map(({ query, bad, unit, ...metric }) => ({
    ...metric,
    source: { type: "prometheus", url, key, tenant, query, bad, unit },
  }))

export const metricsOf = (settings: AnalysisSettings): readonly MetricPolicy[] => [
  ...requestMetricsOf(settings),
  ...ownMetricsOf(settings),
]
