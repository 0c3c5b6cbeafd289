import type { ReleaseId, RolloutNumber } from "../model/ids.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Application, Region } from "../state/application.ts"
import type { Rollout } from "../state/rollout.ts"

/**
 * Updates the costs of changed instances. A pool pays for itself until it serves, then for the older pools.
 */
export function metered(before: Application, after: Application, at: Instant): Application {
  if (before.regions === after.regions) return after
  let { rollouts } = after
  for (const region of after.regions) {
    const old = before.regions.find(({ name }) => name === region.name)
    if (old === region) continue
    const current = extraIn(region)
    for (const pool of new Set([...current.keys(), ...(old ? extraIn(old).keys() : [])])) {
      const rollout = rollouts[pool]
      const extra = current.get(pool) ?? 0
      if (!rollout || (rollout.cost?.extra ?? 0) === extra) continue
      rollouts = {
        ...rollouts,
        [pool]: { ...rollout, cost: { spent: spentBy(rollout, at), extra, since: at } },
      }
    }
  }
  return rollouts === after.rollouts ? after : { ...after, rollouts }
}

/** Instances in addition to the stable pool, by the rollout that is charged; none for a first release. */
function extraIn({ stable, instances }: Region): ReadonlyMap<RolloutNumber, number> {
  const found = new Map<RolloutNumber, number>()
  if (stable === undefined) return found
  for (const { pool, state } of Object.values(instances)) {
    if (pool === stable || state === "ended") continue
    const payer = Math.max(pool, stable)
    found.set(payer, (found.get(payer) ?? 0) + 1)
  }
  return found
}

/** The instance time of one rollout until `at`. */
export function spentBy({ cost }: Pick<Rollout, "cost">, at: Instant): Duration {
  return cost === undefined ? 0 : cost.spent + cost.extra * Math.max(0, at - cost.since)
}

/** A release's total instance time over all regions, and its present number of extra instances. */
export function costOf(
  app: Application,
  release: ReleaseId,
  at: Instant,
): { readonly spent: Duration; readonly extra: number } {
  const own = Object.values(app.rollouts).filter((rollout) => rollout.release === release)
  return {
    spent: own.reduce((sum, rollout) => sum + spentBy(rollout, at), 0),
    extra: own.reduce((sum, { cost }) => sum + (cost?.extra ?? 0), 0),
  }
}
