import { type Static, Type } from "typebox"
import type { GatewayMetrics, MetricPolicy } from "../core/model/policy.ts"
import { maxGatewayWeight } from "../core/model/routers.ts"
import { durationOf } from "./units.ts"
import { duration, maybe, strict } from "./values.ts"

/** How the requests behind a Gateway are found in Prometheus. */
export const GatewaySchema = Type.Object(
  {
    preset: Type.Union([Type.Literal("istio"), Type.Literal("otel"), Type.Literal("traefik")]),
    delay: maybe(duration),
  },
  strict,
)
type Gateway = Static<typeof GatewaySchema> | undefined

export const gatewayMetricsOf = (gateway: Gateway): GatewayMetrics | undefined =>
  gateway && { preset: gateway.preset, delay: durationOf(gateway.delay ?? "15s") }

/** Prometheus has the router's counters only after its next scrape. */
export function withGatewayDelay(
  metrics: readonly MetricPolicy[],
  gateway: Gateway,
): readonly MetricPolicy[] {
  const settings = gatewayMetricsOf(gateway)
  if (!settings) return metrics
  const source = { type: "router", every: 5_000, delay: settings.delay } as const
  return metrics.map((metric) => (metric.source.type === "router" ? { ...metric, source } : metric))
}

const smallestShare = 1 / (maxGatewayWeight + 1)

/** The nearest share that the weights of a Gateway can express. */
export const gatewayShare = (share: number): number =>
  share === 1 ? 1 : Math.min(1 - smallestShare, Math.max(smallestShare, share))
