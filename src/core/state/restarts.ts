import type { Duration, Instant } from "../model/time.ts"
import { crashesOf } from "./crashes.ts"
import { sizeOf } from "./process-types.ts"
import type { Rollout } from "./rollout.ts"

const longestDelay: Duration = 60_000

/** When crashed instances are replaced: immediately the first time, then after 1s, 2s, 4s and so on. */
export function restartAt(rollout: Rollout, type: string): Instant | undefined {
  const record = crashesOf(rollout, type)
  if (!record) return undefined
  const { consecutive, failedStarts, latest } = record
  const size = Math.max(1, sizeOf(rollout, type))
  // A pool that cannot start tries one instance in each round.
  const round = Math.max(Math.ceil(consecutive / size), failedStarts - size + 1)
  return round > 1 ? latest.at + Math.min(longestDelay, 1_000 * 2 ** (round - 2)) : undefined
}

export function isBackingOff(rollout: Rollout, type: string, now: Instant): boolean {
  const left = (restartAt(rollout, type) ?? now) - now
  // A longer wait means that the clock was set back.
  return left > 0 && left <= longestDelay
}

/** Whether as many instances as the pool has have failed to start, so that further ones would probably fail too. */
export const cannotStart = (rollout: Rollout, type: string): boolean =>
  (crashesOf(rollout, type)?.failedStarts ?? 0) >= Math.max(1, sizeOf(rollout, type))
