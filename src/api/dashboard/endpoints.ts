import { type Visits, visitorsOf } from "../../core/judge/signals/visits.ts"
import { sumOf } from "../../core/model/counts.ts"
import type { Measurement } from "../../core/model/measurement.ts"
import type { Sides } from "../../core/model/signals.ts"
import { wholeRoute } from "../../core/model/visits.ts"
import { outcomeRules, tolerancesOf } from "../../core/responses/outcome-rules.ts"
import { responses, serverErrors } from "../../core/responses/outcomes.ts"
import type { States } from "../../core/responses/rules.ts"
import type { SignalRow, SignalTable } from "../contract/dashboard.ts"
import { comparisonChart, type Periods, type Side } from "./comparison-charts.ts"
import { type EndpointFinding, findingsByEndpoint, type Judged } from "./findings.ts"
import { stepsByEndpoint } from "./funnel.ts"
import { shareOfVisitors, visitsIn } from "./visits.ts"

type FeatureCounts = readonly (readonly [feature: string, count: number])[]

const maxRows = 25
/** With fewer requests on either release, the absence of a finding means little. */
const minRequests = 10
const minFailures = 3

/** Endpoints with findings or errors, then the busiest ones. `checked`: the measurements of the newest check. */
export function endpointTable(
  judged: Judged,
  periods: Periods,
  checked: readonly Measurement[],
): SignalTable {
  const { policy } = judged
  const visits = visitsIn(checked)
  const findings = findingsByEndpoint(judged, visits)
  const all = periods.measurements.flat()
  // Other signals store these counts too, but then nothing has compared them.
  const compared = policy.signals?.enabled.includes("endpoints") ? byImportance(all) : []
  const names = [...new Set([...findings.keys(), ...compared])]
  const unchecked = new Set(judged.lastEvaluation?.gaps?.map(({ subject }) => subject))
  const checks = outcomeRules(tolerancesOf(policy.metrics))
  const rows = names.slice(0, maxRows).flatMap((name): readonly SignalRow[] => {
    const found = findings.get(name) ?? []
    const [path, title] = found[0]?.path === "status" ? ["status", "4xx rate"] : ["errors", "5xx rate"]
    const check = checks.find((one) => one.path === path)
    if (!check) return []
    const rate = (counts: FeatureCounts): number => count(counts, check.onCanary) / count(counts, responses)
    const [onCanary, onBaseline] = [countsOf(all, name, "canary"), countsOf(all, name, "baseline")]
    const usual = rate(onBaseline) || 0
    const tolerated = { high: Math.max(usual + check.margin, Math.min(2 * usual, (1 + usual) / 2)) }
    const errors = { chart: { title, unit: "%", tolerated }, read: rate }
    const latency = { chart: { title: "p95 latency, upper bound", unit: "ms" }, read: p95Bound }
    const shown = found[0]?.path === "latency" ? latency : errors
    const [canary, baseline] = [onCanary, onBaseline].map((counts) => {
      const value = shown.read(counts)
      return Number.isFinite(value) ? { value, samples: count(counts, responses) } : undefined
    })
    const charts = [errors, latency].flatMap(({ chart, read }) =>
      comparisonChart(periods, chart, (period, side) => read(countsOf(period, name, side))),
    )
    const isCharted = found[0]?.signal === "endpoints" && [path, "latency"].includes(found[0].path)
    const requests = { canary: count(onCanary, responses), baseline: count(onBaseline, responses) }
    const isElevated = count(onCanary, check.onCanary) >= minFailures && rate(onCanary) > tolerated.high
    const status = statusOf(
      found,
      isElevated,
      Math.min(canary?.samples ?? 0, baseline?.samples ?? 0),
      unchecked.has(name),
    )
    return [
      {
        name,
        detail: shown.chart.title,
        unit: shown.chart.unit,
        sampleUnit: "requests",
        canary,
        control: baseline,
        charts,
        findingChart: isCharted ? charts.find((chart) => chart.title === shown.chart.title) : undefined,
        ...status,
        ...(found[0] && figuresOf(found[0], visits, requests)),
      },
    ]
  })
  return { rows, omittedEndpoints: names.length - rows.length }
}

/** A finding of another signal is not about errors or latency, so the row shows what was found. */
function figuresOf(
  { signal, endpoint, path, responses: affected }: EndpointFinding,
  visits: Visits,
  requests: Sides<number>,
): Partial<SignalRow> {
  const summaries = (values: Sides<number>, samples: Sides<number>): Partial<SignalRow> => ({
    canary: { value: values.canary, samples: samples.canary },
    control: { value: values.baseline, samples: samples.baseline },
    charts: [],
  })
  if (affected)
    return { detail: `samples with a change in ${path}`, unit: "1", ...summaries(affected, requests) }
  const step = signal === "visitors" ? stepsByEndpoint(visits).get(endpoint) : undefined
  if (!step) return {}
  const shares = summaries(shareOfVisitors(visits, step.reached), visitorsOf(visits))
  return { detail: "share of visitors", unit: "%", sampleUnit: "visitors", ...shares }
}

function statusOf(
  found: readonly EndpointFinding[],
  isElevated: boolean,
  requests: number,
  isUnchecked: boolean,
): Pick<SignalRow, "tone" | "status" | "because"> {
  const because = found.map((finding) => finding.because).join("; ")
  const state = found[0]?.state
  if (state === "proven") return { tone: "bad", status: "Regression", because }
  if (state === "suspected") return { tone: "wait", status: "Suspected", because }
  if (state === "accepted") return { tone: "none", status: "Accepted", because }
  // The overall error rate can end a rollout before its cause is proven for one endpoint.
  if (isElevated)
    return {
      tone: "wait",
      status: "Suspected",
      because: "The error rate exceeds the tolerance, but this is not statistically significant.",
    }
  return requests < minRequests || isUnchecked
    ? {
        tone: "none",
        status: "Few requests",
        because: "There are too few requests to compare both releases.",
      }
    : { tone: "ok", status: "OK", because: "No regression was found in status, latency or content." }
}

function byImportance(measurements: readonly Measurement[]): readonly string[] {
  const totals = new Map<string, { readonly failed: number; readonly requests: number }>()
  for (const { signal } of measurements)
    for (const [name, features] of Object.entries(signal?.kind === "endpoints" ? signal.canary : {})) {
      const { failed = 0, requests = 0 } = totals.get(name) ?? {}
      const counts = Object.entries(features)
      totals.set(name, {
        failed: failed + count(counts, serverErrors),
        requests: requests + count(counts, responses),
      })
    }
  return [...totals]
    .sort(([, a], [, b]) => b.failed - a.failed || b.requests - a.requests)
    .flatMap(([name]) => (name === wholeRoute ? [] : name))
}

const countsOf = (measurements: readonly Measurement[], endpoint: string, side: Side): FeatureCounts =>
  measurements.flatMap(({ signal }) =>
    signal?.kind === "endpoints" ? Object.entries(signal[side][endpoint] ?? {}) : [],
  )

const count = (counts: FeatureCounts, features: States): number =>
  sumOf(counts, ([feature, n]) => (features(feature) ? n : 0))

/** The router counts an endpoint's latencies in powers of two: `ms:7` is below 128ms. */
function p95Bound(counts: FeatureCounts): number {
  const buckets = counts
    .flatMap(([feature, n]) => (feature.startsWith("ms:") ? [{ ms: 2 ** Number(feature.slice(3)), n }] : []))
    .sort((a, b) => a.ms - b.ms)
  let rank = 0.95 * sumOf(buckets, ({ n }) => n)
  for (const { ms, n } of buckets) {
    rank -= n
    if (rank <= 0) return ms
  }
  return Number.NaN
}
