import type { Measurement } from "../model/measurement.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Instant } from "../model/time.ts"
import { addHistogram, type DenseHistogram, emptyHistogram, quantileBuckets } from "./dense-histogram.ts"
import { middleOf, totalOf } from "./histogram.ts"
import { instancesOf } from "./instance-share.ts"
import { readTails } from "./readings.ts"
import type { Progress } from "./warmth.ts"

/** The latency of a release's first instances, in consecutive periods that each double the requests. */
export type StartRecord = readonly { readonly until: Progress; readonly latenciesMs: readonly number[] }[]

const firstPeriodRequests = 20

/** The median and the 90th percentile, because a cold instance may be slow for some requests only. */
export const typicalLatencies = (histogram: DenseHistogram): readonly number[] =>
  quantileBuckets(histogram, [0.5, 0.9]).map(middleOf)

/** The record of each latency metric, from the measurements of a release's own rollout in stored order. */
export function recordStarts(measurements: readonly Measurement[]): Readonly<Record<string, StartRecord>> {
  const latencies = measurements.filter(({ canary }) => canary?.kind === "histogram")
  return Object.fromEntries(
    [...Map.groupBy(latencies, ({ metric }) => metric)].map(([metric, own]) => [metric, recordStart(own)]),
  )
}

function recordStart(measurements: readonly Measurement[]): StartRecord {
  const record: StartRecord[number][] = []
  const instances = new Set<string>()
  let period = emptyHistogram
  let requests = 0
  let since: Instant | undefined
  for (const { canary, from, to } of measurements) {
    const tails = readTails(canary)
    if (!tails || totalOf(tails) === 0) continue
    since ??= from
    if (from - since > thresholds.warmth.longest) break
    for (const { id } of instancesOf(canary)) instances.add(id)
    requests += totalOf(tails) / Math.max(1, instances.size)
    period = addHistogram(period, tails.histogram)
    if (requests < Math.max(firstPeriodRequests, 2 * (record.at(-1)?.until.requests ?? 0))) continue
    record.push({ until: { age: to - since, requests }, latenciesMs: typicalLatencies(period) })
    period = emptyHistogram
  }
  return record
}

/**
 * The recorded latencies after as many requests or at the same age, whichever were higher, since an instance
 * may warm up with either. Undefined if the record ends before that many requests.
 */
export function latenciesAt(record: StartRecord, { age, requests }: Progress): readonly number[] | undefined {
  const byRequests = record.find(({ until }) => until.requests >= requests)
  const byAge = record.find(({ until }) => until.age >= age)
  return byRequests?.latenciesMs.map((ms, i) => Math.max(ms, byAge?.latenciesMs[i] ?? 0))
}
