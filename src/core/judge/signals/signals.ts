import { hasSuspicion, joinJudgements, judgementOf } from "../../findings/judgement.ts"
import { isEndpointMetric } from "../../model/endpoint-metrics.ts"
import { type AlphaShares, divideAlpha } from "../../model/false-alarms.ts"
import type { Finding, Judgement, Report } from "../../model/finding.ts"
import type { MetricPolicy } from "../../model/policy.ts"
import type { SignalName } from "../../model/signal-table.ts"
import { enabledSignals, type SignalData, type SignalsPolicy } from "../../model/signals.ts"
import { unreachable } from "../../model/unreachable.ts"
import type { Edition } from "../../model/verdict.ts"
import { isVisitFeature } from "../../model/visits.ts"
import { coversEndpoint } from "../../responses/accepted.ts"
import { type OutcomeRule, outcomeRules, tolerancesOf } from "../../responses/outcome-rules.ts"
import { isTraitFeature } from "../../responses/traits.ts"
import { memoryReport } from "../leaks/memory-report.ts"
import { cpuReport } from "./cpu-report.ts"
import type { Detector, Observed } from "./detector.ts"
import { endpointMetricVerdict } from "./endpoint-metrics.ts"
import { type EndpointOptions, noEndpoints, observeEndpoints } from "./endpoints.ts"
import { endpointsReport } from "./endpoints-report.ts"
import { withFeatures } from "./features.ts"
import { noLogs, observeLogs } from "./logs.ts"
import { logsReport } from "./logs-report.ts"
import { noResources, observeResources } from "./resources.ts"
import { noTraits, observeTraits } from "./traits.ts"
import { traitsReport } from "./traits-report.ts"
import { visitorsReport } from "./visitors-report.ts"
import { noVisits, observeVisits } from "./visits.ts"

const detectors: Readonly<Record<SignalName, Detector>> = {
  endpoints: endpointsReport,
  log_errors: logsReport,
  memory_growth: memoryReport,
  cpu_usage: cpuReport,
  visitors: visitorsReport,
  content: traitsReport("content"),
  protection: traitsReport("protection"),
}

export type SignalSettings = {
  readonly signals?: SignalsPolicy | undefined
  readonly metrics: readonly MetricPolicy[]
  readonly alpha?: number | undefined
  readonly allowsColdStart?: boolean | undefined
  readonly edition?: Edition | undefined
}

export const noSignals: Observed = {
  endpoints: noEndpoints,
  visits: noVisits,
  traits: noTraits,
  logs: noLogs,
  resources: noResources,
}

export const alphasOf = ({ signals, metrics, alpha }: SignalSettings): AlphaShares =>
  divideAlpha(enabledSignals(signals), metrics.filter(isEndpointMetric).length, alpha)

/** The state after one more measurement. */
export function observeSignal(
  past: Observed,
  data: SignalData,
  settings: SignalSettings,
  cold?: EndpointOptions["cold"],
): Observed {
  switch (data.kind) {
    case "endpoints": {
      const outcomes = withFeatures(data, (feature) => !isVisitFeature(feature) && !isTraitFeature(feature))
      return {
        ...past,
        endpoints: observeEndpoints(past.endpoints, outcomes, { ...endpointOptionsOf(settings), cold }),
        visits: observeVisits(past.visits, withFeatures(data, isVisitFeature)),
        traits: observeTraits(past.traits, withFeatures(data, isTraitFeature)),
      }
    }
    case "logs":
      return { ...past, logs: observeLogs(past.logs, data) }
    case "resources":
      return { ...past, resources: observeResources(past.resources, data) }
    default:
      return unreachable(data)
  }
}

function endpointOptionsOf(settings: SignalSettings): EndpointOptions {
  const tolerances = tolerancesOf(settings.metrics)
  const rules = outcomeRules(tolerances)
  return {
    alpha: alphasOf(settings).ofSignal("endpoints"),
    tolerances,
    rules: settings.edition === 1 ? rules.map(firstEditionRule) : rules,
  }
}

/** The metrics that name an endpoint, and the signals. */
export function judgeSignals(observed: Observed, settings: SignalSettings): Judgement {
  const { signals, allowsColdStart = false, edition } = settings
  const [alphas, accept] = [alphasOf(settings), signals?.accept ?? []]
  const metrics = settings.metrics.filter(isEndpointMetric)
  const verdicts = metrics.map((metric) =>
    endpointMetricVerdict(observed.visits, metric, alphas.ofEndpointMetric),
  )
  // One loss must not count as two failures, which would turn the metric's halt into a rollback.
  const failed = metrics.filter((_, i) => verdicts[i]?.kind === "worse")
  const isReported = ({ endpoint, path }: Finding): boolean =>
    path === "visitors" && failed.some(({ source }) => coversEndpoint(source.endpoint, endpoint))
  const ofSignals = enabledSignals(signals).flatMap((name) => {
    const report = detectors[name](observed, { alpha: alphas.ofSignal(name), accept, allowsColdStart })
    const own = { ...report, findings: report.findings.filter((finding) => !isReported(finding)) }
    // Its summary would deny the loss that the metric reports.
    if (hasSuspicion(report) && !hasSuspicion(own)) return []
    return judgementOf(name, edition === 1 ? firstEditionReport(own) : own, accept)
  })
  return joinJudgements([{ verdicts, hints: [], gaps: [] }, ...ofSignals])
}

const firstEditionRule = (rule: OutcomeRule): OutcomeRule => ({ ...rule, provenMargin: undefined })

/** The first edition had one finding for each path, and called a signal `ok` as soon as it was measured. */
const firstEditionReport = (report: Report): Report => ({
  ...report,
  findings: report.findings.flatMap((one) => (one.strength === "hint" ? [] : { ...one, variant: undefined })),
  coverage: report.figures ? "checked" : report.coverage,
})
