import { matchersOf } from "../../core/external/settings.ts"
import type { Instant } from "../../core/model/time.ts"
import type { AnalysisSpec } from "../../core/state/external.ts"
import { NoData } from "../../ports/metrics.ts"
import type { RequestMetrics } from "../../ports/request-metrics.ts"
import { credentialHeaders } from "./credentials.ts"
import { requestsOf, type Sample } from "./preset-requests.ts"
import { presets } from "./presets.ts"
import { wholeAndNew } from "./prometheus.ts"
import { readProblem, refusePartial } from "./promql-response.ts"
import type { KeyOf } from "./query-system.ts"
import { withSource } from "./source-error.ts"
import { defaultLimits, isRecord, jsonOf, readBaseUrl, sendRequest } from "./source-request.ts"

type Side = "canary" | "baseline"
type Query = (text: string) => Promise<readonly Sample[]>

/** Reads a preset's histogram from a system that speaks PromQL. */
export const presetSource = (keyOf: KeyOf): RequestMetrics => ({
  async read(spec, from, to, signal) {
    const [query, range] = [queryAt(spec, keyOf, to, signal), `${to - from}ms`]
    const read = async (side: Side) => {
      const samples = await query(increase(spec, side, range))
      if (samples.length > 0) return requestsOf(samples, presets[spec.preset], side)
      await requireSeries(query, spec, side, range)
      throw new NoData("the baseline has no earlier sample to count from")
    }
    return { canary: await read("canary"), baseline: await read("baseline") }
  },
  async check(spec, from, to, signal) {
    for (const side of ["canary", "baseline"] as const)
      await requireSeries(queryAt(spec, keyOf, to, signal), spec, side, `${to - from}ms`)
  },
})

function seriesOf(spec: AnalysisSpec, side: Side): string {
  const { histogram, defaults = {} } = presets[spec.preset]
  const given = matchersOf(spec[side]) ?? []
  const implied = Object.entries(defaults).filter(
    ([label]) => !given.some((one) => one.split(/[=!]/)[0] === label),
  )
  return `${histogram}_bucket{${[...given, ...implied.map(([label, value]) => `${label}="${value}"`)]}}`
}

/** The last samples within the range. A series that matches both selectors belongs to the canary. */
function latest(spec: AnalysisSpec, side: Side, range: string): string {
  const own = `last_over_time(${seriesOf(spec, side)}[${range}])`
  return side === "canary" ? own : `(${own} unless ${latest(spec, "canary", range)})`
}

/**
 * Exact counts: increase() extrapolates, and misses the first sample of a new series, such as the first errors.
 * A new or reset series counts from zero, unless the baseline is new too, as after a long outage of scraping.
 */
function increase(spec: AnalysisSpec, side: Side, range: string): string {
  const { status, method, route } = presets[spec.preset]
  const before = (of: Side): string => `last_over_time(${seriesOf(spec, of)}[10m] offset ${range})`
  const current = latest(spec, side, range)
  return `sum by (${["le", status, method, route].filter(Boolean)}) ((${current} - ${before(side)}) >= 0 or (${current} and on() count(${before("baseline")})))`
}

async function requireSeries(query: Query, spec: AnalysisSpec, side: Side, range: string): Promise<void> {
  if ((await query(`count(${latest(spec, side, range)})`)).length > 0) return
  const metric = `${presets[spec.preset].histogram}_bucket`
  const existing = await query(`topk(1000, last_over_time(${metric}{le="+Inf"}[${range}]))`)
  if (existing.length === 0)
    throw new NoData(
      `${metric} has no samples in this time range; check --preset and that the metric is scraped`,
    )
  const pairs = existing.flatMap(({ labels: { __name__, le: _, ...labels } }) => Object.entries(labels))
  const labels = [...Map.groupBy(pairs, ([label]) => label)].slice(0, 40).map(([label, all]) => {
    const values = [...new Set(all.map(([, value]) => value.slice(0, 120)))].sort()
    return `\n  ${label}: ${values.slice(0, 8).join(", ")}${values.length > 8 ? ` and ${values.length - 8} more` : ""}`
  })
  throw new NoData(
    `the ${side} selector ${spec[side]} matches no series of its own in ${metric}. These labels exist:${labels.join("")}`,
  )
}

export const queryAt =
  (
    spec: Pick<AnalysisSpec, "url" | "key" | "tenant">,
    keyOf: KeyOf,
    at: Instant,
    signal: AbortSignal,
  ): Query =>
  async (query) => {
    const { url, host } = readBaseUrl(spec.url, "Prometheus")
    try {
      const form = String(new URLSearchParams({ query, time: String(at / 1_000), ...wholeAndNew }))
      const request = {
        method: "POST",
        accept: "application/json",
        headers: credentialHeaders(spec, keyOf),
        form,
      } as const
      const response = await sendRequest(
        `${url}/api/v1/query`,
        request,
        { ...defaultLimits, timeoutMs: 15_000 },
        signal,
      )
      if (response.status === 401 || response.status === 403)
        throw new Error(
          `HTTP ${response.status}; provide valid credentials in IMMUNITY_METRICS_KEY, or on a server with --key`,
        )
      if (response.status !== 200) throw new Error(readProblem(response.text) ?? `HTTP ${response.status}`)
      const body = jsonOf(response)
      if (!isRecord(body) || !isRecord(body.data) || !Array.isArray(body.data.result))
        throw new Error("the response is not in the Prometheus API format; check the URL")
      refusePartial(body)
      return body.data.result.map(sampleOf)
    } catch (error) {
      throw withSource(`cannot query Prometheus at ${host}`, error)
    }
  }

function sampleOf(series: unknown): Sample {
  if (
    isRecord(series) &&
    isRecord(series.metric) &&
    Array.isArray(series.value) &&
    Number.isFinite(Number(series.value[1]))
  )
    return { labels: series.metric as Sample["labels"], value: Number(series.value[1]) }
  throw new Error("the response has a malformed sample")
}
