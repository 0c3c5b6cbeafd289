import type { Duration, Instant } from "../model/time.ts"
import { noCrashes } from "./crashes.ts"
import { ofType, sizeOf } from "./process-types.ts"
import type { Restarts, Rollout } from "./rollout.ts"

/** A crash after this much time resets the backoff. */
export const stableAfter: Duration = 60_000
const longestDelay: Duration = 60_000
/** With the backoff, three crashes take this long once a loop has lasted for half a minute. */
const briefIncident: Duration = 20_000

/** When crashed instances are replaced: immediately the first time, then after 1s, 2s, 4s and so on. */
export function restartAt(rollout: Rollout, type: string): Instant | undefined {
  const restarts = ofType(rollout.restarts, type)
  const { consecutive = 0, failedStarts = 0 } = restarts ?? {}
  const size = Math.max(1, sizeOf(rollout, type))
  // A pool that cannot start tries one instance in each round.
  const round = Math.max(Math.ceil(consecutive / size), failedStarts - size + 1)
  return restarts && round > 1 ? restarts.at + Math.min(longestDelay, 1_000 * 2 ** (round - 2)) : undefined
}

export function isBackingOff(rollout: Rollout, type: string, now: Instant): boolean {
  const left = (restartAt(rollout, type) ?? now) - now
  // A longer wait means that the clock was set back.
  return left > 0 && left <= longestDelay
}

/** Whether as many instances as the pool has have failed to start, so that further ones would probably fail too. */
export const cannotStart = (rollout: Rollout, type: string): boolean =>
  (ofType(rollout.restarts, type)?.failedStarts ?? 0) >= Math.max(1, sizeOf(rollout, type))

/** A background process whose instances have crashed more than twice each, and not only in one brief incident. */
export function crashingWorker(rollout: Rollout): (Restarts & { readonly type: string }) | undefined {
  for (const { name: type } of rollout.policy.processes ?? []) {
    const [restarts, size] = [ofType(rollout.restarts, type), sizeOf(rollout, type)]
    const { recent, hasWorked } = ofType(rollout.crashRecords, type) ?? noCrashes
    const [first = 0, , third] = recent
    const isLasting = third !== undefined && (!hasWorked || third - first >= briefIncident)
    if (restarts && size > 0 && restarts.total > 2 * size && isLasting) return { ...restarts, type }
  }
  return undefined
}
