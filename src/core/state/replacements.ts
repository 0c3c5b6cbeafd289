import type { Duration, Instant } from "../model/time.ts"
import { sizeOf, web } from "./process-types.ts"
import type { Replacements, Rollout } from "./rollout.ts"

const firstDelay: Duration = 60_000
const longestDelay = {
  /** The replacements hang too, so more of them help little. */
  afterRound: 10 * 60_000,
  /** A dependency may be down. An application that never reconnects stays down for this long after its return. */
  afterFailure: 2 * 60_000,
} satisfies Record<string, Duration>
const resetAfter: Duration = 30 * 60_000

const none: Replacements = { count: 0, failures: 0, at: 0 }

/** A whole pool of hung instances is replaced without delay. Each further round, or failure, waits twice as long. */
export function nextReplacementAt(rollout: Rollout): Instant {
  const { count, failures, at } = rollout.replacements ?? none
  if (failures > 0) return at + delayAfter(failures, longestDelay.afterFailure)
  const rounds = count / sizeOf(rollout, web)
  return count > 0 && Number.isInteger(rounds) ? at + delayAfter(rounds, longestDelay.afterRound) : 0
}

/** The time from the start of the present attempt to that of the next one, if it fails. */
export const attemptInterval = ({ replacements = none }: Rollout): Duration =>
  delayAfter(replacements.failures + 1, longestDelay.afterFailure)

const delayAfter = (times: number, longest: Duration): Duration =>
  Math.min(longest, firstDelay * 2 ** (times - 1))

export function withReplacement(rollout: Rollout, at: Instant): Rollout {
  const { replacements = none } = rollout
  const recent = at - replacements.at > resetAfter ? none : replacements
  return { ...rollout, replacements: { ...recent, count: recent.count + 1, at } }
}

export function withFailedReplacement(rollout: Rollout): Rollout {
  const { count, failures, at } = rollout.replacements ?? none
  return { ...rollout, replacements: { count: Math.max(0, count - 1), failures: failures + 1, at } }
}
