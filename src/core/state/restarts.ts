import type { Duration, Instant } from "../model/time.ts"
import { ofType, sizeOf, web } from "./process-types.ts"
import type { Restarts, Rollout } from "./rollout.ts"

/** A crash after this much time resets the backoff. */
export const stableAfter: Duration = 60_000
const longestDelay: Duration = 60_000

/** When crashed instances are replaced: immediately the first time, then after 1s, 2s, 4s and so on. */
export function restartAt(rollout: Rollout, type: string): Instant | undefined {
  const restarts = ofType(rollout.restarts, type)
  const round = Math.ceil((restarts?.consecutive ?? 0) / Math.max(1, sizeOf(rollout, type)))
  return restarts && round > 1 ? restarts.at + Math.min(longestDelay, 1_000 * 2 ** (round - 2)) : undefined
}

export function isBackingOff(rollout: Rollout, type: string, now: Instant): boolean {
  const left = (restartAt(rollout, type) ?? now) - now
  // A longer wait means that the clock was set back.
  return left > 0 && left <= longestDelay
}

/** A background process whose instances have crashed more than twice each. */
export function crashingWorker(rollout: Rollout): (Restarts & { readonly type: string }) | undefined {
  for (const { name: type } of rollout.policy.processes ?? []) {
    const [restarts, size] = [ofType(rollout.restarts, type), sizeOf(rollout, type)]
    if (restarts && size > 0 && restarts.total > 2 * size) return { ...restarts, type }
  }
  return undefined
}

const replacementDelay = { first: 60_000, longest: 10 * 60_000, resetAfter: 30 * 60_000 }

/** A whole pool of hung instances is replaced without delay. Each further round waits twice as long. */
export function nextReplacementAt(rollout: Rollout): Instant {
  const { count = 0, at = 0 } = rollout.replacements ?? {}
  const rounds = count / sizeOf(rollout, web)
  if (count === 0 || !Number.isInteger(rounds)) return 0
  return at + Math.min(replacementDelay.longest, replacementDelay.first * 2 ** (rounds - 1))
}

export function withReplacement(rollout: Rollout, at: Instant): Rollout {
  const { count = 0, at: last = at } = rollout.replacements ?? {}
  return { ...rollout, replacements: { count: at - last > replacementDelay.resetAfter ? 1 : count + 1, at } }
}

/** A replacement that fails ends its round, because the others would probably fail too. */
export function withFailedReplacement(rollout: Rollout, at: Instant): Rollout {
  const size = Math.max(1, sizeOf(rollout, web))
  return {
    ...rollout,
    replacements: { count: size * Math.ceil((rollout.replacements?.count ?? 1) / size), at },
  }
}
