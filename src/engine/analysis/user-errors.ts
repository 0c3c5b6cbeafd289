import { type Condition, isProblem } from "../../core/conditions/condition.ts"
import { interventionConditions } from "../../core/conditions/interventions.ts"
import {
  errorsIn,
  type RequestErrors,
  type RequestPeriod,
  recentPeriods,
  reportedFrom,
  successSince,
} from "../../core/conditions/request-errors.ts"
import { sumOf } from "../../core/model/counts.ts"
import type { AppName, RegionName } from "../../core/model/ids.ts"
import { type Intervention, isReported } from "../../core/model/interventions.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import { errorText } from "../../lib/error-text.ts"
import type { RouterCounters } from "../../ports/counters.ts"
import type { Dependencies } from "../dependencies.ts"
import { withTimeout } from "../with-timeout.ts"
import { CounterGrowth, type Growth } from "./counter-growth.ts"
import { readRouters } from "./read-routers.ts"

/** Applications per router query. */
const maxBatchSize = 200
/** Every application is read once in this many rounds, however many there are. */
const maxRoundsPerPass = 6

/** After a failed use, an application's uses are read this many times as often, for one usual interval or two. */
const quickReadings = 5

/** Live requests and failures among them, since this control plane began to count. */
export type Traffic = { readonly requests: number; readonly bad: number }

type RegionRequests = {
  readonly readAt: Instant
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
  readonly #growth = new CounterGrowth()
  /** The applications with a failed use, and when it was read. */
  readonly #failedUseAt = new Map<AppName, Instant>()
  /** Only for the applications that have any. */
  readonly #interventions = new Map<AppName, readonly Condition[]>()
  #next = 0

  /** `onFailing` is called after each reading that finds errors or a failed use in an application. */
  constructor(parts: Parts, onFailing?: (app: AppName) => void) {
    this.#parts = parts
    this.#onFailing = onFailing
  }

  /** Empty where few requests fail. */
  of(app: AppName): ReadonlyMap<RegionName, RequestErrors> {
    const found = new Map<RegionName, RequestErrors>()
    for (const [region, { periods, readAt }] of this.#apps.get(app) ?? []) {
      const errors = errorsIn(periods, readAt)
      if (errors) found.set(region, errors)
    }
    return found
  }

  /** The requests that the routers themselves have ended or refused. No decision about a release depends on them. */
  interventions(app: AppName): readonly Condition[] {
    return this.#interventions.get(app) ?? []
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
    const { errors } = this.#parts.pace
    if (errors === undefined) return
    while (!until.aborted) {
      const apps = held()
      const names = new Set(apps)
      for (const app of this.#apps.keys()) if (!names.has(app)) this.#apps.delete(app)
      for (const app of this.#interventions.keys()) if (!names.has(app)) this.#interventions.delete(app)
      for (let left = Math.ceil(apps.length / maxBatchSize / maxRoundsPerPass); left > 0; left--)
        await this.#count(this.#nextBatch(apps), until).catch(this.#warn)
      await this.#pause(errors, until)
    }
  }

  readonly #warn = (error: unknown): void =>
    this.#parts.log.warn({ part: "request errors" }, errorText(error))

  /** Waits for the next count. Meanwhile it follows failing uses, since every delay costs further requests. */
  async #pause(interval: Duration, until: AbortSignal): Promise<void> {
    const { clock } = this.#parts
    for (const [app, at] of this.#failedUseAt) if (clock.now() - at > interval) this.#failedUseAt.delete(app)
    const apps = [...this.#failedUseAt.keys()].slice(0, maxBatchSize)
    const parts = apps.length > 0 ? quickReadings : 1
    for (let part = 1; part <= parts && !until.aborted; part++) {
      await clock.sleep(interval / parts, until)
      if (part < parts && !until.aborted) await this.#read(apps, until).catch(this.#warn)
    }
  }

  /** Reads the routers, and passes their new uses on. */
  async #read(apps: readonly AppName[], until: AbortSignal): Promise<readonly RouterCounters[]> {
    const { agents, clock, pace, history } = this.#parts
    const byServer = await readRouters([...agents.values()], (agent) =>
      withTimeout(clock, pace.call, until, (limit) => agent.counters(apps, limit)),
    )
    const readings = [...byServer.values()]
    for (const route of history?.traffic.uses.read(readings, clock.now()) ?? [])
      this.#failedUseAt.set(route.split("/")[0] ?? "", clock.now())
    for (const app of apps) if (this.#failedUseAt.has(app)) this.#onFailing?.(app)
    return readings
  }

  #nextBatch(apps: readonly AppName[]): readonly AppName[] {
    const start = this.#next < apps.length ? this.#next : 0
    this.#next = start + maxBatchSize
    return apps.slice(start, this.#next)
  }

  async #count(apps: readonly AppName[], until: AbortSignal): Promise<void> {
    const readings = await this.#read(apps, until)
    const now = this.#parts.clock.now()
    const grown = this.#growth.observe(readings, now)
    this.#parts.history?.traffic.record(grown)
    for (const app of apps) if (!this.#apps.has(app)) this.#apps.set(app, new Map())
    for (const [route, growths] of grown) {
      const [app = "", region = ""] = route.split("/")
      const regions = this.#apps.get(app)
      regions?.set(region, withGrowth(regions.get(region), growths, now))
    }
    const interventions = interventionsIn(readings)
    for (const app of apps) {
      const found = interventions.get(app)
      if (found) this.#interventions.set(app, found)
      else this.#interventions.delete(app)
      if (this.of(app).size > 0 || found?.some(isProblem)) this.#onFailing?.(app)
    }
  }
}

function interventionsIn(readings: readonly RouterCounters[]): ReadonlyMap<AppName, readonly Condition[]> {
  const byRoute = new Map<string, readonly Intervention[]>()
  for (const { at, routes } of readings)
    for (const [route, { interventions }] of Object.entries(routes))
      if (interventions)
        byRoute.set(route, [
          ...(byRoute.get(route) ?? []),
          ...interventions.filter((one) => isReported(one, at)),
        ])
  const byApp = new Map<AppName, readonly Condition[]>()
  for (const [route, reports] of byRoute) {
    const [app = "", region = "", privateRoute] = route.split("/")
    if (privateRoute === undefined)
      byApp.set(app, [...(byApp.get(app) ?? []), ...interventionConditions(region, reports)])
  }
  return byApp
}

function withGrowth(
  known: RegionRequests | undefined,
  growths: readonly Growth[],
  readAt: Instant,
): RegionRequests {
  if (!known) return { readAt, periods: [], traffic: { requests: 0, bad: 0 } }
  const { traffic, periods } = known
  const requests = sumOf(growths, ({ all }) => all.requests)
  if (requests === 0) return { ...known, readAt, periods: recentPeriods(periods, readAt) }
  const [failed, isolated] = [sumOf(growths, ({ all }) => all.bad), sumOf(growths, (one) => one.isolated)]
  const period = { from: known.readAt, to: readAt, requests, failed, isolated }
  return {
    readAt,
    periods: recentPeriods([...periods, period], readAt),
    traffic: { requests: traffic.requests + requests, bad: traffic.bad + failed + isolated },
    failingSince: failed < reportedFrom.share * requests ? undefined : (known.failingSince ?? readAt),
  }
}
