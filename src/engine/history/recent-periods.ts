import { recentFor } from "../../core/judge/history/assess.ts"
import type { Period, RequestTally } from "../../core/model/history.ts"
import { mapValues } from "../../core/model/map-values.ts"
import type { Instant } from "../../core/model/time.ts"

type Tally = readonly [requests: number, failed: number, latency: RequestTally["latency"]]
type Row = readonly [
  to: Instant,
  from: Instant,
  all: Tally,
  pools: Readonly<Record<string, Tally>>,
  failedAt: Period["failedAt"],
]

/**
 * The periods of the last minutes, by route. Few routes are ever read, so a period is kept as JSON text: its dozen
 * objects would take about ten times the memory, and be traced in every garbage collection.
 */
export class RecentPeriods {
  readonly #byRoute = new Map<string, string[]>()

  add(route: string, { from, to, all, pools, failedAt }: Period): void {
    const rows = this.#byRoute.get(route) ?? []
    while (rows[0] !== undefined && to - endOf(rows[0]) >= recentFor) rows.shift()
    const row: Row = [to, from, toTally(all), mapValues(pools, toTally), failedAt]
    rows.push(JSON.stringify(row))
    this.#byRoute.set(route, rows)
  }

  /** Oldest first. */
  of(route: string): readonly Period[] {
    return (this.#byRoute.get(route) ?? []).map((text) => {
      const [to, from, all, pools, failedAt] = JSON.parse(text) as Row
      return { from, to, all: fromTally(all), pools: mapValues(pools, fromTally), failedAt }
    })
  }

  /** Forgets the routes that have had no requests lately. */
  prune(now: Instant): void {
    for (const [route, rows] of this.#byRoute)
      if (now - endOf(rows.at(-1) ?? "[0") > recentFor) this.#byRoute.delete(route)
  }
}

const endOf = (row: string): Instant => Number.parseFloat(row.slice(1))
const toTally = ({ requests, failed, latency }: RequestTally): Tally => [requests, failed, latency]
const fromTally = ([requests, failed, latency]: Tally): RequestTally => ({ requests, failed, latency })
