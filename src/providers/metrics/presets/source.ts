import type { Observation } from "../../../core/model/measurement.ts"
import type { Sides } from "../../../core/model/signals.ts"
import type { Duration } from "../../../core/model/time.ts"
import type { AnalysisSpec } from "../../../core/state/external.ts"
import { NoData } from "../../../ports/metrics.ts"
import type { ComparedSeries, RequestMetrics, Requests } from "../../../ports/request-metrics.ts"
import { type Query, queryAt } from "../instant-query.ts"
import { prometheusMetrics } from "../prometheus.ts"
import type { KeyOf } from "../query-system.ts"
import { describeExisting, describeVersions } from "./listing.ts"
import {
  countBy,
  earlier,
  increase,
  latest,
  selectorOf,
  seriesName,
  totalsOf,
  withExactCounts,
} from "./promql.ts"
import { requestsOf } from "./requests.ts"
import { type Located, type Location, locate } from "./search.ts"

type Side = keyof Sides<unknown>

/** Reads request histograms, and a team's own metrics, from a system that speaks PromQL. */
export const presetSource = (keyOf: KeyOf): RequestMetrics => ({
  async find(spec, from, to, signal) {
    const location = await locate(spec, { query: queryAt(spec, keyOf, to, signal), range: to - from })
    return comparedSeries(spec, location, keyOf)
  },
  async list(settings, from, to, signal) {
    const scope = { query: queryAt(settings, keyOf, to, signal), range: to - from }
    return (await describeVersions(scope, settings.preset)) || describeExisting(scope, settings.preset)
  },
})

const comparedSeries = (spec: AnalysisSpec, location: Location, keyOf: KeyOf): ComparedSeries => ({
  spacing: location.spacing,
  description: describe(location),
  async read(from, to, signal) {
    const query = queryAt(spec, keyOf, to, signal)
    return {
      canary: await readSide(query, location, "canary", to - from),
      baseline: await readSide(query, location, "baseline", to - from),
    }
  },
  async observe(metric, from, to, signal) {
    const query = queryAt(spec, keyOf, to, signal)
    const instances = await instancesOf(query, location, to - from)
    // The counts of a native histogram cannot be compared with a number.
    const rewrite = (text: string): string =>
      metric.kind === "latency-quantile" && !text.includes("_bucket")
        ? text
        : withExactCounts(text, to - from)
    const source = prometheusMetrics({}, keyOf, rewrite)
    const observe = (side: Side): Promise<Observation | undefined> =>
      source.observe(
        {
          app: "",
          metric,
          cohort: { route: "", pool: side, mirrored: false, instances: instances[side] },
          addresses: {},
          from,
          to,
        },
        signal,
      )
    return { canary: await observe("canary"), baseline: await observe("baseline") }
  },
})

const totalsIn = ({ histograms }: Located) => totalsOf(histograms.map(seriesName))

const exceptFor = (location: Location, side: Side): Located | undefined =>
  side === "baseline" ? location.canary : undefined

async function readSide(query: Query, location: Location, side: Side, range: Duration): Promise<Requests[]> {
  const baselineBefore = earlier(
    selectorOf([...totalsIn(location.baseline), ...location.baseline.own]),
    range,
  )
  const options = { except: exceptFor(location, side), baselineBefore }
  const parts: Requests[] = []
  for (const histogram of location[side].histograms) {
    const samples = await query(increase(histogram, location[side], range, options))
    if (samples.length > 0) parts.push(requestsOf(samples, histogram, side))
  }
  if (parts.length > 0) return parts
  const hasHistory = (await query(`count(${baselineBefore})`)).length > 0
  throw new NoData(
    hasHistory ? `the ${side} has no new samples` : "the baseline has no earlier sample to count from",
  )
}

async function instancesOf(
  query: Query,
  location: Location,
  range: Duration,
): Promise<Sides<readonly string[]>> {
  const of = async (side: Side): Promise<readonly string[]> => {
    const series = latest(totalsIn(location[side]), location[side], range, exceptFor(location, side))
    return (await query(countBy(["instance"], series))).flatMap(({ labels }) => labels.instance ?? [])
  }
  const [canary, baseline] = [await of("canary"), await of("baseline")]
  // A proxy reports both versions, so the same values would be compared with each other, and always pass.
  if (canary.length === 0 || baseline.length === 0 || canary.some((id) => baseline.includes(id)))
    throw new Error(
      `the label instance of the ${location.preset.name} metrics does not tell the versions apart; use request metrics that the instances report themselves`,
    )
  return { canary, baseline }
}

function describe({ preset, canary, baseline, spacing }: Location): string {
  const names = new Set([...canary.histograms, ...baseline.histograms].map(({ name }) => name))
  const labels = ({ own, resource }: Located): string =>
    resource ? `target_info${selectorOf(resource)}` : selectorOf(own)
  const pace = spacing > 0 ? `, sampled every ${spacing / 1_000}s` : ""
  return `${labels(canary)} with ${labels(baseline)} in ${[...names].join(" and ")} (preset ${preset.name}${pace})`
}
