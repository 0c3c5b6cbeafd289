import { isOverridden } from "../conditions/blockers.ts"
import { type Refusal, refuse } from "../evolve/draft.ts"
import { describeUnsafeStart } from "../migration/summarize.ts"
import { type ReleaseId, shortCommit } from "../model/ids.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Application, Region } from "../state/application.ts"
import { webInstances } from "../state/places.ts"
import { isSingleton, web } from "../state/process-types.ts"
import type { Rollout } from "../state/rollout.ts"
import { mayLoseValues, startHazardOf } from "../state/unsafe-start.ts"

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
 * start that only fails. It may change the schema during an override, or if the region would otherwise be down and no
 * value can be lost.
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
  const isServed = webInstances(region).some(({ state, retired }) => state === "ready" && !retired)
  return type !== web || isServed || mayLoseValues(app, hazard)
}

/**
 * Refuses an operator's rollback whose start may lose values, unless an override is active. `release`: the code of
 * `older` with the values that it is to get.
 */
export function startBarrier(
  app: Application,
  region: Region,
  older: Rollout,
  release: ReleaseId,
  at: Instant,
): Refusal | undefined {
  const hazard = startHazardOf(app, older)
  const isRunning = webInstances(region).some(
    ({ pool, retired }) => !retired && app.rollouts[pool]?.release === release,
  )
  if (isRunning || !hazard || !mayLoseValues(app, hazard) || isOverridden(app, region.name, at))
    return undefined
  return refuse(
    "not-allowed",
    `${whyUnsafeToStart(app, older)}, which can delete values that users have saved. Push a fix that keeps the migration. To start it anyway, first run: immunity override ${app.app} --for 15m --reason WHY`,
  )
}
