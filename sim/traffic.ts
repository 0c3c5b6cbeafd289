import type { RouteSpec } from "../src/core/state/effects.ts"
import type { Counters, RouterCounters } from "../src/ports/counters.ts"
import type { Nature } from "./scenario.ts"

/** The histogram bucket of every response. */
const tenMilliseconds = 106

type Count = { requests: number; bad: number }

/** The nature of an instance, and whether it responds at all. */
export type Behind = (instance: string) => { readonly nature: Nature; readonly responds: boolean } | undefined

/** Requests as a continuous flow: each instance gets its share of it and fails according to its nature. */
export class Traffic {
  /** Requests per millisecond of a region's route. */
  rate = 0.3
  /** Whether a dependency of all instances is broken. */
  isUnhealthy = false
  /** By pool: the share of its requests that fail for a reason other than its release. */
  readonly errorRates = new Map<string, number>()
  /** The share of requests that fail while all pools are affected. */
  sharedErrorRate = 0.33
  /** Whether a release is harming all pools of a route. */
  isHarmed: (route: RouteSpec) => boolean = () => false
  /** The last time at which requests really failed, by route. */
  readonly failedAt = new Map<string, number>()
  /** The requests that each instance really served, regardless of its counters. */
  readonly truth = new Map<string, Count>()
  /** The latest uses of the rare endpoint, by route. */
  readonly uses = new Map<string, RouterCounters["routes"][string]["uses"]>()
  readonly #behind: Behind
  #counts = new Map<string, Count>()
  readonly #firstUsers = new Map<string, number>()
  #routes: readonly RouteSpec[] = []
  #at = 0
  #boot = 1
  #shown: RouterCounters | undefined

  constructor(behind: Behind) {
    this.#behind = behind
  }

  /** Distributes the requests by new routes from now on. */
  follow(routes: readonly RouteSpec[], now: number): void {
    this.advance(now)
    this.#routes = routes
    for (const route of routes) {
      for (const pool of route.pools) {
        const key = `${route.route}|${pool.pool}`
        if (pool.weight > 0 && !this.#firstUsers.has(key)) this.#firstUsers.set(key, now)
      }
    }
  }

  restart(now: number): void {
    this.advance(now)
    this.#counts = new Map()
    this.uses.clear()
    this.#boot++
  }

  advance(now: number): void {
    const passed = now - this.#at
    this.#at = now
    if (passed <= 0) return
    for (const route of this.#routes) if (!route.route.includes("/preview")) this.#serve(route, passed, now)
  }

  #serve(route: RouteSpec, passed: number, now: number): void {
    const sent = this.rate * passed
    const isShared = this.isUnhealthy || this.isHarmed(route)
    for (const pool of route.pools) {
      if (pool.weight <= 0) continue
      const alive = pool.instances.filter(({ id }) => this.#behind(id)?.responds)
      const takers = alive.length > 0 ? alive : pool.instances
      for (const { id } of takers) {
        const share = (sent * pool.weight) / 100 / takers.length
        const nature = this.#behind(id)?.nature
        const first = this.#firstUsers.get(`${route.route}|${pool.pool}`) ?? now
        const own = Math.max(failing(nature, pool.weight, now - first), this.errorRates.get(pool.pool) ?? 0)
        const fails = alive.length === 0 ? 1 : isShared ? Math.max(own, this.sharedErrorRate) : own
        if (fails > 0) this.failedAt.set(route.route, now)
        this.#add(this.#counts, `${route.route}|${pool.pool}|${id}`, share, share * fails)
        this.#add(this.truth, id, share, share * fails)
      }
    }
    const to = route.mirror && this.#routes.find((known) => known.route === route.mirror?.to)
    if (!route.mirror || !to) return
    const copied = sent * route.mirror.sample
    this.#add(this.#counts, `${route.route}|mirror|primary`, copied, 0)
    for (const { id } of to.pools[0]?.instances ?? []) {
      const share = copied / (to.pools[0]?.instances.length ?? 1)
      const fails = failing(this.#behind(id)?.nature, 0, 0)
      this.#add(this.#counts, `${route.route}|mirror|candidate`, share, share * fails)
      this.#add(this.truth, id, share, share * fails)
    }
  }

  #add(counts: Map<string, Count>, key: string, requests: number, bad: number): void {
    const known = counts.get(key)
    if (known) {
      known.requests += requests
      known.bad += bad
    } else counts.set(key, { requests, bad })
  }

  /** The counters that the router reports. */
  counters(now: number, lie: "none" | "frozen" | "reset" | "zero" | "nan"): RouterCounters {
    this.advance(now)
    if (lie === "reset") {
      this.#boot++
      this.uses.clear()
    }
    if (lie === "frozen" && this.#shown) return this.#shown
    const read = (key: string): Counters => {
      const count = this.#counts.get(key) ?? { requests: 0, bad: 0 }
      if (lie === "zero") return { requests: 0, bad: 0, latency: [] }
      if (lie === "nan") return { requests: Number.NaN, bad: Number.NaN, latency: [] }
      const requests = Math.floor(count.requests)
      return {
        requests,
        bad: Math.floor(count.bad),
        latency: requests > 0 ? [[tenMilliseconds, requests]] : [],
      }
    }
    const routes = Object.fromEntries(
      this.#routes.map((route) => [
        route.route,
        {
          pools: Object.fromEntries(
            route.pools.map((pool) => [
              pool.pool,
              Object.fromEntries(
                pool.instances.map(({ id }) => [id, read(`${route.route}|${pool.pool}|${id}`)]),
              ),
            ]),
          ),
          uses: this.uses.get(route.route),
          mirror: route.mirror && {
            to: route.mirror.to,
            sent: 0,
            dropped: 0,
            primary: read(`${route.route}|mirror|primary`),
            candidate: read(`${route.route}|mirror|candidate`),
          },
        },
      ]),
    )
    this.#shown = { boot: `b${this.#boot}`, at: now, routes }
    return this.#shown
  }
}

function failing(nature: Nature | undefined, weight: number, since: number): number {
  switch (nature) {
    case undefined:
      return 1
    case "errors":
      return 0.33
    case "bad-under-load":
      return weight >= 50 ? 0.33 : 0
    case "bad-later":
      return since >= 15_000 ? 0.33 : 0
    case "fails-late":
      return since >= 180_000 ? 0.33 : 0
    default:
      return 0
  }
}
