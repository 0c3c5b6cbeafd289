import type { Draft } from "../evolve/draft.ts"
import { namesOf } from "../model/addresses.ts"
import type { Region } from "../state/application.ts"
import { routeName, type ServerFacts } from "../state/input.ts"
import { stableIn } from "../state/places.ts"
import { hasNewAddresses } from "../state/region-addresses.ts"
import { regionPolicy } from "../state/rollout.ts"

/**
 * Records changed addresses once a router has accepted them. A rollback keeps only those, because a name or a port
 * that is in use would make the router refuse the rollback too.
 */
export function followAddresses(draft: Draft, region: Region, servers: readonly ServerFacts[]): void {
  const stable = stableIn(draft.state, region)
  if (!stable || !hasNewAddresses(draft.state, region, stable)) return
  const declared = regionPolicy(stable)
  const isServed = ({ addresses }: ServerFacts): boolean => {
    const seen = addresses?.[routeName(draft.state.app, region.name)]
    return seen?.listen === declared.listen && namesOf(declared).every((name) => seen.hosts?.includes(name))
  }
  if (servers.some(isServed))
    draft.conclude(
      { type: "addresses-served", region: region.name, pool: stable.number },
      "a rollback keeps them",
    )
}
