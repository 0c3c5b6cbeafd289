import { readyCount, wantedCount } from "../instances/pool-sizes.ts"
import { latestServing } from "../instances/traffic.ts"
import type { CrashRecord } from "../model/crash-record.ts"
import { formatDuration } from "../model/durations.ts"
import { shortCommit } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import type { Application, Region } from "../state/application.ts"
import { activeIn, stableIn } from "../state/places.ts"
import { sizeOf, web } from "../state/process-types.ts"
import { restartAt } from "../state/restarts.ts"
import type { Rollout } from "../state/rollout.ts"
import { clause, type Description } from "./description.ts"

/** The first crash loop in these regions, with its exit code and last log line. */
export function crashLoopOf(
  app: Application,
  regions: readonly Region[],
  at: Instant,
): Description | undefined {
  const [loop] = regions.flatMap((region) => crashLoopIn(app, region, at) ?? [])
  if (!loop) return undefined
  const { pool, type, crashes } = loop
  const wait = (restartAt(pool, type) ?? at) - at
  return {
    sentence: `Process ${type} of ${shortCommit(pool.release)} has crashed ${crashes.consecutive} times in a row in ${pool.region}: ${clause(crashes.latest.because)}.`,
    action: `${wait > 0 ? `The next restart is in ${formatDuration(wait)}` : "It has been restarted"}. To find the cause, run: immunity logs ${crashes.latest.instance}`,
    rollout: pool.number,
  }
}

/** The number of web instances that a region should have. */
export function webSize(app: Application, region: Region): number {
  const pool = stableIn(app, region) ?? activeIn(app, region)
  return pool ? sizeOf(pool, web) : region.policy.size
}

type CrashLoop = { readonly pool: Rollout; readonly type: string; readonly crashes: CrashRecord }

/** A loop that leaves a pool short of instances, or that crashed repeatedly until a moment ago. */
function crashLoopIn(app: Application, region: Region, at: Instant): CrashLoop | undefined {
  for (const pool of [stableIn(app, region), latestServing(app, region)].flatMap((rollout) => rollout ?? []))
    for (const [type, crashes] of Object.entries(pool.crashes ?? {})) {
      const [next, wanted = 0] = [restartAt(pool, type), wantedCount(app, region, pool, type)]
      if (next === undefined || wanted === 0) continue
      const isRecent = crashes.consecutive > 2 * wanted && at < next + 30_000
      if (isRecent || readyCount(region, pool, type) < wanted) return { pool, type, crashes }
    }
  return undefined
}
