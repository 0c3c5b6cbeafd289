import { isEndpointMetric } from "../../model/endpoint-metrics.ts"
import type { MetricPolicy } from "../../model/policy.ts"
import { enabledSignals, type SignalData, type SignalName, type SignalsPolicy } from "../../model/signals.ts"
import { unreachable } from "../../model/unreachable.ts"
import { defaultAlpha, type Verdict } from "../../model/verdict.ts"
import { isVisitFeature } from "../../model/visits.ts"
import { coversEndpoint } from "../../responses/accepted.ts"
import { isTraitFeature } from "../../responses/traits.ts"
import type { ColdAllowance } from "./cold-endpoints.ts"
import { endpointMetricVerdict } from "./endpoint-metrics.ts"
import { type EndpointsState, endpointsResult, noEndpoints, observeEndpoints } from "./endpoints.ts"
import { type EndpointData, withFeatures } from "./features.ts"
import { type LogsState, logsResult, noLogs, observeLogs } from "./logs.ts"
import { type Regression, type SignalResult, verdictOf } from "./regression.ts"
import { cpuResult, memoryResult, noResources, observeResources, type ResourcesState } from "./resources.ts"
import { noTraits, observeTraits, type TraitsState, traitsResult } from "./traits.ts"
import { visitorsResult } from "./visitors.ts"
import { noVisits, observeVisits, type Visits } from "./visits.ts"

type Settings = {
  readonly signals?: SignalsPolicy | undefined
  readonly metrics: readonly MetricPolicy[]
  readonly alpha?: number | undefined
  readonly allowsColdStart?: boolean | undefined
}

/** The evidence of the default signals: a pure fold over stored intervals, like the judge of metrics. */
export type SignalsState = {
  readonly endpoints: EndpointsState
  readonly visits: Visits
  readonly traits: TraitsState
  readonly logs: LogsState
  readonly resources: ResourcesState
  readonly results: { readonly [name in SignalName]?: SignalResult | undefined }
}

export const noSignals: SignalsState = {
  endpoints: noEndpoints,
  visits: noVisits,
  traits: noTraits,
  logs: noLogs,
  resources: noResources,
  results: {},
}

/** Parts of a comparison's alpha. Memory and CPU have wide fixed margins instead of a test. */
const alphaShares: Readonly<Record<SignalName, number>> = {
  endpoints: 0.25,
  visitors: 0.1,
  content: 0.05,
  protection: 0.03,
  log_errors: 0.05,
  memory_growth: 0,
  cpu_usage: 0,
}

/** The part that all metrics which name an endpoint share equally. */
const endpointMetricsShare = 0.15

/** The alpha that the signals leave to the judge of metrics, so that one guarantee covers both. */
export const alphaOfMetrics = ({ signals, metrics, alpha = defaultAlpha }: Settings): number =>
  alpha *
  enabledSignals(signals).reduce(
    (rest, name) => rest - alphaShares[name],
    metrics.some(isEndpointMetric) ? 1 - endpointMetricsShare : 1,
  )

export function observeSignal(
  past: SignalsState,
  data: SignalData,
  settings: Settings,
  cold?: ColdAllowance,
): SignalsState {
  const { alpha = defaultAlpha } = settings
  switch (data.kind) {
    case "endpoints":
      return observeRouter(past, data, settings, cold)
    case "logs": {
      const logs = observeLogs(past.logs, data)
      return {
        ...past,
        logs,
        results: { ...past.results, log_errors: logsResult(logs, alpha * alphaShares.log_errors) },
      }
    }
    case "resources": {
      const resources = observeResources(past.resources, data)
      const results = {
        ...past.results,
        memory_growth: memoryResult(resources, settings.allowsColdStart === true),
        cpu_usage: cpuResult(resources),
      }
      return { ...past, resources, results }
    }
    default:
      return unreachable(data)
  }
}

/** The router's counts by endpoint feed four signals, each with its own features. */
function observeRouter(
  past: SignalsState,
  data: EndpointData,
  { alpha = defaultAlpha, metrics, signals }: Settings,
  cold: ColdAllowance | undefined,
): SignalsState {
  const accept = signals?.accept ?? []
  const outcomes = withFeatures(data, (feature) => !isVisitFeature(feature) && !isTraitFeature(feature))
  const endpoints = observeEndpoints(past.endpoints, outcomes, {
    alpha: alpha * alphaShares.endpoints,
    errorRate: toleratedBy(metrics, "error-proportion"),
    latencyMs: toleratedBy(metrics, "latency-quantile"),
    cold,
  })
  const visits = observeVisits(past.visits, withFeatures(data, isVisitFeature))
  const traits = observeTraits(past.traits, withFeatures(data, isTraitFeature))
  const results = {
    ...past.results,
    endpoints: endpointsResult(endpoints, accept),
    visitors: visitorsResult(visits, alpha * alphaShares.visitors, accept),
    content: traitsResult(traits, "content", alpha * alphaShares.content, accept),
    protection: traitsResult(traits, "protection", alpha * alphaShares.protection, accept),
  }
  return { ...past, endpoints, visits, traits, results }
}

/**
 * The verdicts of the metrics that name an endpoint, and of the signals. A signal that was not measured has none, so
 * it is never reported as `ok`.
 */
export function signalVerdicts({ results, visits }: SignalsState, settings: Settings): readonly Verdict[] {
  const { signals, alpha = defaultAlpha } = settings
  const metrics = settings.metrics.filter(isEndpointMetric)
  const ofMetrics = metrics.map((metric) =>
    endpointMetricVerdict(visits, metric, (alpha * endpointMetricsShare) / metrics.length),
  )
  // One loss must not count as two failures, which would turn the metric's halt into a rollback.
  const failed = metrics.filter((_, i) => ofMetrics[i]?.kind === "worse")
  const isReported = ({ endpoint, path }: Regression): boolean =>
    path === "visitors" && failed.some(({ source }) => coversEndpoint(source.endpoint, endpoint))
  const ofSignals = enabledSignals(signals).flatMap((name) => {
    const result = results[name]
    if (!result) return []
    const regressions = result.regressions.filter((regression) => !isReported(regression))
    // Its summary would deny the loss that the metric reports.
    if (regressions.length === 0 && result.regressions.length > 0) return []
    return verdictOf(name, { ...result, regressions }, signals?.accept ?? [])
  })
  return [...ofMetrics, ...ofSignals]
}

export const toleratedBy = (metrics: readonly MetricPolicy[], kind: MetricPolicy["kind"]): number =>
  Math.max(
    0,
    ...metrics.map((metric) =>
      metric.kind === kind && metric.source.type === "router" ? metric.tolerateDelta : 0,
    ),
  )
