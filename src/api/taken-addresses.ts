import { namesOf } from "../core/model/addresses.ts"
import type { Policy } from "../core/model/policy.ts"
import { addressesOf } from "../core/state/region-addresses.ts"
import type { Engine } from "../engine/engine.ts"

/** Finds regions with the same address or host name: the router could not serve the second one. */
export function takenAddresses(
  engine: Pick<Engine, "apps" | "state">,
  app: string,
  policy: Policy,
  dashboardDomain?: string,
): string | undefined {
  const others = engine.apps().flatMap((other) => {
    const state = other === app ? undefined : engine.state(other)
    if (!state) return []
    return state.regions.map((region) => {
      const addresses = addressesOf(state, region)
      const hosts = namesOf(addresses).filter((host) => !addresses.formerHosts?.includes(host))
      return { listen: addresses.listen, hosts, at: `${region.name} of ${other}` }
    })
  })
  for (const { name, listen, ...names } of policy.regions) {
    for (const host of namesOf(names)) {
      if (host === dashboardDomain)
        return `region ${name} uses the host ${host}, which is the dashboard's domain: change the host in immunity.yaml, then commit and push`
      const same = others.find((other) => other.hosts.includes(host))
      if (same)
        return `region ${name} uses the host ${host}, which is taken by ${same.at}: change the host in immunity.yaml, then commit and push`
    }
    const taken = listen.endsWith(":0") ? undefined : others.find((other) => other.listen === listen)
    if (taken)
      return `region ${name} listens on ${listen}, which is taken by ${taken.at}: change the listen address in immunity.yaml, then commit and push`
  }
  return undefined
}
