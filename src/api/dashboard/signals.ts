import { noVisits, requestsPerVisitor, type Visits } from "../../core/judge/signals/visits.ts"
import { sumOf } from "../../core/model/counts.ts"
import { isEndpointMetric } from "../../core/model/endpoint-metrics.ts"
import type { Measurement } from "../../core/model/measurement.ts"
import type { MetricPolicy } from "../../core/model/policy.ts"
import { signalTable as definitions, historyName, historySignal } from "../../core/model/signal-table.ts"
import { type ResourceSample, rehearsalName, type Sides } from "../../core/model/signals.ts"
import type { Verdict } from "../../core/model/verdict.ts"
import { type Rollout, regionPolicy } from "../../core/state/rollout.ts"
import { rolloutState } from "../../core/status/rollout-state.ts"
import type { Interval } from "../../ports/evidence.ts"
import type { Chart, SignalRow, SignalTable } from "../contract/dashboard.ts"
import type { Tone } from "../contract/views.ts"
import { numberOf, toleratedBy } from "../views/series.ts"
import { comparisonChart, type Periods, periodsOf, type Side } from "./comparison-charts.ts"
import { endpointTable } from "./endpoints.ts"
import type { Judged } from "./findings.ts"
import { checkedIntervals, measurementsIn, successRate, visitsIn } from "./visits.ts"

/** A failing endpoint says more than the overall metric that it moves; an unused one says least. */
const endpointRanks: Readonly<Record<Tone, number>> = { bad: 0, wait: 2, busy: 4, ok: 7, none: 8 }
const signalRanks: Readonly<Record<Tone, number>> = { bad: 1, wait: 3, busy: 4, none: 5, ok: 6 }

type Labels = Pick<SignalRow, "detail" | "sampleUnit">

/** The meaning of a signal's value and samples, where its name does not give it. */
const signalLabels: ReadonlyMap<string, Labels> = new Map<string, Labels>([
  [rehearsalName, { detail: "findings before the first user", sampleUnit: "requests" }],
  [historyName, historySignal],
  ...Object.entries(definitions),
])

/** Metrics, default signals and endpoints in one table, worst first. */
export function signalTable(rollout: Rollout, intervals: readonly Interval[]): SignalTable {
  const periods = periodsOf(rollout, intervals)
  const checked = checkedIntervals(rollout, intervals)
  const checkedPeriods = periodsOf(rollout, checked)
  const endpoints = endpointTable(rollout, periods, measurementsIn(checked))
  const rows = (rollout.lastEvaluation?.verdicts ?? []).map(
    (verdict): SignalRow => ({
      ...verdict,
      ...statusOf(rollout, verdict),
      name: verdict.metric,
      ...labelsOf(rollout, verdict),
      charts: visitChartsOf(rollout, verdict, checkedPeriods) ?? chartsOf(rollout, verdict, periods),
      verdict,
    }),
  )
  return withEndpoints(rows, endpoints)
}

/** The rows of endpoints replace that of their signal. */
export function withEndpoints(all: readonly SignalRow[], endpoints: SignalTable): SignalTable {
  const signals = all.filter(({ name }) => name !== "endpoints" || endpoints.rows.length === 0)
  const rank = ({ tone, verdict }: SignalRow): number => (verdict ? signalRanks : endpointRanks)[tone]
  return { ...endpoints, rows: [...signals, ...endpoints.rows].sort((a, b) => rank(a) - rank(b)) }
}

const metricOf = ({ policy }: Judged, name: string): MetricPolicy | undefined =>
  policy.metrics.find((one) => one.name === name)

function labelsOf(rollout: Rollout, verdict: Verdict): Labels {
  const metric = metricOf(rollout, verdict.metric)
  const { detail, sampleUnit }: Labels = metric
    ? {
        detail: isEndpointMetric(metric) ? `share of visitors at ${metric.source.endpoint}` : "",
        sampleUnit: sampleUnitOf(rollout, metric, verdict),
      }
    : (signalLabels.get(verdict.metric) ?? { detail: "", sampleUnit: "requests" })
  const severity = verdict.advisory ? "advisory" : verdict.critical ? "critical" : ""
  return { detail: [detail, severity].filter(Boolean).join(", "), sampleUnit }
}

export const sampleUnits: Readonly<Record<MetricPolicy["kind"], SignalRow["sampleUnit"]>> = {
  "error-proportion": "requests",
  "latency-quantile": "requests",
  answers: "requests",
  events: "events",
  gauge: "readings",
}

/** The thing that a verdict's `samples` counts. */
function sampleUnitOf(
  rollout: Rollout,
  metric: MetricPolicy,
  { assignedPerRequest }: Verdict,
): SignalRow["sampleUnit"] {
  if (isEndpointMetric(metric)) return "visitors"
  if (sampleUnits[metric.kind] !== "requests") return sampleUnits[metric.kind]
  // A sticky client's requests are not independent, so a comparison counts only some of them.
  const isSticky = assignedPerRequest !== undefined || regionPolicy(rollout).sticky.by !== "none"
  const isCompared = metric.source.type === "router" && metric.max === undefined && rollout.from !== undefined
  return isSticky && isCompared ? "independent requests" : "requests"
}

function statusOf(rollout: Rollout, { kind, paths }: Verdict): Pick<SignalRow, "tone" | "status"> {
  const { phase } = rollout
  if (kind === "worse") return { tone: "bad", status: "Regression" }
  if (kind === "ok") return { tone: "ok", status: "OK" }
  if (kind === "nodata") return { tone: "wait", status: "No data" }
  if (paths?.some(({ state }) => state === "suspected")) return { tone: "wait", status: "Suspected" }
  if (rolloutState(rollout).tone === "busy") return { tone: "busy", status: "Collecting" }
  const isCause = phase.name === "not-proven" || (phase.name === "holding" && phase.hold.why === "unsure")
  return { tone: isCause ? "wait" : "none", status: "Inconclusive" }
}

/** Visits span periods, so each point covers the comparison so far. Undefined for a verdict not about visits. */
function visitChartsOf(rollout: Rollout, verdict: Verdict, periods: Periods): readonly Chart[] | undefined {
  const { metric: name, unit } = verdict
  const metric = metricOf(rollout, name)
  if (!metric && name === "visitors")
    return comparisonChart(periods, { title: "Requests per visitor so far", unit }, soFar(requestsPerVisitor))
  if (!metric || !isEndpointMetric(metric)) return undefined
  return comparisonChart(
    periods,
    { title: "Share of visitors so far", unit, tolerated: toleratedBy(metric, verdict) },
    soFar((visits) => successRate(visits, metric.source.endpoint)),
  )
}

function soFar(read: (visits: Visits) => Sides<number>): Reader {
  let visits = noVisits
  let newest: readonly Measurement[] | undefined
  return (period, side) => {
    if (period !== newest) visits = visitsIn(period, visits)
    newest = period
    return read(visits)[side]
  }
}

export function chartsOf(judged: Judged, verdict: Verdict, periods: Periods): readonly Chart[] {
  const { metric: name, unit } = verdict
  const metric = metricOf(judged, name)
  if (metric)
    return comparisonChart(
      periods,
      { title: name, unit, tolerated: toleratedBy(metric, verdict) },
      (period, side) =>
        numberOf(
          metric,
          period
            .filter((one) => one.metric === name)
            .map((one) => (side === "canary" ? one.canary : one.control)),
        ),
    )
  if (name === "log_errors") return comparisonChart(periods, { title: "Error lines", unit }, errorLines)
  if (name === "memory_growth")
    return comparisonChart(periods, { title: "Memory per instance", unit }, megabytes)
  if (name === "cpu_usage") return comparisonChart(periods, { title: "CPU per instance", unit }, cpuUsage())
  return []
}

type Reader = Parameters<typeof comparisonChart>[2]

const errorLines: Reader = (period, side) => {
  const logs = period.flatMap(({ signal }) => (signal?.kind === "logs" ? [signal[side]] : []))
  return logs.length === 0
    ? undefined
    : sumOf(
        logs.flatMap(({ errors }) => Object.values(errors)),
        Number,
      )
}

const samplesIn = (period: readonly Measurement[], side: Side): readonly ResourceSample[] =>
  period.flatMap(({ signal }) => (signal?.kind === "resources" ? signal[side] : []))

const megabytes: Reader = (period, side) =>
  Math.max(...samplesIn(period, side).flatMap(({ memoryBytes }) => memoryBytes ?? [])) / 1024 ** 2

/** CPU time is cumulative, so the reader remembers each instance's previous sample. */
function cpuUsage(): Reader {
  const previous = new Map<string, ResourceSample>()
  return (period, side) =>
    Math.max(
      ...samplesIn(period, side).flatMap((sample) => {
        const before = previous.get(sample.instance)
        previous.set(sample.instance, sample)
        if (before?.cpuSeconds === undefined || sample.cpuSeconds === undefined) return []
        return Math.max(0, (1_000 * (sample.cpuSeconds - before.cpuSeconds)) / (sample.age - before.age))
      }),
    )
}
