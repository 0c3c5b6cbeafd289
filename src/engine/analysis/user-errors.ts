import {
  errorsIn,
  type RequestErrors,
  type RequestPeriod,
  recentPeriods,
  reportedFrom,
  successSince,
} from "../../core/conditions/request-errors.ts"
import type { AppName, RegionName } from "../../core/model/ids.ts"
import type { Instant } from "../../core/model/time.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Counters, RouterCounters } from "../../ports/counters.ts"
import type { Dependencies } from "../dependencies.ts"
import { withTimeout } from "../with-timeout.ts"
import { readRouters } from "./read-routers.ts"

/** Applications per router query. */
const maxBatchSize = 200
/** Every application is read once in this many rounds, however many there are. */
const maxRoundsPerPass = 6

/** Live requests and failures among them, since this control plane began to count. */
export type Traffic = { readonly requests: number; readonly bad: number }

/** The sum over all routers since their counters began. */
type Reading = Traffic & { readonly at: Instant; readonly boot: string; readonly isolated: number }

type RegionRequests = {
  readonly reading: Reading
  readonly periods: readonly RequestPeriod[]
  readonly traffic: Traffic
  /** The first of the consecutive readings, up to the latest, in which too many requests failed. */
  readonly failingSince?: Instant | undefined
}

type Parts = Pick<Dependencies, "agents" | "pace" | "clock" | "log" | "history">

/**
 * Reports where requests fail, also while nothing is compared: a first release has no baseline, and a running
 * version may break without a release.
 */
export class UserErrors {
  readonly #parts: Parts
  readonly #onFailing: ((app: AppName) => void) | undefined
  readonly #apps = new Map<AppName, Map<RegionName, RegionRequests>>()
  #next = 0

  /** `onFailing` is called after each reading that finds errors in an application. */
  constructor(parts: Parts, onFailing?: (app: AppName) => void) {
    this.#parts = parts
    this.#onFailing = onFailing
  }

  /** Empty where few requests fail. */
  of(app: AppName): ReadonlyMap<RegionName, RequestErrors> {
    const found = new Map<RegionName, RequestErrors>()
    for (const [region, { periods, reading }] of this.#apps.get(app) ?? []) {
      const errors = errorsIn(periods, reading.at)
      if (errors) found.set(region, errors)
    }
    return found
  }

  /** Describes a region's requests since this time, if they show that it works. */
  successSince(app: AppName, region: RegionName, time: Instant): string | undefined {
    const known = this.#apps.get(app)?.get(region)
    return known && successSince(known.periods, time, this.#parts.clock.now())
  }

  /** Whether a region's present errors began after this time. */
  beganAfter(app: AppName, region: RegionName, time: Instant): boolean {
    return (this.#apps.get(app)?.get(region)?.failingSince ?? time) > time
  }

  /** By region; never falls, whatever a router's restart does to its own counters. */
  traffic(app: AppName): ReadonlyMap<RegionName, Traffic> {
    return new Map([...(this.#apps.get(app) ?? [])].map(([region, { traffic }]) => [region, traffic]))
  }

  /** `held`: the applications that this control plane holds. */
  async watch(held: () => readonly AppName[], until: AbortSignal): Promise<void> {
    const { pace, clock, log } = this.#parts
    const { errors } = pace
    if (errors === undefined) return
    while (!until.aborted) {
      const apps = held()
      const names = new Set(apps)
      for (const app of this.#apps.keys()) if (!names.has(app)) this.#apps.delete(app)
      for (let left = Math.ceil(apps.length / maxBatchSize / maxRoundsPerPass); left > 0; left--)
        await this.#count(this.#nextBatch(apps), until).catch((error: unknown) =>
          log.warn({ part: "request errors" }, errorText(error)),
        )
      await clock.sleep(errors, until)
    }
  }

  #nextBatch(apps: readonly AppName[]): readonly AppName[] {
    const start = this.#next < apps.length ? this.#next : 0
    this.#next = start + maxBatchSize
    return apps.slice(start, this.#next)
  }

  async #count(apps: readonly AppName[], until: AbortSignal): Promise<void> {
    const { agents, clock, pace } = this.#parts
    const readings = await readRouters([...agents.values()], (agent) =>
      withTimeout(clock, pace.call, until, (limit) => agent.counters(apps, limit)),
    )
    const read = [...readings.values()]
    this.#parts.history?.traffic.observe(read)
    const byApp = totals(read, clock.now())
    for (const app of apps) {
      const regions = this.#apps.get(app) ?? new Map<RegionName, RegionRequests>()
      this.#apps.set(app, regions)
      for (const [region, reading] of byApp.get(app) ?? [])
        regions.set(region, withReading(regions.get(region), reading))
      if (this.of(app).size > 0) this.#onFailing?.(app)
    }
  }
}

function withReading(known: RegionRequests | undefined, reading: Reading): RegionRequests {
  if (!known) return { reading, periods: [], traffic: { requests: 0, bad: 0 } }
  const { reading: before, traffic, periods } = known
  const requests = reading.requests - before.requests
  const [failed, isolated] = [reading.bad - before.bad, reading.isolated - before.isolated]
  // The sums fall when a router restarts, or drops the counters of a stopped instance.
  const hasGrown = reading.boot === before.boot && requests > 0 && failed >= 0 && isolated >= 0
  if (!hasGrown) return { ...known, reading, periods: recentPeriods(periods, reading.at) }
  const period = { from: before.at, to: reading.at, requests, failed, isolated }
  return {
    reading,
    periods: recentPeriods([...periods, period], reading.at),
    traffic: { requests: traffic.requests + requests, bad: traffic.bad + failed + isolated },
    failingSince: failed < reportedFrom.share * requests ? undefined : (known.failingSince ?? reading.at),
  }
}

function totals(
  read: readonly RouterCounters[],
  at: Instant,
): ReadonlyMap<AppName, ReadonlyMap<RegionName, Reading>> {
  const boot = read.map((counters) => counters.boot).join()
  const found = new Map<AppName, Map<RegionName, Reading>>()
  for (const { routes } of read)
    for (const [route, { pools, all }] of Object.entries(routes)) {
      const [app = "", region = "", preview] = route.split("/")
      if (preview !== undefined) continue
      const regions = found.get(app) ?? new Map<RegionName, Reading>()
      const counted: readonly Partial<Counters>[] = all
        ? [all]
        : Object.values(pools).flatMap((pool) => Object.values(pool))
      const sum = (key: "requests" | "bad" | "isolated"): number =>
        counted.reduce((total, one) => total + (one[key] ?? 0), regions.get(region)?.[key] ?? 0)
      regions.set(region, { at, boot, requests: sum("requests"), bad: sum("bad"), isolated: sum("isolated") })
      found.set(app, regions)
    }
  return found
}
