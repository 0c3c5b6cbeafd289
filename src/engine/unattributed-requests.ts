import type { RouterCounters } from "../ports/counters.ts"

type Reading = RouterCounters | { readonly blind: string }

/** A gateway responds to a few requests itself, for example while its routes change. */
const tolerated = 4

/**
 * Detects a gateway that counts requests for a route but none for any of its pools. Such counters would
 * otherwise look like a service without traffic, which is allowed to advance.
 */
export class UnattributedRequests {
  /** Each route's lowest total so far. Earlier requests may have gone to pools that no longer exist. */
  readonly #initial = new Map<string, number>()

  /** Returns the reading, or the reason why it cannot be used for this route. */
  check(reading: Reading, route: string): Reading {
    const counters = "blind" in reading ? undefined : reading.routes[route]
    if (!counters) return reading
    const total = counters.all?.requests ?? 0
    const initial = Math.min(total, this.#initial.get(route) ?? total)
    this.#initial.set(route, initial)
    const pools = Object.values(counters.pools).flatMap((pool) => Object.values(pool))
    if (total - initial <= tolerated || pools.some(({ requests }) => requests > 0)) return reading
    return {
      blind: `the gateway counts requests for ${route} but none for its Services; check its per-Service metrics`,
    }
  }
}
