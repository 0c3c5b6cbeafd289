import { logSum } from "./bets.ts"

/** Guesses at the candidate's share of the requests on which exactly one side differs. */
const guesses = [0.6, 0.75, 0.9, 0.98]

/**
 * The paired sign test as a log e-value: of `raw + noise` requests on which exactly one side differed, `raw`
 * were the candidate's. Reaches 1/α with probability at most α, however often it is evaluated.
 */
export function pairedLogE(raw: number, noise: number): number {
  return (
    logSum(guesses.map((p) => raw * Math.log(2 * p) + noise * Math.log(2 * (1 - p)))) -
    Math.log(guesses.length)
  )
}

/**
 * The weight of the n-th path found (from 0): 8 paths share a half, the next 16 a quarter, and so on. Fixed
 * before any test, and in sum at most 1.
 */
export function shareOfPath(n: number): number {
  const block = Math.floor(Math.log2(n / 8 + 1))
  return 1 / (16 * 4 ** block)
}
