import type { WideHistogram } from "../../core/judge/common-edges.ts"
import { bucketOf } from "../../core/judge/histogram.ts"
import { bucketsPerOctave } from "../../core/model/measurement.ts"

/** The number of values up to `le`, as in Prometheus' classic histogram; `le` is Infinity for all values. */
export type Cumulative = readonly { readonly le: number; readonly count: number }[]

/**
 * Puts each bucket's values at its upper bound, and those above the last finite bound an octave higher.
 * Throws when counts decrease, or without a total or a finite bound.
 */
export function histogramOf(cumulative: Cumulative, msPerUnit: number): WideHistogram {
  const sorted = [...cumulative].sort((a, b) => a.le - b.le)
  const edges = sorted.flatMap(({ le }) => (Number.isFinite(le) ? [bucketOf(le * msPerUnit)] : []))
  const last = edges.at(-1)
  if (last === undefined)
    throw new Error(
      "the histogram has no buckets, as happens with native histograms in text format; expose classic buckets, or use a Prometheus source",
    )
  if (sorted.at(-1)?.le !== Number.POSITIVE_INFINITY)
    throw new Error('the histogram has no le="+Inf" bucket, so the slowest requests would not be counted')
  const buckets = new Map<number, number>()
  let below = 0
  for (const { le, count } of sorted) {
    if (!Number.isFinite(count) || count < below)
      throw new Error("the histogram is invalid: bucket counts must be cumulative")
    const bucket = Number.isFinite(le) ? bucketOf(le * msPerUnit) : last + bucketsPerOctave
    if (count > below) buckets.set(bucket, (buckets.get(bucket) ?? 0) + count - below)
    below = count
  }
  return {
    kind: "histogram",
    buckets: [...buckets].sort(([a], [b]) => a - b),
    edges: [...new Set(edges)],
  }
}
