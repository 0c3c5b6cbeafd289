import type { ReportedUse } from "../src/core/responses/use.ts"
import type { PoolSpec, RouteSpec } from "../src/core/state/effects.ts"
import { poolNumber } from "../src/core/state/input.ts"
import { responds } from "./instance.ts"
import { keyed } from "./random.ts"
import type { World } from "./world.ts"

const clients = [11, 12, 13, 14]
const endpoint = "POST /orders"
/** The time between two uses, by the clients in turn. */
const interval = 5_000
/** From then on, the clients stay away until the time in their plan. */
const leaveAt = 150_000
/** The number of uses that the router lists. */
const listed = 12

/** A few clients of each production region, who use an endpoint that is too rare to affect its error rate. */
export function scheduleClients(world: World, returnAt: number): void {
  const { server, timeline } = world
  let id = 0
  const turn = (): boolean => {
    const client = clients[++id % clients.length] ?? 0
    for (const route of Object.values(server.tables).flatMap(({ routes }) => routes)) {
      const use =
        /\/prod2?$/.test(route.route) && route.usage && !route.maintenance && request(world, route, client)
      const earlier = server.traffic.uses.get(route.route) ?? []
      if (use) server.traffic.uses.set(route.route, [...earlier.slice(1 - listed), { ...use, id }])
    }
    const next = timeline.now + interval
    timeline.at(next < leaveAt ? next : Math.max(next, returnAt), turn)
    return false
  }
  timeline.in(interval, turn)
}

function request(world: World, route: RouteSpec, client: number): ReportedUse | undefined {
  const { server, timeline, situations } = world
  const isDiverted =
    route.divertedClients?.includes(String(client)) || (route.divertsHalf && client % 2 === 0)
  const pool = isDiverted
    ? route.pools.find(({ pool }) => pool === route.divertedPool)
    : assigned(route, client)
  const instance = pool?.instances
    .flatMap(({ id }) => server.instances.get(id) ?? [])
    .find((one) => responds(one, timeline.now))
  if (!pool || !instance) return undefined
  if (isDiverted)
    situations.add(pool.weight > 0 ? "client diverted during a rollout" : "client diverted to a kept pool")
  const fails = instance.nature === "broken-endpoint" || server.traffic.isUnhealthy
  return {
    ...{ endpoint, at: timeline.now, pool: poolNumber(pool.pool), client, origin: client, isBrowser: true },
    states: [fails ? "status:500" : "status:200"],
  }
}

/** A client keeps its place among the weights for the whole of a rollout. */
function assigned({ pools, salt }: RouteSpec, client: number): PoolSpec | undefined {
  let place = keyed(client, salt, 1) * 100
  for (const pool of pools) {
    if (place < pool.weight) return pool
    place -= pool.weight
  }
  return undefined
}
