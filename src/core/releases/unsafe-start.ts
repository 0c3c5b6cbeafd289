import { isOverridden } from "../conditions/blockers.ts"
import { describeUnsafeStart } from "../migration/summarize.ts"
import { shortCommit } from "../model/ids.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Application, Region } from "../state/application.ts"
import { webInstances } from "../state/places.ts"
import { isSingleton, web } from "../state/process-types.ts"
import type { Rollout } from "../state/rollout.ts"
import { startHazardOf } from "../state/unsafe-start.ts"

/** A release that cannot be started again is the only way back, so it keeps running for at least this long. */
export const wayBackFor: Duration = 3_600_000

/** Why Immunity may not restart an older release automatically; undefined if it may. Running instances may still serve. */
export function whyUnsafeToStart(app: Application, older: Rollout | undefined): string | undefined {
  const hazard = startHazardOf(app, older)
  return (
    older &&
    hazard &&
    `${shortCommit(older.release)} ${describeUnsafeStart(hazard.kind)} after the migration of ${shortCommit(hazard.after.release)}`
  )
}

/** The same for the release that a rollout with `recreate` has stopped. */
export const whyNoWayBack = (app: Application, rollout: Rollout): string | undefined =>
  isSingleton(rollout, web) ? whyUnsafeToStart(app, app.rollouts[rollout.from ?? 0]) : undefined

/**
 * Whether a pool gets no new instance of a process type, because of a later migration. A pool that serves may try a
 * start that only fails. It may change the schema only if the region would otherwise be down, or during an override.
 */
export function withholdsStart(
  app: Application,
  region: Region,
  pool: Rollout,
  type: string,
  at: Instant,
): boolean {
  const hazard = startHazardOf(app, pool)
  if (!hazard) return false
  if (region.kept.includes(pool.number)) return true
  if (hazard.kind === "fails" || isOverridden(app, region.name, at)) return false
  return type !== web || webInstances(region).some(({ state, retired }) => state === "ready" && !retired)
}
