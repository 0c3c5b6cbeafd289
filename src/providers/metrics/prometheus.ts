import { withInstanceShares } from "../../core/judge/instance-share.ts"
import type { Observation } from "../../core/model/measurement.ts"
import type { Duration } from "../../core/model/time.ts"
import type { MetricQuery, MetricsSource } from "../../ports/metrics.ts"
import { credentialHeaders, noKeys } from "./credentials.ts"
import { type Cumulative, histogramOf } from "./le-histogram.ts"
import { cumulativeOf } from "./native-histogram.ts"
import { checkedProportion } from "./observation-of-values.ts"
import { allSeries } from "./prometheus-series.ts"
import { fillIn, measuredBy } from "./promql-query.ts"
import { type Point, readProblem, readResponse } from "./promql-response.ts"
import type { KeyOf } from "./query-system.ts"
import { withSource } from "./source-error.ts"
import { defaultLimits, jsonOf, type RequestLimits, readBaseUrl, sendRequest } from "./source-request.ts"
import { factorOf } from "./unit.ts"

/**
 * The time between two values of a series: most systems scrape no more often, and each scrape is one
 * measurement.
 */
const stepMs = 15_000

/**
 * Queries Prometheus, Mimir, Thanos or VictoriaMetrics. `${instance}` stands for the cohort's instances,
 * `${window}` for the interval; gauges give a value a step, other kinds one at the end.
 */
export function prometheusMetrics(
  changed: Partial<RequestLimits> = {},
  keyOf: KeyOf = noKeys,
  rewrite: (query: string) => string = (query) => query,
): MetricsSource {
  const limits = { ...defaultLimits, ...changed }
  return {
    series: (metricQuery, signal) => allSeries(metricQuery, keyOf, limits, signal),
    async observe(metricQuery, signal) {
      const { source, kind } = metricQuery.metric
      if (source.type !== "prometheus")
        throw new Error(`metric ${metricQuery.metric.name} comes from ${source.type}, not from Prometheus`)
      if (kind === "answers")
        throw new Error(`metric ${metricQuery.metric.name} does not use a Prometheus source`)
      if (metricQuery.cohort.instances.length === 0) return undefined
      const { url, host } = readBaseUrl(source.url, "Prometheus")
      const window = windowOf(metricQuery)
      const factor = factorOf(kind, measuredBy(source.query), source.unit)
      const points = async (text: string): Promise<readonly Point[]> => {
        const query = fillIn(rewrite(text), metricQuery)
        const response = await queryAt(
          `${url}/api/v1`,
          credentialHeaders(source, keyOf),
          query,
          window,
          limits,
          signal,
        )
        try {
          return readResponse(response, window, metricQuery.cohort.instances)
        } catch (error) {
          throw withSource(query.slice(0, 200), error)
        }
      }
      try {
        const [all, bad] = await Promise.all([
          points(source.query),
          source.bad === undefined ? undefined : points(source.bad),
        ])
        switch (kind) {
          case "gauge":
            return perInstance([all], ([own = []]) => levelOf(own, factor))
          case "events":
            return eventsOf(all, metricQuery)
          case "error-proportion":
            return perInstance([all, bad ?? []], ([own = [], ownBad = []], whole) =>
              // An instance without a series of bad requests may have had none.
              proportionOf(own, whole || ownBad.length > 0 ? ownBad : none),
            )
          case "latency-quantile":
            return perInstance([all], ([own = []]) => latencyOf(own, factor))
        }
      } catch (error) {
        throw withSource(`Prometheus at ${host} returned no data for ${metricQuery.metric.name}`, error)
      }
    },
  }
}

const none: readonly Point[] = [{ value: 0, le: undefined, instance: undefined }]

/** The observation over all series, with one for each instance where every series belongs to one. */
function perInstance(
  series: readonly (readonly Point[])[],
  observe: (some: readonly (readonly Point[])[], whole: boolean) => Observation | undefined,
): Observation | undefined {
  const all = observe(series, true)
  const first = series[0] ?? []
  const ids = [...new Set(first.flatMap(({ instance }) => instance ?? []))]
  // `or vector(0)` adds a series without an instance, whose zero is harmless.
  const nameless = series.flat().some(({ instance, value }) => instance === undefined && value !== 0)
  if (!all || nameless || ids.length === 0) return all
  const each = ids.map((id) => {
    const own = series.map((points) => points.filter(({ instance }) => instance === id))
    return { id, seen: orUndefined(() => observe(own, false)) }
  })
  return withInstanceShares(all, each)
}

/**
 * Undefined for an instance whose estimates contradict each other, which may happen although the sums are
 * right.
 */
function orUndefined(observe: () => Observation | undefined): Observation | undefined {
  try {
    return observe()
  } catch {
    return undefined
  }
}

function levelOf(points: readonly Point[], factor: number): Observation | undefined {
  if (points.some(({ buckets }) => buckets))
    throw new Error(
      "the result is a native histogram, not a gauge; wrap the query in histogram_avg() or histogram_quantile()",
    )
  return points.length === 0
    ? undefined
    : { kind: "gauge", values: points.map(({ value }) => value * factor) }
}

/** `increase` returns estimates, so counts may be fractions. */
const sumOf = (points: readonly Point[]): number =>
  Math.round(points.reduce((sum, { value }) => sum + value, 0))

function eventsOf(points: readonly Point[], { cohort, from, to }: MetricQuery): Observation | undefined {
  if (points.length === 0) return undefined
  const exposure = (cohort.instances.length * (to - from)) / 1_000
  return { kind: "events", events: Math.max(0, sumOf(points)), exposure }
}

/**
 * A missing series of bad requests means no data, not zero; a query adds `or vector(0)` where it means zero.
 */
function proportionOf(all: readonly Point[], bad: readonly Point[]): Observation | undefined {
  if (all.length === 0 || bad.length === 0) return undefined
  return checkedProportion(sumOf(all), sumOf(bad))
}

function latencyOf(points: readonly Point[], ms: number): Observation | undefined {
  const native = points.flatMap(({ buckets }) => buckets ?? [])
  if (points.some(({ buckets }) => buckets)) return histogramOf(rounded(cumulativeOf(native, ms)), ms)
  const counts = new Map<number, number>()
  for (const { le, value } of points) {
    if (le === undefined)
      throw new Error("the result has no le label; aggregate the buckets with sum by (le)")
    counts.set(le, (counts.get(le) ?? 0) + value)
  }
  if (counts.size === 0) return undefined
  return histogramOf(rounded([...counts].map(([le, count]) => ({ le, count }))), ms)
}

const rounded = (cumulative: Cumulative): Cumulative =>
  cumulative.map(({ le, count }) => ({ le, count: Math.round(count) }))

type Window = {
  /** The first step; the last one is the end of the interval. */
  readonly start: number
  readonly end: number
  readonly stale: Duration
  readonly oldest: number
  readonly newest: number
}

/** Steps end with the interval and never reach into the previous one. */
function windowOf({ metric, from, to }: MetricQuery): Window {
  const interval = to - from
  const steps = metric.kind === "gauge" ? Math.max(0, Math.ceil(interval / stepMs) - 1) : 0
  return {
    start: to - steps * stepMs,
    end: to,
    // Two intervals, but at least the longest usual time between scrapes.
    stale: Math.max(2 * interval, 60_000),
    oldest: to - 2 * interval,
    newest: to + interval,
  }
}

/** Queries the value at the end of the interval, or one for each step where there are several. */
async function queryAt(
  api: string,
  headers: Readonly<Record<string, string>>,
  query: string,
  { start, end, stale }: Window,
  limits: RequestLimits,
  signal: AbortSignal,
): Promise<unknown> {
  const oldest = `${Math.ceil(stale / 1_000)}s`
  const form = new URLSearchParams({
    query,
    ...(start === end
      ? { time: String(end / 1_000) }
      : { start: String(start / 1_000), end: String(end / 1_000), step: String(stepMs / 1_000) }),
    timeout: `${limits.timeoutMs}ms`,
    ...wholeAndNew,
    // The maximum age of a sample, for Prometheus and for VictoriaMetrics. Other systems use their own, five
    // minutes.
    lookback_delta: oldest,
    max_lookback: oldest,
  })
  const what = { method: "POST", accept: "application/json", headers, form: form.toString() } as const
  const response = await sendRequest(
    `${api}/${start === end ? "query" : "query_range"}`,
    what,
    limits,
    signal,
  )
  if (response.status !== 200) {
    const problem = readProblem(response.text)
    throw new Error(`it returned HTTP ${response.status}${problem === undefined ? "" : `: ${problem}`}`)
  }
  return jsonOf(response)
}

/** Each system knows some of these parameters and ignores the others. */
export const wholeAndNew = {
  // Without this, Thanos and VictoriaMetrics silently omit storage that does not respond.
  partial_response: "false",
  deny_partial_response: "1",
  // Without this, VictoriaMetrics blanks the last 30s of a range and returns values that are 30s old.
  nocache: "1",
  latency_offset: "1ms",
}
