import type { DenseHistogram } from "./dense-histogram.ts"
import { quantileBuckets } from "./dense-histogram.ts"
import { middleOf } from "./histogram.ts"
import type { Counts } from "./interval-counts.ts"

// Anytime-valid 99% intervals, for display only.

const alpha = 0.01
/** Where the sequence is tightest, in requests or events. */
const tightestAt = 500
/** The sequence begins at this number; smaller ones show nothing. */
const beginsAt = 20
const rho2 = (-2 * Math.log(alpha) + Math.log(-2 * Math.log(alpha)) + 1) / tightestAt

/**
 * Standard errors at `n` that are never exceeded, with probability 1 − alpha: the normal mixture boundary
 * (Robbins 1970; for means Waudby-Smith et al., Annals of Statistics 2024).
 */
function boundary(n: number): number {
  const grown = Math.max(n, beginsAt) * rho2
  return Math.sqrt(2 * ((grown + 1) / grown) * Math.log(Math.sqrt(grown + 1) / alpha))
}

export type Interval = { readonly estimate: number; readonly low: number; readonly high: number }

/** The Wilson interval of a proportion, widened for repeated evaluation. */
export function wilson({ n, k }: Counts): Interval {
  const p = k / n
  const z = boundary(n)
  const middle = (p + (z * z) / (2 * n)) / (1 + (z * z) / n)
  const half = (z / (1 + (z * z) / n)) * Math.sqrt((p * (1 - p)) / n + (z * z) / (4 * n * n))
  return { estimate: p, low: Math.max(0, middle - half), high: Math.min(1, middle + half) }
}

/** The score interval of a rate of rare events, in events per unit of `n`. */
export function poissonInterval({ n, k }: Counts): Interval {
  const z = boundary(k)
  const middle = k + (z * z) / 2
  const half = z * Math.sqrt(k + (z * z) / 4)
  return { estimate: k / n, low: Math.max(0, middle - half) / n, high: (middle + half) / n }
}

/** The interval of a quantile in ms, from the ranks within its binomial error; undefined without data. */
export function quantileInterval(spread: DenseHistogram, q: number): Interval | undefined {
  const n = spread.total
  const half = boundary(n) * Math.sqrt((q * (1 - q)) / n)
  const [low, estimate, high] = quantileBuckets(spread, [Math.max(0, q - half), q, Math.min(1, q + half)])
  if (low === undefined || estimate === undefined || high === undefined) return undefined
  return { estimate: middleOf(estimate), low: middleOf(low), high: middleOf(high) }
}

/** Newcombe's interval of a difference, from the intervals of its two sides. */
export function differenceOf(canary: Interval, baseline: Interval): Interval {
  const estimate = canary.estimate - baseline.estimate
  return {
    estimate,
    low: estimate - Math.hypot(canary.estimate - canary.low, baseline.high - baseline.estimate),
    high: estimate + Math.hypot(canary.high - canary.estimate, baseline.estimate - baseline.low),
  }
}
