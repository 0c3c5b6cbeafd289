import { formatMilliseconds, formatNumber } from "../model/format-numbers.ts"
import type { Sides } from "../model/signals.ts"
import type { BucketRange, Verdict } from "../model/verdict.ts"
import { excessOf } from "./coarse-buckets.ts"
import { countBeyond, type DenseHistogram, quantileBucket } from "./dense-histogram.ts"
import { bucketOf, upperEdge } from "./histogram.ts"

/** The roundest latency in a bucket, which is how a source states that bound: 100 rather than 100.9. */
export function roundBound(bucket: number): number {
  if (bucket === bucketOf(0)) return 0
  const ms = upperEdge(bucket)
  const rounded = [1, 0.5, 0.1, 0.01].map((step) => {
    const unit = step * 10 ** Math.floor(Math.log10(ms))
    return Number((Math.floor(ms / unit + 1e-9) * unit).toPrecision(3))
  })
  return rounded.find((one) => bucketOf(one) === bucket) ?? ms
}

/** The edges around a quantile; the first bucket has none below, and the last none above. */
function edgesAround(histogram: DenseHistogram, q: number, edges: readonly number[]) {
  const bucket = quantileBucket(histogram, q) ?? 0
  return { below: edges.findLast((edge) => edge < bucket), above: edges.find((edge) => edge >= bucket) }
}

/** The wide bucket in which a quantile lies. */
export function rangeOf(histogram: DenseHistogram, q: number, edges: readonly number[]): BucketRange {
  const { below, above } = edgesAround(histogram, q, edges)
  return {
    low: below === undefined ? 0 : roundBound(below),
    ...(above !== undefined && { high: roundBound(above) }),
  }
}

export function formatRange({ low, high }: BucketRange): string {
  if (high === undefined) return `above ${formatMilliseconds(low)}`
  return low === 0
    ? `up to ${formatMilliseconds(high)}`
    : `${formatNumber(low)} to ${formatMilliseconds(high)}`
}

/** A log likelihood ratio that equal sides reach about once in a hundred comparisons. */
const beyondChance = 2.7
/** Within the tolerance, a slowdown may move some requests across an edge, but seldom this many times more. */
const grossOdds = 4

/**
 * For a canary whose quantile is in a bucket that ends above the tolerated value. A quantile jumps by a whole
 * bucket when a single request crosses an edge, so the shares above that edge must differ too.
 */
export function exceedsTolerance(
  { canary, baseline }: Sides<DenseHistogram>,
  q: number,
  edges: readonly number[],
  toleratedMs: number,
  scatter: number,
): Verdict["exceeds"] {
  const { below } = edgesAround(canary, q, edges)
  if (below === undefined) return undefined
  const isWhole = roundBound(below) >= toleratedMs
  const edge = isWhole ? (edges.find((one) => roundBound(one) >= toleratedMs) ?? below) : below
  const [slow, usual] = [countBeyond(canary, edge), countBeyond(baseline, edge)]
  const [share, usualShare] = [slow / canary.total, usual / baseline.total]
  const pooled = (slow + usual) / (canary.total + baseline.total)
  const evidence =
    canary.total * excessOf(share, pooled) + baseline.total * excessOf(1 - usualShare, 1 - pooled)
  if (evidence / scatter < beyondChance) return undefined
  if (isWhole) return "wholly"
  return share * (1 - usualShare) >= grossOdds * usualShare * (1 - share) ? "partly" : undefined
}
