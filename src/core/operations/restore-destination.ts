import type { Draft } from "../evolve/draft.ts"
import { latestServing } from "../instances/traffic.ts"
import { buildOf, type Configuration, sameValues, withRotatedSecrets } from "../model/configuration.ts"
import type { Instant } from "../model/time.ts"
import { dataBarrier } from "../releases/data-barrier.ts"
import { needsApproval } from "../releases/gate.ts"
import { retainedRollouts } from "../releases/rollback-target.ts"
import { adoptConfiguration, withCurrentConfiguration } from "../releases/selection.ts"
import type { Application, Region, Release } from "../state/application.ts"
import { headRelease } from "../state/newest-release.ts"
import { productionRegions, stableIn } from "../state/places.ts"
import type { Rollout } from "../state/rollout.ts"
import { isSound } from "../state/soundness.ts"

/** Which of the present values a rollback keeps. The others return to those of its target. */
export type KeptValues = "all" | "secrets" | "none"

export const valuesAfterRollback = (
  kept: KeptValues,
  earlier: Configuration,
  present: Configuration,
): Configuration =>
  kept === "all" ? present : kept === "secrets" ? withRotatedSecrets(earlier, present) : earlier

/** The release that a rollback restores in one region. */
type Destination = {
  readonly region: Region
  readonly release: Release
  /** The earlier rollout of its code. */
  readonly rollout: Rollout
}

/**
 * Where a rollback to `target` takes a region; undefined if it stays as it is. A rollback has no gate, so a gated
 * region only gets a commit and values that it has served.
 */
export function destinationIn(
  draft: Draft,
  region: Region,
  target: Rollout,
  selected: Release,
  kept: KeptValues,
): Destination | undefined {
  const rollout = rolloutToRestore(draft.state, region, target, kept === "all", draft.at)
  const stored = rollout && draft.state.releases[rollout.release]
  if (!stored) return undefined
  const release = withServingValues(draft, region, stored, selected, kept)
  return { region, release, rollout }
}

function rolloutToRestore(
  app: Application,
  region: Region,
  target: Rollout,
  keepConfig: boolean,
  at: Instant,
): Rollout | undefined {
  const serving = stableIn(app, region)
  if (!serving || !target.policy.regions.some(({ name }) => name === region.name)) return undefined
  const rollouts = Object.values(app.rollouts)
  const successes = rollouts.filter((one) => one.region === region.name && one.phase.name === "succeeded")
  const served =
    successes.findLast(({ release }) => release === target.release) ??
    successes.findLast(({ release }) => keepConfig && buildOf(release) === buildOf(target.release))
  if (served) return served
  const firstRollout = ({ release }: Rollout): number => rollouts.findIndex((one) => one.release === release)
  // A region that has not reached the target yet gets it through its own gate and canary instead.
  if (firstRollout(serving) <= firstRollout(target)) return undefined
  const policies = [headRelease(app), serving, target].flatMap((one) => one?.policy ?? [])
  if (!needsApproval(app, policies, region.name)) return target
  return retainedRollouts(app, [region]).find(
    (older) =>
      firstRollout(older) < firstRollout(target) &&
      !dataBarrier(app, older.release, productionRegions(app), at, "unjudged"),
  )
}

/** The release of the same artifact with the kept values, as the region serves them; created if necessary. */
function withServingValues(
  draft: Draft,
  region: Region,
  stored: Release,
  selected: Release,
  kept: KeptValues,
): Release {
  const { state } = draft
  const serving = state.releases[latestServing(state, region)?.release ?? ""]
  if (!serving) return stored
  const values = valuesAfterRollback(kept, stored.configuration, serving.configuration)
  if (kept !== "all" && sameValues(values, stored.configuration)) return stored
  const sound = Object.values(state.releases).filter((release) => isSound(state, release))
  const existing = [selected, serving, stored, ...sound].find(
    ({ id, configuration }) => buildOf(id) === buildOf(stored.id) && sameValues(configuration, values),
  )
  if (existing) return existing
  // A release can only be created with the current configuration.
  const because = `the rollback keeps the values that serve ${region.name}`
  adoptConfiguration(draft, values, because)
  const release = withCurrentConfiguration(draft, stored, because)
  adoptConfiguration(draft, state.configuration, `these changes have not reached ${region.name} yet`)
  return release
}
