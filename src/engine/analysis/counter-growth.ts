import type { RolloutNumber } from "../../core/model/ids.ts"
import type { Counts } from "../../core/model/signals.ts"
import type { Instant } from "../../core/model/time.ts"
import { poolNumber } from "../../core/state/input.ts"
import type { Counters, RouterCounters } from "../../ports/counters.ts"
import { minus, noCounters, plus } from "./deltas.ts"

type Reading = Pick<RouterCounters["routes"][string], "pools" | "all" | "failedAt"> & { readonly at: Instant }

/** The growth of a route's counters on one router, by pool. `all` counts refused requests too, where it is known. */
export type Growth = {
  readonly from: Instant
  readonly to: Instant
  readonly pools: readonly (readonly [RolloutNumber, Counters])[]
  readonly all: Counters
  /** Failures that are not in `all`, because one client causes them. */
  readonly isolated: number
  readonly failedAt: Counts
}

/** For each live route that was read, the growth on each router that had been read before. */
export type GrowthByRoute = ReadonlyMap<string, readonly Growth[]>

/** Older readings are discarded, because another control plane may have recorded the time since. */
const maxReadingAge = 10 * 60_000

/** Subtracts consecutive readings of the routers, for the status of regions and for their history. */
export class CounterGrowth {
  /** By router start and route. */
  readonly #readings = new Map<string, Reading>()
  #pruneAt = 0

  observe(routers: readonly RouterCounters[], now: Instant): GrowthByRoute {
    const grown = new Map<string, Growth[]>()
    for (const { boot, routes } of routers)
      for (const [route, { pools, all, failedAt, delayed }] of Object.entries(routes)) {
        const [, , privateRoute] = route.split("/")
        if (privateRoute !== undefined) continue
        const growths = grown.get(route) ?? []
        grown.set(route, growths)
        const before = this.#readings.get(`${boot} ${route}`)
        const after = { at: delayed?.until ?? now, pools, all, failedAt }
        if (after.at === before?.at) continue
        this.#readings.set(`${boot} ${route}`, after)
        if (before && before.at < after.at && after.at - before.at <= maxReadingAge)
          growths.push(growthBetween(before, after))
      }
    this.#prune(now)
    return grown
  }

  #prune(now: Instant): void {
    if (now < this.#pruneAt) return
    this.#pruneAt = now + maxReadingAge
    for (const [key, { at }] of this.#readings) if (now - at > maxReadingAge) this.#readings.delete(key)
  }
}

/** Subtracts per instance, because the counters of a stopped instance disappear. */
function growthBetween(before: Reading, after: Reading): Growth {
  let isolated = 0
  const pools = Object.entries(after.pools).flatMap(([pool, instances]) =>
    Object.entries(instances).flatMap(([id, counters]) => {
      const earlier = before.pools[pool]?.[id]
      isolated += Math.max(0, (counters.isolated ?? 0) - (earlier?.isolated ?? 0))
      return counters.requests === earlier?.requests && counters.bad === earlier.bad
        ? []
        : [[poolNumber(pool), minus(counters, earlier)] as const]
    }),
  )
  const sum = pools.map(([, counters]) => counters).reduce(plus, noCounters)
  const counted =
    after.all && before.all && minus({ ...after.all, latency: [] }, { ...before.all, latency: [] })
  const all = counted ? { ...counted, latency: sum.latency } : sum
  const failedAt = Object.entries(all.bad === 0 ? {} : (after.failedAt ?? {})).flatMap(
    ([endpoint, count]) => {
      // An endpoint that the router had evicted may return with an old count.
      const grown = Math.min(all.bad, count - (before.failedAt?.[endpoint] ?? 0))
      return grown > 0 ? [[endpoint, grown] as const] : []
    },
  )
  return {
    from: before.at,
    to: after.at,
    pools,
    all,
    isolated: counted ? 0 : isolated,
    failedAt: Object.fromEntries(failedAt),
  }
}
