import { type Addresses, afterRollback, declaredAddresses } from "../model/addresses.ts"
import { commitOf } from "../model/configuration.ts"
import type { RolloutNumber } from "../model/ids.ts"
import type { Application, Region } from "./application.ts"
import { type Rollout, regionPolicy } from "./rollout.ts"

/** The rollout whose policy configures the region's route. */
export function servingRollout(app: Application, { stable, active }: Region): Rollout | undefined {
  const shown = stable ?? active
  return shown === undefined ? undefined : app.rollouts[shown]
}

/** The addresses that serve now; before the first rollout, those that the newest commit declares. */
export function addressesOf(app: Application, region: Region): Addresses {
  const serving = servingRollout(app, region)
  if (!serving) return declaredAddresses({}, region.policy)
  const newer = app.rollouts[region.addressedBy ?? 0]
  return newer
    ? afterRollback(declaredBy(newer), declaredBy(serving), regionPolicy(serving).servers)
    : declaredBy(serving)
}

const declaredBy = (rollout: Rollout): Addresses => declaredAddresses(rollout.policy, regionPolicy(rollout))

/** The region with another stable pool. If that is of an older commit, the newer one keeps its addresses. */
export function withStable(app: Application, region: Region, stable: RolloutNumber | undefined): Region {
  const { addressedBy = region.stable, ...rest } = region
  const [newest, next] = [app.rollouts[addressedBy ?? 0], app.rollouts[stable ?? 0]]
  return { ...rest, stable, ...(newest && next && isOlder(app, next, newest) && { addressedBy }) }
}

/** By the branch's order, because a commit that was skipped can be built later. Forgotten commits are older. */
function isOlder({ commits, releases }: Application, one: Rollout, other: Rollout): boolean {
  const position = ({ release }: Rollout): number => commits.findIndex(({ id }) => id === commitOf(release))
  const builtAt = ({ release }: Rollout): number => releases[release]?.builtAt ?? 0
  return (
    commitOf(one.release) !== commitOf(other.release) &&
    (position(one) - position(other) || builtAt(one) - builtAt(other)) < 0
  )
}
