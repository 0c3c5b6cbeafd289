import type { AppName, RegionName } from "../../core/model/ids.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import { errorText } from "../../lib/error-text.ts"
import type { RouterCounters } from "../../ports/counters.ts"
import type { Dependencies } from "../dependencies.ts"
import { withTimeout } from "../with-timeout.ts"
import { readRouters } from "./read-routers.ts"

/** Applications per router query; the rest follow in the next one. */
const maxBatchSize = 200
/** The time that the error share covers. */
const lately: Duration = 60_000
/** Below these numbers, failures are too few to report. */
const enough = { bad: 5, share: 0.05 }

/** Live requests and failures among them, since this control plane began to count. */
export type Traffic = { readonly requests: number; readonly bad: number }

type Count = {
  readonly at: Instant
  readonly boot: string
  readonly requests: number
  readonly bad: number
  /** The first of the consecutive readings, up to this one, in which too many requests failed. */
  readonly failingSince?: Instant | undefined
}

/**
 * Reports where requests fail, also while nothing is compared: a first release has no baseline, and a running
 * version may break without a release.
 */
export class UserErrors {
  readonly #parts: Pick<Dependencies, "agents" | "pace" | "clock" | "log" | "history">
  readonly #counts = new Map<AppName, Map<RegionName, readonly Count[]>>()
  readonly #traffic = new Map<AppName, Map<RegionName, Traffic>>()
  #next = 0

  constructor(parts: Pick<Dependencies, "agents" | "pace" | "clock" | "log" | "history">) {
    this.#parts = parts
  }

  /** By region, a sentence; empty where few requests fail. */
  of(app: AppName): ReadonlyMap<RegionName, string> {
    const messages = new Map<RegionName, string>()
    for (const [region, counts] of this.#counts.get(app) ?? []) {
      const [first, before, last] = [counts[0], counts.at(-2), counts.at(-1)]
      // Errors that have stopped, for example after a rollback, are not reported.
      if (!first || !before || !last || last.bad === before.bad) continue
      const [requests, bad] = [last.requests - first.requests, last.bad - first.bad]
      if (bad < enough.bad || bad < requests * enough.share) continue
      const share = Math.round((bad / requests) * 100)
      const seconds = Math.round((last.at - first.at) / 1_000)
      messages.set(region, `${share}% of ${requests} requests failed in the last ${seconds}s`)
    }
    return messages
  }

  /** Whether a region's present errors began after this time. */
  beganAfter(app: AppName, region: RegionName, time: Instant): boolean {
    return (this.#counts.get(app)?.get(region)?.at(-1)?.failingSince ?? time) > time
  }

  /** By region; never falls, whatever a router's restart does to its own counters. */
  traffic(app: AppName): ReadonlyMap<RegionName, Traffic> {
    return this.#traffic.get(app) ?? new Map()
  }

  /** `held`: the applications that this control plane holds. */
  async watch(held: () => readonly AppName[], until: AbortSignal): Promise<void> {
    const { pace, clock, log } = this.#parts
    const { errors } = pace
    if (errors === undefined) return
    while (!until.aborted) {
      const apps = held()
      const batch = apps.slice(this.#next, this.#next + maxBatchSize)
      this.#next = this.#next + maxBatchSize >= apps.length ? 0 : this.#next + maxBatchSize
      for (const app of this.#counts.keys())
        if (!apps.includes(app)) {
          this.#counts.delete(app)
          this.#traffic.delete(app)
        }
      if (batch.length > 0)
        await this.#count(batch, until).catch((error: unknown) =>
          log.warn({ part: "request errors" }, errorText(error)),
        )
      await clock.sleep(errors, until)
    }
  }

  async #count(apps: readonly AppName[], until: AbortSignal): Promise<void> {
    const { agents, clock, pace } = this.#parts
    const readings = await readRouters([...agents.values()], (agent) =>
      withTimeout(clock, pace.call, until, (limit) => agent.counters(apps, limit)),
    )
    const read = [...readings.values()]
    this.#parts.history?.traffic.observe(read)
    const at = clock.now()
    for (const app of apps) {
      const regions = this.#counts.get(app) ?? new Map<RegionName, readonly Count[]>()
      this.#counts.set(app, regions)
      const traffic = this.#traffic.get(app) ?? new Map<RegionName, Traffic>()
      this.#traffic.set(app, traffic)
      for (const [region, count] of totals(app, read, at)) {
        traffic.set(region, grown(traffic.get(region), regions.get(region)?.at(-1), count))
        const before = (regions.get(region) ?? []).filter(
          (known) => known.boot === count.boot && known.requests <= count.requests && at - known.at <= lately,
        )
        regions.set(region, [...before, { ...count, failingSince: failingSince(before.at(-1), count) }])
      }
    }
  }
}

function failingSince(before: Count | undefined, current: Count): Instant | undefined {
  if (!before || current.requests === before.requests) return before?.failingSince
  const share = (current.bad - before.bad) / (current.requests - before.requests)
  return share < enough.share ? undefined : (before.failingSince ?? current.at)
}

function grown(known: Traffic = { requests: 0, bad: 0 }, before: Count | undefined, current: Count): Traffic {
  const goesOn =
    before?.boot === current.boot && before.requests <= current.requests && before.bad <= current.bad
  if (!goesOn) return known
  return {
    requests: known.requests + current.requests - before.requests,
    bad: known.bad + current.bad - before.bad,
  }
}

/** The sum over all routers, by region, since their counters began. */
function totals(app: AppName, read: readonly RouterCounters[], at: Instant): ReadonlyMap<RegionName, Count> {
  const boot = read.map((counters) => counters.boot).join()
  const found = new Map<RegionName, Count>()
  for (const { routes } of read)
    for (const [route, { pools, all }] of Object.entries(routes)) {
      const [owner, region = "", preview] = route.split("/")
      if (owner !== app || preview !== undefined) continue
      const before = found.get(region) ?? { at, boot, requests: 0, bad: 0 }
      const counted = all ? [all] : Object.values(pools).flatMap((pool) => Object.values(pool))
      const sum = (key: "requests" | "bad") => counted.reduce((total, one) => total + one[key], before[key])
      found.set(region, { at, boot, requests: sum("requests"), bad: sum("bad") })
    }
  return found
}
