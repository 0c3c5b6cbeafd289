import { readyCount, wantedCount } from "../../core/instances/pool-sizes.ts"
import { declaredSize, sizeOf, typesOf, web } from "../../core/instances/process-types.ts"
import { restartAt } from "../../core/instances/restarts.ts"
import { shortCommit } from "../../core/model/ids.ts"
import type { Instant } from "../../core/model/time.ts"
import type { Restarts, Rollout } from "../../core/rollout/rollout.ts"
import { latestServing } from "../../core/rollout/traffic.ts"
import type { Application, Region } from "../../core/state/application.ts"
import { activeIn, stableIn } from "../../core/state/places.ts"
import type { AppSummary, RegionView } from "../contract/views.ts"
import { formatDuration } from "./words.ts"

export function processViews(app: Application, region: Region): RegionView["processes"] {
  const active = activeIn(app, region)
  const workers = latestServing(app, region) ?? active
  if (!workers) return undefined
  return typesOf(workers.policy).map((name) => {
    const pool =
      name === web && active?.strategy !== "recreate" ? (stableIn(app, region) ?? workers) : workers
    const [size, declared] = [sizeOf(pool, name), declaredSize(pool.policy, region.name, name)]
    return { name, ready: readyCount(region, pool, name), size, ...(size === declared ? {} : { declared }) }
  })
}

/** The number of web instances that a region should have. */
export function webSize(app: Application, region: Region): number {
  const pool = stableIn(app, region) ?? activeIn(app, region)
  return pool ? sizeOf(pool, web) : region.policy.size
}

type CrashLoop = { readonly pool: Rollout; readonly type: string; readonly restarts: Restarts }

/** Without `at`, only loops that currently leave a pool short of instances. */
export function crashLoopIn(app: Application, region: Region, at?: Instant): CrashLoop | undefined {
  for (const pool of [stableIn(app, region), latestServing(app, region)].flatMap((rollout) => rollout ?? []))
    for (const [type, restarts] of Object.entries(pool.restarts ?? {})) {
      const [next, wanted = 0] = [restartAt(pool, type), wantedCount(app, region, pool, type)]
      if (next === undefined || wanted === 0) continue
      const isRecent = at !== undefined && restarts.consecutive > 2 * wanted && at < next + 30_000
      if (isRecent || readyCount(region, pool, type) < wanted) return { pool, type, restarts }
    }
  return undefined
}

/** The first crash loop in these regions, with its exit code and last log line. */
export function crashLoopOf(
  app: Application,
  regions: readonly Region[],
  at: Instant,
): Pick<AppSummary, "sentence" | "todo"> | undefined {
  const [loop] = regions.flatMap((region) => crashLoopIn(app, region, at) ?? [])
  if (!loop) return undefined
  const { pool, type, restarts } = loop
  const wait = (restartAt(pool, type) ?? at) - at
  return {
    sentence: `Process ${type} of ${shortCommit(pool.release)} has crashed ${restarts.consecutive} times in a row in ${pool.region}: ${restarts.because.replace(/\.$/, "")}.`,
    todo: `${wait > 0 ? `The next restart is in ${formatDuration(wait)}` : "It has been restarted"}. To find the cause, run: immunity logs ${restarts.instance}`,
  }
}
