import type { RegionPolicy } from "./policy.ts"
import { type SignalName, signalTable } from "./signal-table.ts"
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

/** The probability that one stage of a rollout fails a good release: at most one in two hundred. */
export const defaultAlpha = 0.005

/** A rehearsal, which can repeat its requests at will, and a late rollback need stronger evidence than a canary. */
export const strictAlphaOf = (alpha: number = defaultAlpha): number => Math.min(alpha, defaultAlpha / 5)

/** The part of a stage's alpha that all metrics which name an endpoint share equally. */
const endpointMetricsShare = 0.15

export type AlphaShares = {
  readonly ofSignal: (name: SignalName) => number
  readonly ofEndpointMetric: number
  /** For all other metrics together. */
  readonly ofMetrics: number
}

/** Divides a stage's alpha in advance, so that one guarantee covers its metrics and its signals. */
export function divideAlpha(
  signals: readonly SignalName[],
  endpointMetrics: number,
  alpha: number = defaultAlpha,
): AlphaShares {
  const rest = endpointMetrics > 0 ? 1 - endpointMetricsShare : 1
  return {
    ofSignal: (name) => alpha * signalTable[name].alphaShare,
    ofEndpointMetric: (alpha * endpointMetricsShare) / endpointMetrics,
    ofMetrics: alpha * signals.reduce((left, name) => left - signalTable[name].alphaShare, rest),
  }
}

/**
 * The part of a signal's alpha for the n-th endpoint or error that it finds, from 0. The parts sum to 1, and the
 * first `usual` ones get half of it.
 */
export const alphaShareOf = (n: number, usual = 32): number => usual / ((n + usual) * (n + usual + 1))

/** The probability that any of a rollout's stages fails a good release. Each has separate evidence. */
export function alphaOfRollout(
  { compare, mirror, bake }: Pick<RegionPolicy, "compare" | "mirror" | "bake">,
  isRehearsed: boolean,
  alpha: number = defaultAlpha,
): number {
  const stages = compare ? 1 + Number(mirror !== undefined) + Number(bake > 0) : 0
  return stages * alpha + (isRehearsed ? strictAlphaOf(alpha) : 0)
}
