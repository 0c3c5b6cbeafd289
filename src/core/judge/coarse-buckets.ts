import { bucketsPerOctave } from "../model/measurement.ts"
import type { DenseHistogram } from "./dense-histogram.ts"
import { countBeyond } from "./dense-histogram.ts"
import { upperEdge } from "./histogram.ts"

/**
 * Wide buckets, whose rising `edges` are the only points where the source separates requests. `odds`: log
 * odds so far that a request lies above each edge.
 */
export type WideBuckets = { readonly edges: readonly number[]; readonly odds: readonly number[] }

/** The past latencies in wide buckets with these edges. */
export const inWideBuckets = (past: DenseHistogram, edges: readonly number[]): WideBuckets => ({
  edges,
  odds: edges.map((edge) => {
    const above = countBeyond(past, edge)
    return Math.log((above + 0.5) / (past.total - above + 0.5))
  }),
})

/**
 * Moves a bound to `later` ms. With wide buckets it becomes the last edge at or before that, and `short` is
 * the factor that is missing.
 */
export function movedBound(
  bound: number,
  later: number,
  laterBucket: number,
  edges: readonly number[] | undefined,
): { readonly bound: number; readonly short: number } {
  if (!edges) return { bound: laterBucket, short: 1 }
  const last = edges.findLast((edge) => edge <= laterBucket && edge >= bound) ?? bound
  return { bound: last, short: Math.max(1, later / upperEdge(last)) }
}

/** Up to this level either edge is suitable; above it the later edge is better for slow requests. */
const middle = 0.7

/** The best edge for a level: the end of its bucket, or in the middle range the nearest edge in odds. */
export function edgeFor({ edges, odds }: WideBuckets, level: number, bucket: number): number {
  const at = edges.indexOf(bucket)
  const before = edges[at - 1]
  if (level > middle || before === undefined) return bucket
  const wanted = Math.log((1 - level) / level)
  const off = (i: number) => Math.abs((odds[i] ?? 0) - wanted)
  return off(at - 1) < off(at) ? before : bucket
}

/** A fall in log odds within one bucket from which all its requests may lie at its end. */
const unresolved = 6

/**
 * The factor by which the share above an edge grows when every request takes `slower` times as long. Assumes
 * that log odds over log time bend little from edge to edge.
 */
export function growthWhenSlower(wide: WideBuckets, edge: number, slower: number): number {
  let at = wide.edges.indexOf(edge)
  if (slower <= 1 || at < 0) return 1
  const current = wide.odds[at] ?? 0
  const below = wide.odds[at - 1]
  // Nearly all requests may lie just before the edge, so its whole bucket is assumed to cross it.
  if (below !== undefined && below - current > unresolved) return shareOf(below) / shareOf(current)
  let then = current
  for (let left = Math.log2(slower); left > 0; at--) {
    const width = octavesBefore(wide, at)
    const step = Math.min(left, width)
    // The slope at an edge is the mean of the slopes before and after it.
    const after = slopeBefore(wide, at + 1)
    const before = slopeBefore(wide, at) ?? after ?? 0
    const bend = width === Number.POSITIVE_INFINITY ? 1 : 1 - step / width
    then += step * (before + ((after ?? before) - before) * 0.5 * bend)
    left -= step
  }
  return shareOf(then) / shareOf(current)
}

/** The log likelihood ratio per request of an observed share against a lower expected one; otherwise 0. */
export function excessOf(share: number, expected: number): number {
  if (share <= expected) return 0
  const rest = share < 1 ? (1 - share) * Math.log((1 - share) / (1 - expected)) : 0
  return share * Math.log(share / expected) + rest
}

const shareOf = (odds: number): number => 1 / (1 + Math.exp(-odds))

/** The width in octaves of the bucket that ends at this edge; infinite for the first one. */
function octavesBefore({ edges }: WideBuckets, at: number): number {
  const [low, high] = [edges[at - 1], edges[at]]
  return low === undefined || high === undefined ? Number.POSITIVE_INFINITY : (high - low) / bucketsPerOctave
}

/**
 * The fall of the log odds per octave in the bucket that ends at this edge; undefined beyond the known ones.
 */
function slopeBefore(wide: WideBuckets, at: number): number | undefined {
  const [low, high] = [wide.odds[at - 1], wide.odds[at]]
  return low === undefined || high === undefined ? undefined : (low - high) / octavesBefore(wide, at)
}
