import type { Duration, Instant } from "./time.ts"

/** False alarms that all comparisons of a server together may expect in thirty days. */
export const defaultFalseAlarms = 5

const period: Duration = 30 * 24 * 3_600_000

/** A comparison may spend this part of what is left, so the budget never runs out. */
const partOfRest = 1 / 10

/** Expected false alarms, of which each counts less the longer ago it was: after thirty days, a third. */
export type Spent = { readonly expected: number; readonly at: Instant }

export const spentAt = (spent: Spent | undefined, now: Instant): number =>
  spent === undefined ? 0 : spent.expected * Math.exp(-Math.max(0, now - spent.at) / period)

export const spend = (spent: Spent | undefined, expected: number, at: Instant): Spent => ({
  expected: spentAt(spent, at) + expected,
  at,
})

/** The probability of a false alarm for a new comparison; undefined: the usual one fits into the budget. */
export function allowance(usual: number, budget: number, spent: number): number | undefined {
  const max = Math.max(0, budget - spent) * partOfRest
  // With an allowance of zero, a comparison could never flag a regression.
  return max >= usual ? undefined : Math.max(max, usual / 1000)
}
