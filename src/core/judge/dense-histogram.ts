import type { Histogram } from "../model/measurement.ts"
import { bucketsPerOctave } from "../model/measurement.ts"
import type { PackedCounts } from "./packed-counts.ts"
import { addPacked, capacityOf, countAt, noCounts, pack, placesOf, sumFrom, unpack } from "./packed-counts.ts"

/**
 * Latency counts by bucket without gaps, because an array is added and searched much faster than pairs.
 * `first`: the bucket of the first count.
 */
export type DenseHistogram = {
  readonly first: number
  readonly counts: PackedCounts
  readonly total: number
}

export const emptyHistogram: DenseHistogram = { first: 0, counts: noCounts, total: 0 }

// 8 µs to 24 days: latencies beyond count at the edge, so that no source can use up memory.
const lowest = -7 * bucketsPerOctave
const highest = 31 * bucketsPerOctave

const within = (bucket: number): number => Math.min(highest, Math.max(lowest, bucket))

/** Adds a histogram, whose buckets must rise. */
export function addHistogram(past: DenseHistogram, histogram: Histogram): DenseHistogram {
  const low = histogram[0]
  const high = histogram.at(-1)
  if (!low || !high) return past
  let total = past.total
  for (let i = 0; i < histogram.length; i++) total += histogram[i]?.[1] ?? 0
  const counts = addPacked(past.counts, past.first, histogram)
  if (counts) return { first: past.first, counts, total }
  const none = capacityOf(past.counts) === 0
  const first = none ? within(low[0]) : Math.min(past.first, within(low[0]))
  const end = Math.max(none ? first : past.first + capacityOf(past.counts), within(high[0]) + 1)
  const row = new Array<number>(end - first).fill(0)
  const before = unpack(past.counts)
  for (let i = 0; i < before.length; i++) row[past.first - first + i] = before[i] ?? 0
  for (const [bucket, count] of histogram) {
    const at = within(bucket) - first
    row[at] = (row[at] ?? 0) + count
  }
  return { first, counts: pack(row), total }
}

/** The number of values above the upper edge of this bucket. */
export const countBeyond = ({ first, counts }: DenseHistogram, bucket: number): number =>
  sumFrom(counts, bucket - first + 1)

/** The number of values in this bucket. */
export const countIn = ({ first, counts }: DenseHistogram, bucket: number): number =>
  countAt(counts, bucket - first)

/** The bucket of the q-quantile; undefined without data. */
export const quantileBucket = (spread: DenseHistogram, q: number): number | undefined =>
  quantileBuckets(spread, [q])[0]

/** The buckets of these rising quantiles; none without data. */
export function quantileBuckets(
  { first, counts, total }: DenseHistogram,
  levels: readonly number[],
): readonly number[] {
  if (total <= 0) return []
  const ranks = levels.map((level) => level * total)
  const places = placesOf(counts, ranks)
  for (let i = 0; i < places.length; i++) places[i] = (places[i] ?? 0) + first
  // Rounding may leave the sum of the parts below the total.
  while (places.length < levels.length)
    places.push(first + unpack(counts).findLastIndex((count) => count > 0))
  return places
}
