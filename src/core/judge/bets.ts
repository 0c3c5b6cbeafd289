/**
 * Bets on several guesses. Their wealth against a null hypothesis is an e-value: while the null holds, it
 * reaches 1/alpha with probability at most alpha, however often it is evaluated.
 */
export type Bets = {
  /** Natural logarithm of all wealth: of the e-value. */
  readonly log: number
  readonly parts: Parts
}

/** Each guess's part of the wealth, and last the part that is not bet. They sum to 1. */
type Parts = readonly number[]

/** The rules by which wealth is divided among the guesses. */
export type BettingRules = {
  /** The share of each guess, and last the spare rest; they sum to 1. */
  readonly shares: Parts
  /**
   * The part of all wealth that is redistributed in every interval, so that a late onset need not first make
   * up for a good past.
   */
  readonly anew: number
}

const laidAtStart = 0.91
const laidAnew = 0.002

/** Rules for guesses with these weights (any positive numbers). */
export function bettingRules(weights: readonly number[]): BettingRules {
  const sum = weights.reduce((a, b) => a + b, 0)
  const shares = weights.map((weight) => (laidAtStart * weight) / sum)
  return { shares: [...shares, 1 - laidAtStart], anew: laidAnew }
}

export const openBets = ({ shares }: BettingRules): Bets => ({ log: 0, parts: shares })

/**
 * The wealth after one interval that gave each guess this log e-value. Gains above `cap` and wealth above
 * `ceiling` are given up: this keeps the guarantee, and one bad moment is no proof.
 */
export function settle(
  { log, parts }: Bets,
  rules: BettingRules,
  logEs: readonly number[],
  cap: number,
  ceiling = Number.POSITIVE_INFINITY,
): Bets {
  // Parts of a whole with a known logarithm need one exponential per guess and only one logarithm.
  const { shares, anew } = rules
  const max = Math.min(cap, maxLogGain)
  const held = new Array<number>(parts.length)
  let sum = 0
  for (let i = 0; i < held.length; i++) {
    const gain = i < logEs.length ? Math.exp(Math.min(logEs[i] ?? 0, max)) : 1
    const wealth = ((parts[i] ?? 0) * (1 - anew) + (shares[i] ?? 0) * anew) * gain
    held[i] = wealth
    sum += wealth
  }
  const scale = 1 / sum
  for (let i = 0; i < held.length; i++) held[i] = (held[i] ?? 0) * scale
  return { log: Math.min(ceiling, log + Math.log(sum)), parts: held }
}

/** The highest gain at once, whatever the cap: e^709 is the largest number. */
export const maxLogGain = 500

/** The same bets with at most this log wealth. Giving wealth away keeps the guarantee. */
export const capWealth = <Wealth extends { readonly log: number }>(bets: Wealth, ceiling: number): Wealth =>
  bets.log > ceiling ? { ...bets, log: ceiling } : bets

/** ln Σ exp(x), without overflow. */
export function logSum(logs: readonly number[]): number {
  let max = Number.NEGATIVE_INFINITY
  for (const log of logs) if (log > max) max = log
  if (max === Number.NEGATIVE_INFINITY) return max
  let sum = 0
  for (const log of logs) sum += Math.exp(log - max)
  return max + Math.log(sum)
}
