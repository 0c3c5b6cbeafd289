import { thresholds } from "../model/thresholds.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Application } from "../state/application.ts"
import { crashesOf, keptRounds } from "../state/crashes.ts"
import { typesOf } from "../state/process-types.ts"
import type { Rollout } from "../state/rollout.ts"

const limits = thresholds.crashes

/** The rounds of crashes that earlier releases had, and the time for which they were observed. */
export type UsualCrashes = { readonly rounds: number; readonly observed: Duration }

/** The latest rounds of a release, which are too many for its predecessors' record. */
export type Recurrence = { readonly rounds: number; readonly since: Instant; readonly latest: Instant }

/**
 * The longest series of rounds, up to the latest one, that shows a new fault. Frequent crashes need only a clean
 * record, however short. Rarer ones, and those of an application that has crashed before, need statistical evidence.
 */
export function recurrenceOf(rounds: readonly Instant[], usual: UsualCrashes): Recurrence | undefined {
  const latest = rounds.at(-1) ?? 0
  for (const [before, since] of rounds.entries()) {
    // The first round only starts the clock.
    const [repeats, span] = [rounds.length - before - 1, latest - since]
    if (repeats + 1 < limits.rounds) return undefined
    const isFrequent =
      span <= repeats * limits.interval && isClean({ ...usual, rounds: usual.rounds + before })
    if (isFrequent || isSignificant(repeats, span, usual)) return { rounds: repeats + 1, since, latest }
  }
  return undefined
}

/**
 * The record of a process type in the day before a rollout, across the releases that it follows. Crashes of their kept
 * pools count too, but not their time, because a pool without traffic has fewer reasons to crash.
 */
export function usualCrashes(
  { rollouts, quarantine }: Application,
  rollout: Rollout,
  type: string,
): UsualCrashes {
  let end = rollout.startedAt ?? rollout.queuedAt
  const earliest = end - limits.record
  let [rounds, observed] = [0, 0]
  for (let older = rollouts[rollout.from ?? 0]; older && end > earliest; older = rollouts[older.from ?? 0]) {
    if (!typesOf(older.policy).includes(type)) break
    const own = crashesOf(older, type)?.rounds ?? []
    const start = Math.max(earliest, older.startedAt ?? end)
    // A release that was rolled back says nothing about what is usual.
    if (!quarantine[older.release]) {
      rounds += own.filter((at) => at >= earliest).length
      // A full list has lost its oldest rounds.
      observed += Math.max(0, end - Math.max(start, own.at(-keptRounds) ?? 0))
    }
    end = start
  }
  return { rounds, observed }
}

export const isClean = ({ rounds, observed }: UsualCrashes): boolean => rounds * limits.rare <= observed

/** At equal rates, each round falls into one of the two periods in proportion to their lengths. */
const isSignificant = (repeats: number, span: Duration, { rounds, observed }: UsualCrashes): boolean =>
  repeats * observed >= limits.factor * rounds * span &&
  binomialTail(repeats, repeats + rounds, span / (span + observed)) <= 1 / limits.evidence

/** The probability of at least `least` successes. */
function binomialTail(least: number, trials: number, share: number): number {
  let [tail, ways] = [0, 1]
  for (let successes = trials; successes >= least; successes--) {
    tail += ways * share ** successes * (1 - share) ** (trials - successes)
    ways *= successes / (trials - successes + 1)
  }
  return tail
}
