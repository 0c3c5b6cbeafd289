import { sumOf } from "../../model/counts.ts"
import type { Proportion } from "../../model/proportion.ts"
import type { Counts, Sides } from "../../model/signals.ts"
import { range } from "../../responses/outcomes.ts"

/** The counts of `ms:0` to `ms:32`. Element `i` covers the times from 2^(i-1) to 2^i milliseconds. */
const bucketsOf = (counts: Counts): readonly number[] => range(0, 32).map((bits) => counts[`ms:${bits}`] ?? 0)

const total = (buckets: readonly number[]): number => sumOf(buckets, Number)

/** The lower bound of the time that half of the requests took; 0 without any. */
export function medianMs(counts: Counts): number {
  const buckets = bucketsOf(counts)
  const bits = buckets.findLastIndex((_, i) => 2 * total(buckets.slice(i)) >= Math.max(1, total(buckets)))
  return bits <= 0 ? 0 : 2 ** (bits - 1)
}

/** The requests that took at least this long, rounded down to a power of two. */
export function slowerThan(counts: Counts, ms: number): Proportion {
  const buckets = bucketsOf(counts)
  return { k: total(buckets.slice(Math.floor(Math.log2(ms)) + 1)), n: total(buckets) }
}

/** Standard deviations. A threefold slowdown reaches this less than once in a thousand times. */
const ruledOutFrom = 3

/**
 * Whether the canary's requests are clearly faster than the baseline's would be if doubled. This is the rank-sum test,
 * which holds for any distribution; doubling moves each time into the next bucket.
 */
export function rulesOutDoubling({ canary, baseline }: Sides<Counts>): boolean {
  const [own, doubled] = [bucketsOf(canary), [0, ...bucketsOf(baseline)]]
  const [n1, n0] = [total(own), total(doubled)]
  const n = n1 + n0
  const faster = sumOf([...own.entries()], ([i, count]) =>
    count === 0 ? 0 : count * (total(doubled.slice(i + 1)) + (doubled[i] ?? 0) / 2),
  )
  const ties = sumOf([...doubled.entries()], ([i, count]) => (count + (own[i] ?? 0)) ** 3) - n
  const variance = ((n1 * n0) / 12) * (n + 1 - ties / (n * (n - 1)))
  return faster - (n1 * n0) / 2 > ruledOutFrom * Math.sqrt(variance)
}
