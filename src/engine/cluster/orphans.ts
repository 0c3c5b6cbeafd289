import { awaitedJobs } from "../../core/facts.ts"
import type { InstanceId, ServerName } from "../../core/model/ids.ts"
import type { Application } from "../../core/state/application.ts"
import type { Effect, RouteSpec } from "../../core/state/effects.ts"
import { routeName } from "../../core/state/input.ts"
import { placesOf } from "../../core/state/places.ts"
import type { ClusterView } from "./cluster-view.ts"

/** How long an orphan may drain or stop, in milliseconds; no user should be at one. */
const grace = 5_000

/**
 * Effects that end instances which the journal does not know, such as a start that was carried out too late.
 * `letGo`: instances that no router sends requests to.
 */
export function orphansIn(
  app: Application,
  cluster: ClusterView,
  letGo: readonly InstanceId[],
): readonly Effect[] {
  // With a stale journal, servers keep their instances until an operator decides.
  if (app.ahead) return []
  const strays = [...cluster.servers.values()].flatMap(({ server, instances }) =>
    instances
      .filter(({ id, app: of, group }) => of === app.app && group === undefined && !isKnown(app, id))
      .map(({ id }) => ({ id, server })),
  )
  const groups = strayGroups(app, cluster)
  if (strays.length === 0 && groups.length === 0) return []
  const serving = new Set(
    [...cluster.servers.values()].flatMap(({ router }) =>
      (router?.apps[app.app]?.routes ?? []).flatMap(servingIn),
    ),
  )
  const release = (server: ServerName, instance: InstanceId): Effect => ({
    kind: "release-instance",
    server,
    instance,
    drain: grace,
  })
  return [
    ...strays
      .filter(({ id }) => !serving.has(id))
      .map(
        ({ id: instance, server }): Effect =>
          letGo.includes(instance)
            ? { kind: "stop-instance", server, instance, grace }
            : release(server, instance),
      ),
    ...groups.flatMap(({ server, group, members }): readonly Effect[] => {
      if (members.some((id) => serving.has(id))) return []
      const routed = members.filter((id) => !letGo.includes(id))
      return routed.length > 0
        ? routed.map((id) => release(server, id))
        : [{ kind: "remove-group", server, group, members, drain: grace, reason: "it is not in the journal" }]
    }),
  ]
}

/** Effects that stop builds and tests whose outcome no longer matters. */
export function cancelledJobsIn(app: Application, cluster: ClusterView): readonly Effect[] {
  const disposable = [...cluster.servers.values()].flatMap(({ server, jobs }) =>
    jobs.flatMap(({ id, app: of, isDisposable }) => (isDisposable && of === app.app ? [{ id, server }] : [])),
  )
  if (disposable.length === 0 || app.ahead) return []
  const awaited = awaitedJobs(app)
  return disposable
    .filter(({ id }) => !awaited.has(id))
    .map(({ id: job, server }) => ({ kind: "stop-task", server, job, reason: "it was cancelled" }))
}

const strayGroups = (app: Application, cluster: ClusterView) =>
  [...cluster.servers.values()].flatMap(({ server, groups = [], instances }) =>
    groups
      .filter(({ id, app: of }) => of === app.app && !app.regions.some((region) => region.groups?.[id]))
      .map(({ id: group }) => ({
        server,
        group,
        members: instances.flatMap((instance) => (instance.group === group ? [instance.id] : [])),
      })),
  )

const isKnown = (app: Application, id: InstanceId): boolean =>
  placesOf(app).some(({ instances }) => instances[id] !== undefined)

/** Instances that receive traffic from a route. */
const servingIn = ({ plain, pools }: RouteSpec): readonly InstanceId[] =>
  plain ? [] : pools.flatMap(({ weight, instances }) => (weight > 0 ? instances.map(({ id }) => id) : []))

/**
 * The desired routes, except that a route is unchanged while it has more healthy orphans than ready
 * replacements. This prevents a stale journal from causing an outage.
 */
export function sparing(
  app: Application,
  routes: readonly RouteSpec[],
  cluster: ClusterView,
  server: ServerName,
): readonly RouteSpec[] {
  const shown = cluster.servers.get(server)?.router?.apps[app.app]?.routes ?? []
  if (app.removed || !shown.some((route) => servingIn(route).some((id) => !isKnown(app, id)))) return routes
  const seen = new Map(
    [...cluster.servers.values()].flatMap(({ instances }) => instances.map((one) => [one.id, one.state])),
  )
  // An unreachable server may still run the instance, and the router may reach it.
  const someSilent = Object.keys(cluster.problems).length > 0
  const isWell = (id: InstanceId): boolean => (seen.get(id) ?? (someSilent ? "ready" : "ended")) === "ready"
  const kept = shown.filter((now) => {
    const strays = servingIn(now).filter((id) => !isKnown(app, id) && isWell(id)).length
    const wanted = routes.find(({ route }) => route === now.route)
    const own = wanted ? servingIn(wanted).filter((id) => seen.get(id) === "ready").length : 0
    return own < Math.min(strays, sizeOf(app, now.route))
  })
  if (kept.length === 0) return routes
  const names = new Set(kept.map(({ route }) => route))
  return [...routes.filter(({ route }) => !names.has(route)), ...kept]
}

/** How many instances the journal wants behind a route; 1 for a route that it does not know. */
const sizeOf = (app: Application, route: string): number =>
  app.regions.find(({ name }) => routeName(app.app, name) === route)?.policy.size ?? 1
