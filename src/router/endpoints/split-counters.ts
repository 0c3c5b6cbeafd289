import type { PoolTable } from "../../protocol/route-table.ts"
import type { EndpointStats } from "../../protocol/router.ts"
import type { Template } from "./path-templates.ts"
import { hashOf } from "./sightings.ts"
import { StickyClients } from "./sticky-clients.ts"

export type FeatureCounts = Record<string, number>
type Weights = readonly Pick<PoolTable, "pool" | "weight">[]

const maxRedirects = 1_000

/** The counters of one route for as long as the same pools share its traffic. */
export class SplitCounters {
  readonly clients: StickyClients
  readonly #pools: readonly string[]
  /** By template, method and index of the pool. */
  readonly #endpoints = new Map<Template, Map<string, readonly FeatureCounts[]>>()
  readonly #redirects = new Map<number, { readonly pool: string; readonly from: FeatureCounts }>()
  #capacity: number
  #weights = ""

  constructor(pools: Weights, maxEndpoints: number) {
    this.#pools = pools.map(({ pool }) => pool)
    this.#capacity = maxEndpoints
    this.clients = new StickyClients()
  }

  covers(pools: Weights): boolean {
    return pools.every(({ pool }) => this.#pools.includes(pool))
  }

  setWeights(pools: Weights): void {
    const weights = pools.map(({ weight }) => weight).join()
    if (weights !== this.#weights) this.clients.startStep()
    this.#weights = weights
  }

  /** Undefined for a pool outside of the split, and for endpoints beyond the limit. */
  countsOf(template: Template, method: string, pool: string): FeatureCounts | undefined {
    const methods = this.#endpoints.get(template)
    let counts = methods?.get(method)
    if (!counts && this.#capacity > 0) {
      this.#capacity -= 1
      counts = this.#pools.map(() => ({}))
      this.#endpoints.set(template, (methods ?? new Map()).set(method, counts))
    }
    return counts?.[this.#pools.indexOf(pool)]
  }

  addRedirect(pool: string, target: string, from: FeatureCounts): void {
    if (this.#redirects.size >= maxRedirects) this.#redirects.clear()
    this.#redirects.set(hashOf(target), { pool, from })
  }

  /**
   * Counts a response for the endpoint that redirected to its URL. Another release need not know the URL, so its
   * 404 is kept apart, unless the redirecting release's own targets have all been missing too.
   */
  countRedirectTarget(pool: string, target: string, status: number): void {
    if (this.#redirects.size === 0) return
    const key = hashOf(target)
    const redirect = this.#redirects.get(key)
    if (!redirect) return
    this.#redirects.delete(key)
    const { from } = redirect
    const isOwn = redirect.pool === pool || (from["target:missing"] && !from["target:found"])
    increment(from, status !== 404 ? "target:found" : isOwn ? "target:missing" : "target:missing-elsewhere")
  }

  toJSON(): EndpointStats {
    const named = [...this.#endpoints].flatMap(([{ name }, methods]) =>
      [...methods].map(([method, counts]) => ({ name: `${method} ${name}`, counts })),
    )
    return Object.fromEntries(
      this.#pools.map((pool, i) => [
        pool,
        Object.fromEntries(named.map(({ name, counts }) => [name, { ...counts[i] }])),
      ]),
    )
  }
}

export function increment(counts: FeatureCounts, feature: string): void {
  counts[feature] = (counts[feature] ?? 0) + 1
}
