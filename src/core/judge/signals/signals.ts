import type { MetricPolicy } from "../../model/policy.ts"
import type { SignalData, SignalName, SignalsPolicy } from "../../model/signals.ts"
import { unreachable } from "../../model/unreachable.ts"
import { defaultAlpha, type Verdict } from "../../model/verdict.ts"
import type { ColdAllowance } from "./cold-endpoints.ts"
import { type EndpointsState, endpointsResult, noEndpoints, observeEndpoints } from "./endpoints.ts"
import { type LogsState, logsResult, noLogs, observeLogs } from "./logs.ts"
import { type SignalResult, verdictOf } from "./regression.ts"
import { cpuResult, memoryResult, noResources, observeResources, type ResourcesState } from "./resources.ts"

type Settings = {
  readonly signals?: SignalsPolicy | undefined
  readonly metrics: readonly MetricPolicy[]
  readonly alpha?: number | undefined
  readonly allowsColdStart?: boolean | undefined
}

/** The evidence of the default signals: a pure fold over stored intervals, like the judge of metrics. */
export type SignalsState = {
  readonly endpoints: EndpointsState
  readonly logs: LogsState
  readonly resources: ResourcesState
  readonly results: { readonly [name in SignalName]?: SignalResult | undefined }
}

export const noSignals: SignalsState = {
  endpoints: noEndpoints,
  logs: noLogs,
  resources: noResources,
  results: {},
}

/** Parts of a comparison's alpha. Memory and CPU have wide fixed margins instead of a test. */
const alphaShares: Readonly<Record<SignalName, number>> = {
  endpoints: 0.25,
  log_errors: 0.05,
  memory_growth: 0,
  cpu_usage: 0,
}

/** The alpha that the signals leave to the metrics, so that one guarantee covers both. */
export const alphaOfMetrics = ({ signals, alpha = defaultAlpha }: Settings): number =>
  alpha * (signals?.enabled ?? []).reduce((rest, name) => rest - alphaShares[name], 1)

export function observeSignal(
  past: SignalsState,
  data: SignalData,
  settings: Settings,
  cold?: ColdAllowance,
): SignalsState {
  const { alpha = defaultAlpha, metrics, signals } = settings
  switch (data.kind) {
    case "endpoints": {
      const endpoints = observeEndpoints(past.endpoints, data, {
        alpha: alpha * alphaShares.endpoints,
        errorRate: toleratedBy(metrics, "error-proportion"),
        latencyMs: toleratedBy(metrics, "latency-quantile"),
        cold,
      })
      const results = { ...past.results, endpoints: endpointsResult(endpoints, signals?.accept ?? []) }
      return { ...past, endpoints, results }
    }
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

/** A signal that was not measured has no verdict, so it is never reported as `ok`. */
export const signalVerdicts = ({ results }: SignalsState, { signals }: Settings): readonly Verdict[] =>
  signals?.enabled.flatMap((name) =>
    results[name] ? [verdictOf(name, results[name], signals.accept)] : [],
  ) ?? []

export const toleratedBy = (metrics: readonly MetricPolicy[], kind: MetricPolicy["kind"]): number =>
  Math.max(
    0,
    ...metrics.map((metric) =>
      metric.kind === kind && metric.source.type === "router" ? metric.tolerateDelta : 0,
    ),
  )
