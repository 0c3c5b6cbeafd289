import { isOverridden } from "../conditions/blockers.ts"
import { type Refusal, refuse } from "../evolve/draft.ts"
import { commitOf } from "../model/configuration.ts"
import { type ReleaseId, shortCommit } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import type { Application, Commit, Region } from "../state/application.ts"
import { builtAtOf } from "../state/newest-release.ts"
import { hasCutOver } from "../state/pause.ts"
import { stableIn } from "../state/places.ts"
import type { Rollout } from "../state/rollout.ts"

/**
 * Refuses an older release if a later one has changed the data of these regions for good, unless an override is
 * active. `unjudged`: no canary would notice the damage, so commits marked as irreversible count as well.
 */
export function dataBarrier(
  app: Application,
  target: ReleaseId,
  regions: readonly Region[],
  at: Instant,
  unjudged?: "unjudged",
): Refusal | undefined {
  for (const region of regions) {
    const serving = stableIn(app, region)
    if (isOverridden(app, region.name, at) || (serving && commitOf(serving.release) === commitOf(target)))
      continue
    for (const rollout of Object.values(app.rollouts)) {
      const mayHaveMigrated = rollout.hadTraffic || rollout.releaseCommand !== undefined
      const change =
        rollout.region === region.name && mayHaveMigrated && lastingChange(app, target, rollout, unjudged)
      if (change)
        return refuse(
          "not-allowed",
          `${shortCommit(target)} may not work with the data in ${region.name}, because ${shortCommit(rollout.release)} ${change}: fix forward with a new commit. If you know that it is compatible, first run: immunity override ${app.app} --for 15m --reason WHY`,
        )
    }
  }
  return undefined
}

/** Whether the previous release is known or declared not to work once the rollout has changed the data. */
export const isIrreversible = (app: Application, rollout: Rollout): boolean =>
  hasCutOver(app, rollout) || isDeclaredIrreversible(app, rollout)

/** Whether the rollout brings an irreversible commit to its region, also one that a later commit has superseded. */
export function isDeclaredIrreversible(app: Application, { release, from = 0 }: Rollout): boolean {
  const previous = app.rollouts[from]?.release
  const commits = previous === undefined ? [] : commitsSince(app, previous, release)
  return (
    app.releases[release]?.irreversible === true ||
    commits.some(({ irreversible, withdrawn }) => irreversible && !withdrawn)
  )
}

/** How the rollout has changed the data since `target`, if that cannot be undone. */
export function lastingChange(
  app: Application,
  target: ReleaseId,
  rollout: Rollout,
  unjudged?: "unjudged",
): string | undefined {
  const commits = commitsSince(app, target, rollout.release)
  // The state keeps fewer commits than its rollouts may span.
  const isForgotten = !app.commits.some(({ id }) => id === commitOf(target))
  const release = app.releases[rollout.release]
  const isNewer = builtAtOf(app, rollout.release) > builtAtOf(app, target)
  if (hasCutOver(app, rollout) && (isForgotten ? isNewer : commits.length > 0))
    return "has a migration that breaks earlier releases"
  const isLater = isForgotten && isNewer
  const changes = [
    ...commits,
    ...(isLater ? [{ migrations: rollout.migrations, irreversible: release?.irreversible }] : []),
  ]
  const contract = new Set(changes.flatMap(({ migrations }) => migrations?.contract ?? []))
  if (contract.size > 0)
    return `removed data that it may need (contract migration ${[...contract].join(", ")})`
  return unjudged && changes.some(({ irreversible }) => irreversible)
    ? "made a change that is marked as irreversible"
    : undefined
}

/** The known commits that `newer` has and `older` lacks, oldest first. */
export function commitsSince(
  { commits }: Application,
  older: ReleaseId,
  newer: ReleaseId,
): readonly Commit[] {
  const after = (release: ReleaseId): number => commits.findIndex(({ id }) => id === commitOf(release)) + 1
  return commits.slice(after(older), after(newer))
}
