import type { BettingRules } from "./bets.ts"
import { maxLogGain } from "./bets.ts"
import type { ObservedInterval } from "./observed-interval.ts"

/**
 * Evidence that the canary is worse. A part of the wealth is bet during the warm-up, against its wider
 * margins: an extreme regression then shows early, at little cost to the later evidence.
 */
// Columns of a row: the log of all wealth, then each guess's part of it and the spare part, first for the
// warm-up, then for the time after. The parts sum to 1.
export type WarmUpEvidence = readonly number[]

/** The part of the wealth that is bet during the warm-up. */
export const warmUpStake = 0.2

export const openWarmUpEvidence = ({ shares }: BettingRules): WarmUpEvidence => [
  0,
  ...shares.map((share) => share * warmUpStake),
  ...shares.map((share) => share * (1 - warmUpStake)),
]

export const logWealthOf = (evidence: WarmUpEvidence): number => evidence[0] ?? 0

/** The part of all wealth that waits for the end of a warm-up. */
export function waitingPart(evidence: WarmUpEvidence): number {
  let sum = 0
  for (let i = (evidence.length + 1) / 2; i < evidence.length; i++) sum += evidence[i] ?? 0
  return sum
}

/** The same evidence with at most this log wealth. */
export const capWarmUpEvidence = (past: WarmUpEvidence, ceiling: number): WarmUpEvidence => [
  Math.min(ceiling, logWealthOf(past)),
  ...past.slice(1),
]

/**
 * Adds an interval to the row that starts at `at`, as `settle` does with bets. During a warm-up, the wealth
 * for the time after it waits.
 */
export function addToEvidenceRow(
  row: number[],
  at: number,
  { shares, anew }: BettingRules,
  logEs: readonly number[],
  cap: number,
  phase: ObservedInterval["phase"],
): void {
  const size = shares.length
  const warming = at + 1
  const judged = warming + size
  const max = Math.min(cap, maxLogGain)
  let warmingLaid = 0
  let judgedLaid = 0
  for (let i = 0; i < size; i++) {
    warmingLaid += anew * (row[warming + i] ?? 0)
    judgedLaid += anew * (row[judged + i] ?? 0)
  }
  const keep = 1 - anew
  let sum = 0
  for (let i = 0; i < size; i++) {
    const gain = i < logEs.length ? Math.exp(Math.min(logEs[i] ?? 0, max)) : 1
    const share = shares[i] ?? 0
    const inWarmUp = ((row[warming + i] ?? 0) * keep + share * warmingLaid) * gain
    const waiting = row[judged + i] ?? 0
    const after = phase === "warming" ? waiting : (waiting * keep + share * judgedLaid) * gain
    row[warming + i] = inWarmUp
    row[judged + i] = after
    sum += inWarmUp + after
  }
  row[at] = (row[at] ?? 0) + Math.log(sum)
  const scale = 1 / sum
  for (let i = warming; i < judged + size; i++) row[i] = (row[i] ?? 0) * scale
}

/** The evidence after one more interval; see `addToEvidenceRow`. */
export function addWarmUpEvidence(
  past: WarmUpEvidence,
  rules: BettingRules,
  logEs: readonly number[],
  cap: number,
  phase: ObservedInterval["phase"],
): WarmUpEvidence {
  const row = past.slice()
  addToEvidenceRow(row, 0, rules, logEs, cap, phase)
  return row
}
