import { setImmediate } from "node:timers/promises"
import {
  addHistogram,
  type DenseHistogram,
  emptyHistogram,
  quantileBuckets,
} from "../../core/judge/dense-histogram.ts"
import { middleOf } from "../../core/judge/histogram.ts"
import { recentFor } from "../../core/judge/history/assess.ts"
import { largestCounts } from "../../core/model/counts.ts"
import type { Period, RequestTally, TrafficPoint } from "../../core/model/history.ts"
import type { AppName, RegionName, RolloutNumber } from "../../core/model/ids.ts"
import { bucketsPerOctave } from "../../core/model/measurement.ts"
import type { Counts } from "../../core/model/signals.ts"
import type { Instant } from "../../core/model/time.ts"
import { poolNumber, routeName } from "../../core/state/input.ts"
import type { Clock } from "../../ports/clock.ts"
import type { Counters, RouterCounters } from "../../ports/counters.ts"
import { type TrafficHistory, trafficResolution } from "../../ports/traffic-history.ts"
import { minus, noCounters, plus } from "../analysis/deltas.ts"

type Reading = Pick<RouterCounters["routes"][string], "pools" | "all" | "failedAt"> & { readonly at: Instant }

type Total = {
  readonly requests: number
  readonly failed: number
  readonly latency: DenseHistogram
  readonly failedAt: Counts
}

type Unsaved = { readonly from: Instant; to: Instant; readonly regions: Map<RegionName, Total> }

/** The growth of a route's counters on one router, by pool. `all` counts refused requests too, where it is known. */
type Growth = {
  readonly from: Instant
  readonly to: Instant
  readonly pools: readonly (readonly [RolloutNumber, Counters])[]
  readonly all: Counters
  readonly failedAt: Counts
}

/** Older readings are discarded, because another control plane may have recorded the time since. */
const maxReadingAge = 10 * 60_000

const maxEndpoints = 5

const noTraffic: Total = { requests: 0, failed: 0, latency: emptyHistogram, failedAt: {} }

/** Turns the router counters that the engine already polls into history. An idle application causes no writes. */
export class TrafficRecorder {
  readonly #history: TrafficHistory
  readonly #clock: Pick<Clock, "now" | "sleep">
  /** By router start and route. */
  readonly #readings = new Map<string, Reading>()
  readonly #unsaved = new Map<AppName, Unsaved>()
  /** By route. */
  readonly #recent = new Map<string, readonly Period[]>()
  readonly #withEndpoints = new Set<AppName>()
  #pruneAt = 0

  constructor(history: TrafficHistory, clock: Pick<Clock, "now" | "sleep">) {
    this.#history = history
    this.#clock = clock
  }

  observe(routers: readonly RouterCounters[]): void {
    const now = this.#clock.now()
    const grown = new Map<string, Growth[]>()
    for (const { boot, routes } of routers)
      for (const [route, { pools, all, failedAt, delayed }] of Object.entries(routes)) {
        const [app = "", , privateRoute] = route.split("/")
        if (privateRoute !== undefined) continue
        const before = this.#readings.get(`${boot} ${route}`)
        const after = { at: delayed?.until ?? now, pools, all, failedAt }
        if (after.at === before?.at) continue
        this.#readings.set(`${boot} ${route}`, after)
        if (!before || after.at < before.at || after.at - before.at > maxReadingAge) continue
        const unsaved = this.#unsaved.get(app)
        if (unsaved) unsaved.to = Math.max(unsaved.to, after.at)
        const growth = growthBetween(before, after)
        if (growth.all.requests === 0) continue
        const allowed = this.#withEndpoints.has(app) ? growth : { ...growth, failedAt: {} }
        grown.set(route, [...(grown.get(route) ?? []), allowed])
      }
    for (const [route, growths] of grown) this.#record(route, growths)
  }

  /** Failing endpoints are named only for applications that allow paths to be stored. */
  allowEndpoints(app: AppName, isAllowed: boolean): void {
    if (isAllowed) this.#withEndpoints.add(app)
    else this.#withEndpoints.delete(app)
  }

  /** The periods of the last minutes in which a region had requests, oldest first. */
  recent(app: AppName, region: RegionName): readonly Period[] {
    return this.#recent.get(routeName(app, region)) ?? []
  }

  /** Includes the period that is not saved yet. */
  async read(app: AppName): Promise<readonly TrafficPoint[]> {
    const saved = await this.#history.read(app)
    const period = this.#unsaved.get(app)
    return period ? [...saved, ...pointsOf(period)] : saved
  }

  /** Saves once per minute, and once more when stopped. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#clock.sleep(trafficResolution, signal)
      await this.save()
    }
  }

  async save(): Promise<void> {
    for (const [app, period] of [...this.#unsaved]) {
      this.#unsaved.delete(app)
      await this.#history.add(app, pointsOf(period))
      // SQLite writes synchronously, so many applications would otherwise delay decisions.
      await setImmediate()
    }
    const now = this.#clock.now()
    if (now < this.#pruneAt) return
    this.#pruneAt = now + maxReadingAge
    for (const [key, { at }] of this.#readings) if (now - at > maxReadingAge) this.#readings.delete(key)
    for (const [route, periods] of this.#recent)
      if (now - (periods.at(-1)?.to ?? 0) > recentFor) this.#recent.delete(route)
    await this.#history.prune()
  }

  #record(route: string, growths: readonly Growth[]): void {
    const [app = "", region = ""] = route.split("/")
    const period = periodOf(growths)
    const earlier = (this.#recent.get(route) ?? []).filter(({ to }) => period.to - to < recentFor)
    this.#recent.set(route, [...earlier, period])
    const unsaved = this.#unsaved.get(app) ?? { from: period.from, to: period.to, regions: new Map() }
    unsaved.regions.set(region, growths.reduce(add, unsaved.regions.get(region) ?? noTraffic))
    this.#unsaved.set(app, unsaved)
  }
}

/** Subtracts per instance, because the counters of a stopped instance disappear. */
function growthBetween(before: Reading, after: Reading): Growth {
  const pools = Object.entries(after.pools).flatMap(([pool, instances]) =>
    Object.entries(instances).flatMap(([id, counters]) => {
      const earlier = before.pools[pool]?.[id]
      return counters.requests === earlier?.requests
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
  return { from: before.at, to: after.at, pools, all, failedAt: Object.fromEntries(failedAt) }
}

function periodOf(growths: readonly Growth[]): Period {
  const pools = Map.groupBy(
    growths.flatMap((growth) => growth.pools),
    ([pool]) => pool,
  )
  return {
    from: Math.max(...growths.map(({ from }) => from)),
    to: Math.max(...growths.map(({ to }) => to)),
    all: tallyOf(growths.map(({ all }) => all)),
    pools: Object.fromEntries([...pools].map(([pool, all]) => [pool, tallyOf(all.map(([, one]) => one))])),
    failedAt: largestCounts(
      growths.map(({ failedAt }) => failedAt),
      maxEndpoints,
    ),
  }
}

function tallyOf(all: readonly Counters[]): RequestTally {
  const { requests, bad, latency } = all.reduce(plus, noCounters)
  const width = bucketsPerOctave / 4
  const coarse = new Map<number, number>()
  for (const [bucket, count] of latency) {
    const lower = width * Math.floor(bucket / width)
    coarse.set(lower, (coarse.get(lower) ?? 0) + count)
  }
  return { requests, failed: bad, latency: [...coarse] }
}

const add = (total: Total, { all, failedAt }: Growth): Total => ({
  requests: total.requests + all.requests,
  failed: total.failed + all.bad,
  latency: addHistogram(total.latency, all.latency),
  failedAt: largestCounts([total.failedAt, failedAt], maxEndpoints),
})

const pointsOf = ({ from, to, regions }: Unsaved): readonly TrafficPoint[] =>
  [...regions].map(([region, { requests, failed, latency, failedAt }]) => {
    const [p95Ms, p99Ms] = quantileBuckets(latency, [0.95, 0.99]).map((bucket) =>
      Number(middleOf(bucket).toPrecision(3)),
    )
    return {
      region,
      at: to,
      duration: to - from,
      requests,
      failed,
      p95Ms,
      p99Ms,
      ...(failed > 0 && { failedAt }),
    }
  })
