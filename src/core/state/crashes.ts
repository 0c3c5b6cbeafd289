import type { CrashRecord } from "../model/crash-record.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Instance } from "./application.ts"
import type { Exit } from "./events.ts"
import { ofType, web } from "./process-types.ts"
import type { Rollout } from "./rollout.ts"

/** Enough for a significant comparison with any record. */
export const keptRounds = 48

/** An instance that is healthy this long after its start has run stably. */
export const stableAfter: Duration = 60_000

export const crashesOf = (pool: Rollout | undefined, type: string = web): CrashRecord | undefined =>
  ofType(pool?.crashes, type)

export const crashCount = (pool: Rollout | undefined, type: string = web): number =>
  crashesOf(pool, type)?.count ?? 0

/** The run of an instance that has just ended. */
export function lastRunOf({ state, requestedAt, restartedAt }: Instance): {
  readonly startedAt: Instant
  readonly wasHealthy: boolean
} {
  // A member that its platform restarts in place is unready, not starting, until it is healthy again.
  const wasHealthy = restartedAt === undefined ? state !== "starting" : state === "ready"
  return { startedAt: restartedAt ?? requestedAt, wasHealthy }
}

/** Whether a process ended without an error, or was asked to. Shells and container engines report SIGTERM as 143. */
export const isOrderly = ({ code, signal }: Exit): boolean =>
  code === 0 || code === 143 || signal === "SIGTERM"
