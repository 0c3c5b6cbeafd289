import { isLost } from "../../core/instances/servers.ts"
import type { AppName, InstanceId, ServerName } from "../../core/model/ids.ts"
import type { Duration } from "../../core/model/time.ts"
import type { RouteSpec } from "../../core/state/effects.ts"
import type { ClusterView } from "./cluster-view.ts"
import type { Sender } from "./sender.ts"

// The primary router, beside the control plane, has every route. A replica is the router of a joined server.

/** The routes that list a server in `routers`, and those to which they mirror. */
export function routesOfReplica(routes: readonly RouteSpec[], server: ServerName): readonly RouteSpec[] {
  const own = routes.filter(({ routers }) => routers?.includes(server))
  return routes.filter((one) =>
    own.some(({ route, mirror }) => one.route === route || one.route === mirror?.to),
  )
}

/** An application's routes on one server; none if its router is unreachable. */
export const routesOn = (cluster: ClusterView, app: AppName, server: ServerName): readonly RouteSpec[] =>
  cluster.servers.get(server)?.router?.apps[app]?.routes ?? []

/** The servers that an application's applied routes list in `routers`, reachable or not. */
export const listedRouters = (cluster: ClusterView, app: AppName): readonly ServerName[] => [
  ...new Set(
    [...cluster.servers.keys()]
      .flatMap((server) => routesOn(cluster, app, server))
      .flatMap(({ routers = [] }) => routers),
  ),
]

/** Whether the replicas have released these instances. An unreachable one is waited for until its server is lost. */
export async function drainReplicas(
  { state, cluster, joined, at, send }: Sender,
  instances: readonly InstanceId[],
  grace: Duration,
): Promise<boolean> {
  const listed = listedRouters(cluster, state.app)
  const isDrained = async (server: ServerName, instance: InstanceId): Promise<boolean> => {
    const { agent, seen } = at(server)
    if (!seen) return !listed.includes(server) || isLost(state, server)
    if (seen.router?.inFlight[instance] === undefined || seen.router.released.includes(instance)) return true
    const result =
      agent && (await send((fence, limit) => agent.releaseInstance(fence, instance, grace, limit)))
    if (result?.kind === "refused")
      throw new Error(`the router on ${server} cannot drain ${instance}: ${result.because}`)
    return result?.kind === "released"
  }
  const drained = await Promise.all(joined.flatMap((server) => instances.map((id) => isDrained(server, id))))
  return drained.every(Boolean)
}
