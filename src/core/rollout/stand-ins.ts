// A good release may fail outside production because it has only stand-ins for credentials. Production then checks it.

import type { Draft } from "../evolve/draft.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Application, Region } from "../state/application.ts"
import { crashCount, crashesOf } from "../state/crashes.ts"
import { withheldCredentials } from "../state/delivered-values.ts"
import { wantedPools } from "../state/places.ts"
import { sizeOf, typesOf, web } from "../state/process-types.ts"
import { isOpen, type Rollout, underway } from "../state/rollout.ts"
import { rollBack } from "./rollback.ts"

/** No other rule blames a release for fewer crashes. */
const crashes = thresholds.crashes.failedStarts

/** Stops the processes that keep crashing with stand-ins, before another rule blames their release. */
export function stopUncheckable(draft: Draft, region: Region): void {
  for (const number of wantedPools(region)) {
    const pool = draft.rollout(number)
    if (!pool?.crashes || !hasStandIns(draft.state, pool)) continue
    const type = typesOf(pool.policy).find(
      (one) => keepsCrashing(pool, one) && mayExcuse(draft.state, pool, one),
    )
    if (type !== undefined)
      leaveUnchecked(
        draft,
        pool,
        type,
        `it crashed ${crashes} times: ${crashesOf(pool, type)?.latest.because}`,
      )
  }
}

/** Rolls back a release that failed at this stage, unless stand-ins may be the cause. */
export function failStage(
  draft: Draft,
  rollout: Rollout,
  stage: "release-command" | "start" | "test",
  because: string,
): void {
  const { state } = draft
  const previous = withSameStandIns(state, rollout)
  const isExcused = {
    "release-command":
      !previous || (previous.unchecked?.[web] !== undefined && !previous.releaseCommand?.passed),
    start: mayExcuse(state, rollout, web),
    test: !hasRun(previous) || (crashCount(rollout) > 0 && mayExcuse(state, rollout, web)),
  }[stage]
  if (isExcused && hasStandIns(state, rollout)) leaveUnchecked(draft, rollout, web, because)
  else rollBack(draft, rollout, { because, automatic: true, judged: rollout.hadTraffic })
}

const hasStandIns = (app: Application, { purpose, release, region }: Rollout): boolean =>
  purpose !== "bisect" && withheldCredentials(app.releases[release], region).length > 0

/** A process that has worked after its rollout does not depend on the credentials to start. */
function keepsCrashing(pool: Rollout, type: string): boolean {
  const { count = 0, consecutive = 0, hasWorked = false } = crashesOf(pool, type) ?? {}
  if (sizeOf(pool, type) === 0) return false
  return isOpen(pool)
    ? count >= crashes && underway(pool.phase) !== undefined
    : consecutive >= crashes && !hasWorked
}

/** With `recreate`, production would be down while it finds out, so the previous release's start counts as evidence. */
const mayExcuse = (app: Application, pool: Rollout, type: string): boolean =>
  type !== web ||
  !isOpen(pool) ||
  !pool.policy.regions.some(({ production, strategy }) => production && strategy === "recreate") ||
  !hasRun(withSameStandIns(app, pool))

const hasRun = (pool: Rollout | undefined): boolean =>
  pool !== undefined && pool.unchecked?.[web] === undefined

/** The previous rollout of the region, if it lacked all the credentials that this one lacks. */
function withSameStandIns(app: Application, { from = 0, release, region }: Rollout): Rollout | undefined {
  const previous = app.rollouts[from]
  const before = withheldCredentials(app.releases[previous?.release ?? ""], region)
  return withheldCredentials(app.releases[release], region).every((key) => before.includes(key))
    ? previous
    : undefined
}

function leaveUnchecked(draft: Draft, pool: Rollout, process: string, because: string): void {
  const { number: rollout, release, region } = pool
  const keys = withheldCredentials(draft.state.releases[release], region).join(", ")
  const cause = `${region} has only stand-ins for ${keys}`
  draft.conclude({ type: "process-unchecked", rollout, process, because }, `${because}; ${cause}`)
  if (process === web && isOpen(pool))
    draft.conclude(
      { type: "rollout-succeeded", rollout },
      `it was not checked, and does not run here, because ${cause}`,
    )
}
