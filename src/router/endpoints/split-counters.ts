import { wholeRoute } from "../../core/model/visits.ts"
import type { PoolTable } from "../../protocol/route-table.ts"
import type { EndpointStats } from "../../protocol/router.ts"
import { Sampler } from "../samples/sampler.ts"
import { type FeatureCounts, increment } from "./feature-counts.ts"
import type { Template } from "./path-templates.ts"
import { statusFeature } from "./response-features.ts"
import { hashOf } from "./sightings.ts"
import { StickyClients } from "./sticky-clients.ts"
import { Visits } from "./visits.ts"

type Weights = readonly Pick<PoolTable, "pool" | "weight">[]

const maxRedirects = 1_000

/** The counters of one route for as long as the same pools share its traffic. */
export class SplitCounters {
  readonly clients: StickyClients
  /** Undefined while their signals are off. */
  visits: Visits | undefined
  sampler: Sampler | undefined
  readonly #pools: readonly string[]
  /** The counts of the whole route, by the index of the pool. */
  readonly #totals: readonly FeatureCounts[]
  /** By template, method and index of the pool. */
  readonly #endpoints = new Map<Template, Map<string, readonly FeatureCounts[]>>()
  readonly #redirects = new Map<number, { readonly pool: string; readonly from: FeatureCounts }>()
  #capacity: number
  /** By new page, the first page that redirected to it. */
  readonly #movedFrom = new Map<Template, Template>()
  #baseline = -1
  #step = ""

  constructor(pools: Weights, maxEndpoints: number) {
    this.#pools = pools.map(({ pool }) => pool)
    this.#totals = pools.map(() => ({}))
    this.#capacity = maxEndpoints
    this.clients = new StickyClients()
  }

  covers(pools: Weights): boolean {
    return pools.every(({ pool }) => this.#pools.includes(pool))
  }

  /** `inspect`: the signals for which visits are followed and responses sampled. */
  configure(pools: Weights, stable: string | null, inspect: readonly string[]): void {
    const weights = this.#pools.map((name) => pools.find(({ pool }) => pool === name)?.weight ?? 0)
    const step = JSON.stringify([weights, inspect])
    if (step === this.#step) return
    this.#step = step
    this.clients.startStep()
    // Visitors change sides when the weights change, so only visits that begin afterwards are comparable.
    this.visits = inspect.includes("visitors") ? new Visits(this.#countsOfVisitor) : undefined
    const signals = { content: inspect.includes("content"), protection: inspect.includes("protection") }
    this.#baseline = this.indexOf(stable ?? "")
    const settings = { signals, weights, baseline: this.#baseline }
    if (!signals.content && !signals.protection) this.sampler = undefined
    else if (this.sampler) this.sampler.startStep(settings)
    else this.sampler = new Sampler(this.#totals, settings)
  }

  indexOf(pool: string): number {
    return this.#pools.indexOf(pool)
  }

  /** Undefined for a pool outside of the split, and for endpoints beyond the limit. */
  countsOf(template: Template, method: string, pool: string): FeatureCounts | undefined {
    return this.countsByPool(template, method)?.[this.indexOf(pool)]
  }

  countsByPool(template: Template, method: string): readonly FeatureCounts[] | undefined {
    const methods = this.#endpoints.get(template)
    let counts = methods?.get(method)
    if (!counts && this.#capacity > 0) {
      this.#capacity -= 1
      counts = this.#pools.map(() => ({}))
      this.#endpoints.set(template, (methods ?? new Map()).set(method, counts))
    }
    return counts
  }

  readonly #countsOfVisitor = (pool: string, template?: Template, method = ""): FeatureCounts | undefined =>
    (template && this.countsOf(template, method, pool)) ?? this.#totals[this.indexOf(pool)]

  /** Whether the baseline lacks the page `to`, and no page other than `from` leads there. */
  isNewAddress(from: Template, to: Template | undefined): boolean {
    if (!to) return true
    if (this.#endpoints.get(to)?.get("GET")?.[this.#baseline]?.[statusFeature(200)]) return false
    if (!this.#movedFrom.has(to)) this.#movedFrom.set(to, from)
    return this.#movedFrom.get(to) === from
  }

  addRedirect(pool: string, target: string, from: FeatureCounts): void {
    if (this.#redirects.size >= maxRedirects) this.#redirects.clear()
    this.#redirects.set(hashOf(target), { pool, from })
  }

  /**
   * The pool that has just redirected here, if another release lacked that endpoint's targets. Evenly spread requests
   * would hardly ever follow a canary's redirect on the canary.
   */
  redirectingPool(target: string): string | undefined {
    const redirect = this.#redirects.size > 0 ? this.#redirects.get(hashOf(target)) : undefined
    return redirect?.from["target:missing-elsewhere"] ? redirect.pool : undefined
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
    if (this.visits || this.sampler) named.push({ name: wholeRoute, counts: this.#totals })
    return Object.fromEntries(
      this.#pools.map((pool, i) => [
        pool,
        Object.fromEntries(named.map(({ name, counts }) => [name, { ...counts[i] }])),
      ]),
    )
  }
}
