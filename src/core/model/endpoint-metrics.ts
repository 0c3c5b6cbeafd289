import type { MetricPolicy, MetricSourcePolicy } from "./policy.ts"

/** A business metric that names an endpoint. It is judged with the default signals, from the same counts. */
export type EndpointMetric = MetricPolicy & {
  readonly source: Extract<MetricSourcePolicy, { type: "visitors" }>
}

export const isEndpointMetric = (metric: MetricPolicy): metric is EndpointMetric =>
  metric.source.type === "visitors"
