import type { RouteSpec } from "../../../core/state/effects.ts"
import { serviceOf } from "../../../lib/kubernetes-names.ts"
import {
  agentLabel,
  type ClusterApi,
  ClusterRefused,
  type ClusterRequest,
} from "../../../ports/cluster-api.ts"
import {
  type ClusterObject,
  covers,
  endpointSlices,
  type GatewayName,
  httpRouteOf,
  httpRoutes,
  pathOf,
} from "./objects.ts"
import { type EndpointSlice, growingServices, type HttpRoute, obstacleOf, readyPods } from "./status.ts"

/** How long a new instance may take to be ready before the pool's other instances serve alone, in ms. */
const longestDelay = 1_500
/** Gateways accept an HTTPRoute before they use it; Traefik gathers changes for two seconds. */
const settlesIn = 2_300
const pollIntervalMs = 150

/** The Services and HTTPRoutes of one agent in a namespace, and what the cluster makes of them. */
export class RoutingObjects {
  readonly #api: ClusterApi
  readonly #gateway: GatewayName
  readonly #selector: string
  readonly #found = new Map<string, unknown>()
  /** The generation of each HTTPRoute that the gateway has accepted, and when. */
  readonly #accepted = new Map<string, { readonly generation: number; readonly at: number }>()

  constructor(api: ClusterApi, gateway: GatewayName, key: string) {
    this.#api = api
    this.#gateway = gateway
    this.#selector = `${agentLabel}=${key}`
  }

  get paths(): readonly string[] {
    return [...this.#found.keys()]
  }

  isAccepted(route: string): boolean {
    return this.#accepted.has(httpRouteOf(route))
  }

  /** Reads the current objects, which may have been changed externally. */
  async refresh(signal: AbortSignal): Promise<void> {
    const known = [...this.#found]
    const lists = await Promise.all(
      ["services", httpRoutes].map(async (kind) => {
        const items = await this.list(kind, this.#selector, signal)
        return items.map((item) => [`${kind}/${item.metadata.name}`, item] as const)
      }),
    )
    // An object that was applied meanwhile is newer than the list.
    for (const [path, object] of known) if (this.#found.get(path) === object) this.#found.delete(path)
    for (const [path, item] of lists.flat()) if (!this.#found.has(path)) this.#found.set(path, item)
  }

  async apply(wanted: ClusterObject, signal: AbortSignal): Promise<void> {
    const path = pathOf(wanted)
    const { metadata, spec } = wanted
    if (covers(this.#found.get(path), { metadata, spec })) return
    this.#found.set(
      path,
      await this.#api.call({
        method: "APPLY",
        path,
        query: { fieldValidation: "Strict" },
        body: wanted,
        signal,
      }),
    )
  }

  /** Waits until the pools that are to get more traffic can serve them. */
  async ready(
    { route, pools }: RouteSpec,
    wanted: readonly ClusterObject[],
    signal: AbortSignal,
  ): Promise<void> {
    const path = httpRouteOf(route)
    const next = wanted.find((one) => pathOf(one) === path)
    const services = growingServices(this.#found.get(path) as HttpRoute | undefined, next)
    const growing = pools.filter(({ pool }) => services.has(serviceOf(route, pool)))
    const begun = performance.now()
    await Promise.all(
      growing.map(async ({ pool, instances }) => {
        const service = serviceOf(route, pool)
        await this.#until(signal, async () => {
          const slices = await this.list(endpointSlices, `kubernetes.io/service-name=${service}`, signal)
          const ready = readyPods(slices as readonly EndpointSlice[])
          const there = instances.filter(({ id }) => ready.has(id)).length
          const isEnough =
            there === instances.length || (there > 0 && performance.now() - begun > longestDelay)
          return isEnough
            ? undefined
            : `${there} of ${instances.length} pods behind the Service ${service} are ready`
        })
      }),
    )
  }

  /** Waits until the gateway uses the present weights. */
  async accept(path: string, signal: AbortSignal): Promise<void> {
    await this.#until(signal, async () => {
      const generation = (this.#found.get(path) as HttpRoute | undefined)?.metadata.generation
      const accepted = this.#accepted.get(path)
      if (accepted && accepted.generation === generation)
        return performance.now() - accepted.at < settlesIn
          ? "the gateway is still applying the new weights"
          : undefined
      const route = (await this.#api.call({ method: "GET", path, signal })) as HttpRoute
      const obstacle = obstacleOf(route, this.#gateway)
      if (obstacle === undefined)
        this.#accepted.set(path, { generation: route.metadata.generation, at: performance.now() })
      return obstacle ?? "the gateway is still applying the new weights"
    })
  }

  /** Polls until nothing is pending; on timeout, throws the last reason. */
  async #until(signal: AbortSignal, obstacleNow: () => Promise<string | undefined>): Promise<void> {
    let obstacle: string | undefined
    try {
      for (;;) {
        obstacle = await obstacleNow()
        if (obstacle === undefined) return
        signal.throwIfAborted()
        await new Promise((go) => setTimeout(go, pollIntervalMs))
      }
    } catch (error) {
      throw signal.aborted && obstacle !== undefined ? new Error(obstacle) : error
    }
  }

  async remove(path: string, signal: AbortSignal): Promise<void> {
    await this.unlessGone({ method: "DELETE", path, signal })
    this.#found.delete(path)
    this.#accepted.delete(path)
  }

  async list(path: string, labelSelector: string, signal: AbortSignal): Promise<readonly Item[]> {
    const response = await this.#api.call({ method: "GET", path, query: { labelSelector }, signal })
    return (response as { readonly items: readonly Item[] }).items
  }

  /** False if there is no such object. */
  async unlessGone(request: ClusterRequest): Promise<boolean> {
    try {
      await this.#api.call(request)
      return true
    } catch (error) {
      if (error instanceof ClusterRefused && error.status === 404) return false
      throw error
    }
  }
}

type Item = {
  readonly metadata: { readonly name: string; readonly labels?: Readonly<Record<string, string>> }
}
