import { formatMilliseconds } from "../model/format-numbers.ts"
import type { Bets } from "./bets.ts"
import { bettingRules, openBets, settle } from "./bets.ts"
import { roundBound } from "./bucket-ranges.ts"
import type { WideBuckets } from "./coarse-buckets.ts"
import { edgeFor, excessOf, growthWhenSlower, inWideBuckets, movedBound } from "./coarse-buckets.ts"
import { addToDecidingRow, boundOf, describeDecidingCounts, noDecidingCounts } from "./deciding-counts.ts"
import type { DenseHistogram } from "./dense-histogram.ts"
import { countBeyond, quantileBuckets } from "./dense-histogram.ts"
import { addSplit, phiOf, referenceLately, scatterOf, usualDispersion } from "./dispersion.ts"
import { effectsOf } from "./effects.ts"
import { exactBernoulliLogEs } from "./exact-bernoulli.ts"
import type { Tails } from "./histogram.ts"
import { bucketAtOrAbove, bucketAtOrBelow, countAbove, totalOf, upperEdge } from "./histogram.ts"
import type { Margin } from "./interval-counts.ts"
import type { Widened } from "./margins.ts"
import { excludedAbove, ratioToExclude } from "./margins.ts"
import type { ObservedInterval } from "./observed-interval.ts"
import type { Pace } from "./options.ts"
import type { WarmUpEvidence } from "./warm-up-evidence.ts"
import { addToEvidenceRow, openWarmUpEvidence } from "./warm-up-evidence.ts"
import type { PracticeBets } from "./warm-up-learning.ts"
import { openPracticeBets, settleAfterPractice, settlePractice } from "./warm-up-learning.ts"

/**
 * The evidence at each quantile level: a row of `levelWidth` numbers with its evidence, its dispersion and
 * the deciding counts. One array, because it is copied in every interval.
 */
export type LevelRows = readonly number[]

// Small effects are needed: above a median, a slowdown by a tenth raises the odds by less than a fifth.
const worseBy = effectsOf([1.06, 1.2, 1.6, 2.5, 6])
const fineBy = effectsOf([0.3, 0.5, 0.7, 0.85])
const worseHouse = bettingRules(worseBy.map(() => 1))
const fineHouse = bettingRules(fineBy.map(() => 1))

/** A bound is used only once this many reference requests lie beyond it. */
const enoughBeyond = 5
/** The weight, in requests, of the prior that the reference's share above the bound is 1 − level. */
const nominal = 20

// The offsets of the parts in a row.
const dispersionAt = openWarmUpEvidence(worseHouse).length
const decidingAt = dispersionAt + usualDispersion.length
const levelWidth = decidingAt + noDecidingCounts.length

export const openFineBets: Bets = openBets(fineHouse)

/** Levels without data. */
export const openLevels = (levels: readonly number[]): LevelRows =>
  levels.flatMap(() => [...openWarmUpEvidence(worseHouse), ...usualDispersion, ...noDecidingCounts])

/** The evidence at the level with this index. */
export const evidenceAtLevel = (rows: LevelRows, place: number): WarmUpEvidence =>
  rows.slice(place * levelWidth, place * levelWidth + dispersionAt)

/** How much more than independent requests those above the bound of this level scatter. */
export const scatterAtLevel = (rows: LevelRows, place: number): number =>
  scatterOf(rows, place * levelWidth + dispersionAt)

/** The deciding counts of a level; undefined where they show nothing. */
export const describeLevel = (rows: LevelRows, place: number, isWide: boolean): string | undefined => {
  const at = place * levelWidth + decidingAt
  const ms = (isWide ? roundBound : upperEdge)(boundOf(rows, at))
  return describeDecidingCounts(rows, at, `took longer than ${formatMilliseconds(ms)}`)
}

/** The same rows with no log e-value above this. */
export const levelsAtMost = (rows: LevelRows, ceiling: number): LevelRows =>
  rows.map((one, i) => (i % levelWidth === 0 ? Math.min(ceiling, one) : one))

/** The bounds of one level, as buckets; requests above them are slow. */
type Bounds = {
  readonly reference: number
  /** The bound for an ok: at most 1 − level of the reference's requests so far lie above it. */
  readonly ok: number
  readonly worse: number
  /** The tolerance above the regression threshold, for buckets that are too coarse to move it. */
  readonly tolerated: Margin
}

/**
 * The bounds at a level; undefined while the reference has too little data. Bucket edges are rounded in the
 * suspect's favour here, and against it in `okBound`.
 */
function boundsAt(
  level: number,
  quantile: number | undefined,
  past: Compared["before"],
  policy: Widened,
  wide: WideBuckets | undefined,
): Bounds | undefined {
  if (past.reference.total * (1 - level) < enoughBeyond) return undefined
  if (quantile === undefined || (wide && !wide.edges.includes(quantile))) return undefined
  const reference = wide ? edgeFor(wide, level, quantile) : quantile
  const late = toleratedFrom(reference, policy)
  const moved = movedBound(reference, late, bucketAtOrAbove(late), wide?.edges)
  const below = {
    reference,
    ok: quantile,
    worse: moved.bound,
    tolerated: wide ? { r: growthWhenSlower(wide, reference, moved.short), d: 0 } : asMany,
  }
  const next = wide?.edges.find((edge) => edge >= bucketAtOrAbove(toleratedFrom(quantile, policy)))
  if (next === undefined) return below
  // The edge below the tolerated value cannot tell a request at 3s from one at 101ms, and the edge above it misses
  // small slowdowns. Only earlier intervals choose between them, so the choice costs no alpha.
  const above = { reference: quantile, ok: quantile, worse: next, tolerated: asMany }
  return promiseOf(above, past) > promiseOf(below, past) ? above : below
}

const toleratedFrom = (bucket: number, { tolerateRatio, tolerateDelta }: Widened): number =>
  upperEdge(bucket) * (1 + tolerateRatio) + tolerateDelta

/** The evidence per request that these bounds would have found so far. */
function promiseOf(bounds: Bounds, { suspect, reference }: Compared["before"]): number {
  if (suspect.total === 0) return 0
  const usual = (countBeyond(reference, bounds.reference) + 0.5) / (reference.total + 1)
  return excessOf(countBeyond(suspect, bounds.worse) / suspect.total, usual * bounds.tolerated.r)
}

/** The suspect's bound for showing that it is fine, no lower than the reference's. */
function okBound(reference: number, policy: Widened): number {
  const late = upperEdge(reference) * (1 + 2 * ratioToExclude(policy)) + 2 * policy.tolerateDelta
  return Math.max(reference, bucketAtOrBelow(late))
}

/** The estimated share of the reference above a bound, with `k` of `n` observed. */
const guessOf = (k: number, n: number, level: number): number => (k + nominal * (1 - level)) / (n + nominal)

const asMany: Margin = { r: 1, d: 0 }

/** The requests of one interval on both sides, and the earlier ones. */
type Compared = {
  readonly suspect: Tails
  readonly reference: Tails
  readonly before: { readonly suspect: DenseHistogram; readonly reference: DenseHistogram }
  readonly edges: readonly number[] | undefined
}

/**
 * The evidence on a latency: that it is worse at any level, and that it is fine at the metric's own level.
 */
type Evidence = {
  readonly rows: LevelRows
  readonly fine: Bets
  /** The lesson of the warm-up for each level; absent without a warm-up. */
  readonly taught?: readonly PracticeBets[]
}

/** The margins for this interval, and in the first warm-up also those of the policy itself. */
type Tolerances = { readonly tested: Widened; readonly strict: Widened | undefined }

/**
 * The evidence at these rising levels after one interval; unchanged when a side had no requests. `own`: the
 * metric's own level, the only one that a promotion needs.
 */
export function foldLevels(
  past: Evidence,
  levels: readonly number[],
  own: number,
  { suspect, reference, before, edges }: Compared,
  { tested, strict }: Tolerances,
  pace: Pace,
  phase: ObservedInterval["phase"],
): Evidence {
  const n1 = totalOf(suspect)
  const n0 = totalOf(reference)
  if (n1 <= 0 || n0 <= 0) return past
  const quantiles = quantileBuckets(before.reference, levels)
  const wide = edges && inWideBuckets(before.reference, edges)
  const rows = past.rows.slice()
  const taught = strict
    ? (past.taught?.slice() ?? levels.map(() => openPracticeBets(worseHouse)))
    : past.taught?.slice()
  let fine = past.fine
  for (let place = 0; place < levels.length; place++) {
    const level = levels[place] ?? 0
    const bounds = boundsAt(level, quantiles[place], before, tested, wide)
    if (!bounds) continue
    const at = place * levelWidth
    const lately = referenceLately(rows, at + dispersionAt)
    const guess = guessOf(lately.k, lately.n, level)
    const k0 = countAbove(reference, bounds.reference)
    const split = { n1, k1: countAbove(suspect, bounds.reference), n0, k0 }
    const phi = phiOf(rows, split, at + dispersionAt)
    const later = { n1, k1: countAbove(suspect, bounds.worse), n0, k0 }
    const logEs = exactBernoulliLogEs(later, bounds.tolerated, guess, worseBy, phi, "foretold")
    addToEvidenceRow(rows, at, worseHouse, logEs, pace.accusation, phase)
    addToDecidingRow(rows, at + decidingAt, later, bounds.tolerated, rows[at] ?? 0, bounds.worse)
    const pupil = taught?.[place]
    const sharp = strict && boundsAt(level, quantiles[place], before, strict, wide)
    if (taught && pupil && sharp) {
      const tally = { n1, k1: countAbove(suspect, sharp.worse), n0, k0 }
      const bets = exactBernoulliLogEs(tally, sharp.tolerated, guess, worseBy, phi, "foretold")
      taught[place] = settlePractice(pupil, worseHouse, bets, pace.accusation)
    } else if (taught && pupil && phase === "judged") {
      taught[place] = settleAfterPractice(pupil, worseHouse, logEs, pace)
    }
    if (level === own && phase === "judged") {
      const { ok } = bounds
      const k1 = countAbove(suspect, okBound(ok, tested))
      const tally = { n1, k1, n0, k0: countAbove(reference, ok) }
      const share =
        ok === bounds.reference
          ? guess
          : guessOf(countBeyond(before.reference, ok), before.reference.total, level)
      const praise = exactBernoulliLogEs(tally, excludedAbove(1 - level), share, fineBy, phi)
      fine = settle(fine, fineHouse, praise, pace.praise, pace.praiseCeiling)
    }
    addSplit(rows, at + dispersionAt, split, "requests")
  }
  return { rows, fine, ...(taught ? { taught } : {}) }
}
