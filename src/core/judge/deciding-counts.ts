import { formatCount, formatPercent } from "../model/format-numbers.ts"
import type { IntervalCounts, Margin } from "./interval-counts.ts"

/**
 * Counts of both sides since the evidence was at its lowest. They show a late onset, or one at another bound,
 * that the totals of the rollout hide.
 */
export type DecidingCounts = readonly number[]

// Columns: the lowest log e-value; `n1`, `k1`, `n0`, `k0` since then; the tolerated `k1`; the bound.
const [lowestAt, n1At, k1At, n0At, k0At, toleratedAt, boundAt] = [0, 1, 2, 3, 4, 5, 6]

export const noDecidingCounts: DecidingCounts = [0, 0, 0, 0, 0, 0, 0]

/** Adds an interval to the row that starts at `at`; `log` is the log e-value after it. */
export function addToDecidingRow(
  row: number[],
  at: number,
  { n1, k1, n0, k0 }: IntervalCounts,
  { r, d }: Margin,
  log: number,
  bound = 0,
): void {
  const lowest = row[at + lowestAt] ?? 0
  const anew = log <= lowest || row[at + boundAt] !== bound
  row[at + lowestAt] = Math.min(log, lowest)
  row[at + boundAt] = bound
  const tolerated = n0 > 0 ? n1 * Math.min(1, (r * k0) / n0 + d) : 0
  const add = (place: number, amount: number) => {
    row[at + place] = (anew ? 0 : (row[at + place] ?? 0)) + (log <= lowest ? 0 : amount)
  }
  add(n1At, n1)
  add(k1At, k1)
  add(n0At, n0)
  add(k0At, k0)
  add(toleratedAt, tolerated)
}

/** The bound to which the counts belong. */
export const boundOf = (row: DecidingCounts, at: number): number => row[at + boundAt] ?? 0

/** The counts after one more interval; see `addToDecidingRow`. */
export function addDecidingCounts(
  past: DecidingCounts,
  tally: IntervalCounts,
  tolerated: Margin,
  log: number,
): DecidingCounts {
  const row = past.slice()
  addToDecidingRow(row, 0, tally, tolerated, log)
  return row
}

/**
 * For instance `recently 12% of 340 requests failed, baseline 0.4% of 3,100; at most 0.6% is tolerated`.
 * Undefined within the tolerance.
 */
export function describeDecidingCounts(row: DecidingCounts, at: number, what: string): string | undefined {
  const [n1, k1, n0, k0, tolerated] = [n1At, k1At, n0At, k0At, toleratedAt].map(
    (place) => row[at + place] ?? 0,
  )
  if (!n1 || !n0 || k1 === undefined || k0 === undefined || tolerated === undefined) return undefined
  if (k1 <= tolerated) return undefined
  return (
    `recently ${formatPercent(k1 / n1)} of ${formatCount(n1)} requests ${what}, baseline ${formatPercent(k0 / n0)} of ${formatCount(n0)}; ` +
    `at most ${formatPercent(tolerated / n1)} is tolerated`
  )
}
