import type { Cumulative } from "./le-histogram.ts"

/** The number of values above `left` and up to `right`; empty buckets are omitted. */
export type NativeBucket = { readonly left: number; readonly right: number; readonly count: number }

/** Maximum buckets for each doubling, as most clients have them; finer ones are combined. */
const maxPerDoubling = 8
/** The bounds of the result, from 1 ms to 2 minutes. */
const [shortestMs, longestMs] = [1, 120_000]

/**
 * Converts exponential buckets to cumulative ones, with the same bounds for all histograms of a resolution.
 * Throws on other buckets, whose unused ones cannot be known.
 */
export function cumulativeOf(
  buckets: readonly NativeBucket[],
  msPerUnit: number,
  perDoubling: number = resolutionOf(buckets),
): Cumulative {
  const first = Math.floor(Math.log2(shortestMs / msPerUnit)) * perDoubling
  const last = Math.ceil(Math.log2(longestMs / msPerUnit)) * perDoubling
  const bounds = Array.from({ length: last - first + 1 }, (_, i) => 2 ** ((first + i) / perDoubling))
  return [...bounds, Number.POSITIVE_INFINITY].map((le) => ({
    le,
    // Bounds are rounded in the text format.
    count: buckets.reduce((sum, { right, count }) => (right <= le * 1.0001 ? sum + count : sum), 0),
  }))
}

/** The buckets for each doubling that all of these can be combined to. */
export const resolutionOf = (buckets: readonly NativeBucket[]): number =>
  buckets.flatMap(perDoublingOf).reduce((a, b) => Math.min(a, b), maxPerDoubling)

/** Empty for the bucket around zero, which has a width of its own. */
function perDoublingOf({ left, right }: NativeBucket): readonly number[] {
  if (left <= 0) return []
  const perDoubling = 1 / Math.log2(right / left)
  const power = Math.log2(perDoubling)
  if (Math.abs(power - Math.round(power)) < 0.01) return [2 ** Math.round(power)]
  throw new Error(
    "the native histogram has custom buckets, and Prometheus omits the empty ones; enable always_scrape_classic_histograms and query x_bucket by le",
  )
}
