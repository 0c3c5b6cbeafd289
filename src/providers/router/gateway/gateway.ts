import { mkdirSync } from "node:fs"
import type { GatewayMetrics } from "../../../core/model/policy.ts"
import type { RouteSpec } from "../../../core/state/effects.ts"
import { errorText } from "../../../lib/error-text.ts"
import { poolLabel, serviceOf } from "../../../lib/kubernetes-names.ts"
import { agentLabel, type ClusterApi } from "../../../ports/cluster-api.ts"
import { allInstances, type GatewayCounters, type RouterCounters } from "../../../ports/counters.ts"
import type {
  Applied,
  Fence,
  Released,
  RouterCapabilities,
  RouterConnection,
  RouterState,
} from "../../../ports/router.ts"
import {
  allRoutes,
  emptyTables,
  fenced,
  followed,
  type RoutingTables,
  refusalOf,
  replaced,
  staleFence,
  weightOf,
  withoutReleased,
} from "../routing-tables.ts"
import { loadRoutingState, StateWriter } from "../state-file.ts"
import { type ClusterObject, type GatewayName, nameOf, objectsFor, pathOf, routeProblem } from "./objects.ts"
import { RoutingObjects } from "./routing-objects.ts"

/**
 * How long a command waits for the cluster, in ms; below the time in which the control plane expects a
 * response.
 */
const longestWait = 4_500
/** Time in which even a slow replica of a gateway follows a change, in ms. */
const lag = 5_000
/** Interval between checks for externally changed or deleted objects, in ms. */
const pollIntervalMs = 15_000

export type GatewayParts = {
  readonly dir: string
  /** The namespace of the pods, in which the objects are made. */
  readonly api: ClusterApi
  readonly gateway: GatewayName
  /** Unique to this agent. */
  readonly key: string
  /** Without a preset, the counters come from the gateway itself. */
  readonly counters: (signal: AbortSignal, preset?: GatewayMetrics) => Promise<GatewayCounters>
}

/**
 * Routes traffic through a Gateway, with one Service per pool and a weighted HTTPRoute. Keeps serving without
 * the agent.
 */
export class Gateway implements RouterConnection {
  readonly can: RouterCapabilities = {
    evenShares: true,
    keepsCounters: true,
    mirrors: "after",
    selections: ["sha256"],
    holdsRequests: false,
  }
  readonly #parts: GatewayParts
  readonly #objects: RoutingObjects
  readonly #writer: StateWriter
  /** The Service of each pod that has one. */
  readonly #members = new Map<string, string>()
  /** Since when instances without traffic are to be released. */
  readonly #leaving = new Map<string, number>()
  readonly #turns = new Map<string, Promise<unknown>>()
  #tables: RoutingTables = emptyTables
  #lost: string | undefined
  #problem: string | undefined
  #pollTimer: NodeJS.Timeout | undefined

  private constructor(parts: GatewayParts) {
    this.#parts = parts
    this.#objects = new RoutingObjects(parts.api, parts.gateway, parts.key)
    this.#writer = new StateWriter(parts.dir)
    const { routing, degraded } = loadRoutingState(parts.dir, emptyTables)
    this.#tables = routing
    this.#lost = degraded
  }

  /** Takes over the objects of an earlier agent. Throws when the cluster does not respond. */
  static async open(this: void, parts: GatewayParts): Promise<Gateway> {
    mkdirSync(parts.dir, { recursive: true, mode: 0o700 })
    const router = new Gateway(parts)
    const signal = AbortSignal.timeout(10_000)
    for (const { metadata } of await router.#objects.list(
      "pods",
      `${agentLabel}=${parts.key},${poolLabel}`,
      signal,
    )) {
      const service = metadata.labels?.[poolLabel]
      if (service !== undefined) router.#members.set(metadata.name, service)
    }
    await router.#poll(signal)
    router.#pollTimer = setInterval(
      () => void router.#poll(AbortSignal.timeout(pollIntervalMs)),
      pollIntervalMs,
    )
    router.#pollTimer.unref()
    return router
  }

  async fence(app: string, epoch: number): Promise<Applied> {
    const next = fenced(this.#tables, app, epoch)
    if ("kind" in next) return next
    if (next !== this.#tables) await this.#keep(next)
    return { kind: "applied" }
  }

  async setRoutes(fence: Fence, routes: readonly RouteSpec[], signal: AbortSignal): Promise<Applied> {
    return this.#inTurn(fence.app, async () => {
      const refusal = refusalOf(this.#tables, fence, routes, routeProblem)
      if (refusal) return refusal
      const saved = this.#keep(replaced(this.#tables, fence, routes))
      await this.#follow(fence.app, signal)
      await saved
      this.#lost = undefined
      return { kind: "applied" }
    })
  }

  async release(fence: Fence, id: string, drain: number, signal: AbortSignal): Promise<Released> {
    return this.#inTurn(fence.app, async () => {
      const late = staleFence(this.#tables, fence)
      if (late) throw new Error(`the router refused: ${late.because}`)
      if (this.#tables.released.includes(id)) return { kind: "released" }
      const weight = weightOf(this.#tables, id)
      if (weight > 0 || !(await this.#isEmpty(id, drain, signal)))
        return { kind: "busy", weight, inFlight: 0 }
      await this.#keep(withoutReleased(this.#tables, id))
      this.#leaving.delete(id)
      await this.#removeUnused(signal)
      return { kind: "released" }
    })
  }

  async state(): Promise<RouterState> {
    const known = allRoutes(this.#tables).flatMap(({ route, hosts }) =>
      hosts?.[0] !== undefined && this.#objects.isAccepted(route) ? [[route, hosts[0]]] : [],
    )
    const problems = [this.#lost, this.#writer.problem, this.#problem].filter((one) => one !== undefined)
    return {
      pid: undefined,
      apps: followed(this.#tables),
      listeners: Object.fromEntries(known),
      inFlight: {},
      released: this.#tables.released,
      degraded: problems.length > 0 ? problems.join("; ") : undefined,
    }
  }

  async counters(signal: AbortSignal, apps?: readonly string[]): Promise<RouterCounters> {
    const routes = allRoutes(this.#tables).filter(
      ({ route }) => apps?.includes(route.split("/")[0] ?? "") ?? true,
    )
    const bySource = [...Map.groupBy(routes, ({ platform }) => JSON.stringify(platform?.gateway)).values()]
    const readings = await Promise.all(
      bySource.map(async (own) => {
        const counted = await this.#parts.counters(
          signal,
          own[0]?.platform?.gateway as GatewayMetrics | undefined,
        )
        return { ...counted, routes: own.map((route) => [route.route, countersOf(route, counted)] as const) }
      }),
    )
    return {
      boot: readings.map(({ boot }) => boot).join(),
      at: Math.max(readings.length > 0 ? 0 : Date.now(), ...readings.map(({ at }) => at)),
      routes: Object.fromEntries(readings.flatMap((reading) => reading.routes)),
    }
  }

  async remove(signal: AbortSignal): Promise<void> {
    await this.close()
    await Promise.all(this.#objects.paths.map((path) => this.#objects.remove(path, signal)))
  }

  async close(): Promise<void> {
    clearInterval(this.#pollTimer)
    await Promise.allSettled(this.#turns.values())
  }

  /**
   * Takes an instance without weight out of its Service. A gateway does not tell what is in flight, so each
   * gets the whole time to finish.
   */
  async #isEmpty(id: string, drain: number, signal: AbortSignal): Promise<boolean> {
    if (!this.#members.has(id) && !this.#leaving.has(id)) return true
    const now = performance.now()
    const since = this.#leaving.get(id) ?? now
    this.#leaving.set(id, since)
    // A replica that follows late still sends traffic by the old weights.
    if (now - since < lag) return false
    return !(await this.#join(id, undefined, signal)) || now - since >= lag + drain
  }

  /** Brings the cluster to the application's table. A pool is ready before it gets traffic. */
  async #follow(app: string, signal: AbortSignal): Promise<void> {
    const until = AbortSignal.any([signal, AbortSignal.timeout(longestWait)])
    const { gateway, key } = this.#parts
    const routes = this.#tables.apps[app]?.routes ?? []
    const [services, paths] = [[] as ClusterObject[], [] as ClusterObject[]]
    for (const one of objectsFor(routes, gateway, key)) (one.kind === "Service" ? services : paths).push(one)
    await Promise.all(services.map((one) => this.#objects.apply(one, until)))
    const members = routes.flatMap(({ route, pools }) =>
      pools.flatMap(({ pool, instances }) =>
        instances.flatMap(({ id }) => (this.#leaving.has(id) ? [] : [[id, serviceOf(route, pool)] as const])),
      ),
    )
    await Promise.all(members.map(([id, service]) => this.#join(id, service, until)))
    await Promise.all(routes.map((route) => this.#objects.ready(route, paths, until)))
    await Promise.all(paths.map((one) => this.#objects.apply(one, until)))
    await Promise.all(paths.map((one) => this.#objects.accept(pathOf(one), until)))
    await this.#removeUnused(signal)
  }

  /** Puts a pod behind a Service, or behind none. False when there is no such pod. */
  async #join(id: string, service: string | undefined, signal: AbortSignal): Promise<boolean> {
    if (this.#members.get(id) === service) return true
    const body = { metadata: { labels: { [poolLabel]: service ?? null } } }
    const isThere = await this.#objects.unlessGone({ method: "PATCH", path: `pods/${id}`, body, signal })
    if (isThere && service !== undefined) this.#members.set(id, service)
    else this.#members.delete(id)
    return isThere
  }

  /** Deletes HTTPRoutes that no table has, and Services that have no pod either. */
  async #removeUnused(signal: AbortSignal): Promise<void> {
    const { gateway, key } = this.#parts
    const wanted = new Set(objectsFor(allRoutes(this.#tables), gateway, key).map(pathOf))
    const inUse = new Set([...this.#members.values()].map((service) => `services/${service}`))
    const unused = this.#objects.paths.filter((path) => !wanted.has(path) && !inUse.has(path))
    await Promise.all(unused.map((path) => this.#objects.remove(path, signal)))
  }

  /** Restores objects that were changed or deleted externally. */
  async #poll(signal: AbortSignal): Promise<void> {
    try {
      await this.#objects.refresh(signal)
      const apps = Object.keys(this.#tables.apps)
      await Promise.all(apps.map((app) => this.#inTurn(app, () => this.#follow(app, signal))))
      this.#problem = undefined
    } catch (error) {
      this.#problem = errorText(error)
    }
  }

  #keep(tables: RoutingTables): Promise<void> {
    this.#tables = tables
    for (const id of this.#leaving.keys()) if (weightOf(tables, id) > 0) this.#leaving.delete(id)
    return this.#writer.save(tables)
  }

  #inTurn<T>(app: string, request: () => Promise<T>): Promise<T> {
    const mine = (this.#turns.get(app) ?? Promise.resolve()).then(request, request)
    this.#turns.set(
      app,
      mine.catch(() => undefined),
    )
    return mine
  }
}

function countersOf(
  { route, pools, stable }: RouteSpec,
  { services, httpRoutes, delayed }: GatewayCounters,
): RouterCounters["routes"][string] {
  const found = pools.map(({ pool }) => [pool, services.get(serviceOf(route, pool))] as const)
  // Missing series must not look like a release without traffic, which would be promoted.
  const problem =
    stable === undefined || found.some(([, counters]) => counters)
      ? undefined
      : `Prometheus has no series for ${nameOf(route)}; check gateway.preset, and that the region receives traffic`
  return {
    pools: Object.fromEntries(
      found.map(([pool, counters]) => [
        pool,
        { [allInstances]: counters ?? { requests: 0, bad: 0, latency: [] } },
      ]),
    ),
    mirror: undefined,
    all: httpRoutes.get(nameOf(route)),
    ...(delayed && { delayed: { until: delayed.until, problem: delayed.problem ?? problem } }),
  }
}
