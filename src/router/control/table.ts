import type { RouteTable } from "../../protocol/route-table.ts"

/** The route with all weight on the stable pool, if that has instances. */
export function allToStable(route: RouteTable): RouteTable {
  const stable = route.pools.find((pool) => pool.pool === route.stable)
  if (!stable || stable.instances.length === 0) return route
  const { always: _, ...rest } = route
  const skew = route.skew?.filter(({ pool, until }) => pool === stable.pool || until !== undefined)
  return {
    ...rest,
    ...(skew ? { skew } : {}),
    pools: route.pools.map((pool) => ({ ...pool, weight: pool === stable ? 100 : 0 })),
  }
}

/** The Unix time in milliseconds until which open tabs can reach an instance; 0 if they cannot. */
export function reachableUntil(instance: string, routes: Iterable<RouteTable>): number {
  let latest = 0
  for (const { skew = [], pools } of routes)
    for (const { pool, until = Number.POSITIVE_INFINITY } of skew)
      if (pools.some((one) => one.pool === pool && one.instances.some(({ id }) => id === instance)))
        latest = Math.max(latest, until)
  return latest
}

/** The weight in percent of a pool that has no weight but fixed users. */
const leastWeight = 0.001

/** The weight of an instance over all these routes; above zero when any of them may send it traffic. */
export function weightOf(instance: string, routes: Iterable<RouteTable>): number {
  let weight = 0
  for (const route of routes)
    for (const pool of route.pools) {
      const least = route.always?.some((one) => one.pool === pool.pool && one.keys.length > 0)
        ? leastWeight
        : 0
      const own = Math.max(pool.weight, least)
      if (own > weight && pool.instances.some((one) => one.id === instance)) weight = own
    }
  return weight
}

/** The host names of a route that do not give way to another. */
export const ownHosts = ({ hosts = [], formerHosts }: RouteTable): readonly string[] =>
  formerHosts ? hosts.filter((host) => !formerHosts.includes(host)) : hosts

/** The name of the listener on a route's `formerListen`. */
export const formerListenerOf = (route: string): string => `${route}/former`
