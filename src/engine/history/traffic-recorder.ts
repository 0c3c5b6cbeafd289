import { setImmediate } from "node:timers/promises"
import {
  addHistogram,
  type DenseHistogram,
  emptyHistogram,
  quantileBuckets,
} from "../../core/judge/dense-histogram.ts"
import { middleOf } from "../../core/judge/histogram.ts"
import { largestCounts } from "../../core/model/counts.ts"
import type { Period, RequestTally, TrafficPoint } from "../../core/model/history.ts"
import type { AppName, RegionName } from "../../core/model/ids.ts"
import { bucketsPerOctave } from "../../core/model/measurement.ts"
import type { Counts } from "../../core/model/signals.ts"
import type { Instant } from "../../core/model/time.ts"
import { routeName } from "../../core/state/input.ts"
import type { Clock } from "../../ports/clock.ts"
import type { Counters } from "../../ports/counters.ts"
import { type TrafficHistory, trafficResolution } from "../../ports/traffic-history.ts"
import type { Growth, GrowthByRoute } from "../analysis/counter-growth.ts"
import { noCounters, plus } from "../analysis/deltas.ts"
import { RecentPeriods } from "./recent-periods.ts"
import { UseInbox } from "./use-inbox.ts"

type Total = {
  readonly requests: number
  readonly failed: number
  readonly latency: DenseHistogram
  readonly failedAt: Counts
}

type Unsaved = { readonly from: Instant; to: Instant; readonly regions: Map<RegionName, Total> }

const pruneEvery = 10 * 60_000
const maxEndpoints = 5
const appsPerWrite = 200

const noTraffic: Total = { requests: 0, failed: 0, latency: emptyHistogram, failedAt: {} }

/** Turns the growth of the counters that the engine already polls into history. An idle application causes no writes. */
export class TrafficRecorder {
  readonly uses = new UseInbox()
  readonly #history: TrafficHistory
  readonly #clock: Pick<Clock, "now" | "sleep">
  readonly #unsaved = new Map<AppName, Unsaved>()
  readonly #recent = new RecentPeriods()
  readonly #withEndpoints = new Set<AppName>()
  #pruneAt = 0

  constructor(history: TrafficHistory, clock: Pick<Clock, "now" | "sleep">) {
    this.#history = history
    this.#clock = clock
  }

  record(grown: GrowthByRoute): void {
    for (const [route, growths] of grown) {
      const [app = ""] = route.split("/")
      const unsaved = this.#unsaved.get(app)
      if (unsaved) unsaved.to = Math.max(unsaved.to, ...growths.map(({ to }) => to))
      const busy = growths
        .filter(({ all }) => all.requests > 0)
        .map((growth) => (this.#withEndpoints.has(app) ? growth : { ...growth, failedAt: {} }))
      if (busy.length > 0) this.#record(route, busy)
    }
  }

  /** Failing endpoints are named only for applications that allow paths to be stored. */
  allowEndpoints(app: AppName, isAllowed: boolean): void {
    if (isAllowed) this.#withEndpoints.add(app)
    else this.#withEndpoints.delete(app)
  }

  /** The periods of the last minutes in which a region had requests, oldest first. */
  recent(app: AppName, region: RegionName): readonly Period[] {
    return this.#recent.of(routeName(app, region))
  }

  /** Includes the period that is not saved yet. */
  async read(app: AppName): Promise<readonly TrafficPoint[]> {
    const saved = await this.#history.read(app)
    const period = this.#unsaved.get(app)
    return period ? [...saved, ...pointsOf(period)] : saved
  }

  readUsage(app: AppName, region: RegionName): ReturnType<TrafficHistory["readUsage"]> {
    return this.#history.readUsage(app, region)
  }

  /** Saves once per minute, and once more when stopped. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#clock.sleep(trafficResolution, signal)
      await this.save()
    }
  }

  async save(): Promise<void> {
    const apps = [...this.#unsaved.keys()]
    for (let from = 0; from < apps.length; from += appsPerWrite) {
      const points = new Map<AppName, readonly TrafficPoint[]>()
      for (const app of apps.slice(from, from + appsPerWrite)) {
        const period = this.#unsaved.get(app)
        this.#unsaved.delete(app)
        if (period) points.set(app, pointsOf(period))
      }
      if (points.size > 0) await this.#history.add(points)
      // SQLite writes synchronously, so many applications would otherwise delay decisions.
      await setImmediate()
    }
    const now = this.#clock.now()
    if (now < this.#pruneAt) return
    this.#pruneAt = now + pruneEvery
    this.#recent.prune(now)
    await this.#history.prune()
  }

  #record(route: string, growths: readonly Growth[]): void {
    const [app = "", region = ""] = route.split("/")
    const period = periodOf(growths)
    this.#recent.add(route, period)
    const unsaved = this.#unsaved.get(app) ?? { from: period.from, to: period.to, regions: new Map() }
    unsaved.regions.set(region, growths.reduce(add, unsaved.regions.get(region) ?? noTraffic))
    this.#unsaved.set(app, unsaved)
  }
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
