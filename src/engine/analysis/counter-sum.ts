import { mergeHistograms } from "../../core/judge/histogram.ts"
import { largestCounts } from "../../core/model/counts.ts"
import type { ServerName } from "../../core/model/ids.ts"
import type { Instant } from "../../core/model/time.ts"
import type { Counters, MirrorCounters, RouterCounters } from "../../ports/counters.ts"
import { minus } from "./deltas.ts"

type Route = RouterCounters["routes"][string]

/** Adds the growth from `before` to `after` to a sum. */
type Grow<T> = (sum: T | undefined, before: T | undefined, after: T) => T

/**
 * Presents several routers as one. Only the growth between two consecutive readings of the same process is added,
 * so a router that joins, restarts or returns never puts its earlier requests into one interval.
 */
export class CounterSum {
  #last: ReadonlyMap<ServerName, RouterCounters> = new Map()
  #routes: RouterCounters["routes"] = {}

  add(readings: ReadonlyMap<ServerName, RouterCounters>, at: Instant): RouterCounters {
    for (const [server, after] of readings) {
      const before = this.#last.get(server)
      this.#routes = each(route)(
        this.#routes,
        before?.boot === after.boot ? before.routes : after.routes,
        after.routes,
      )
    }
    this.#last = readings
    return { boot: "sum", at, routes: this.#routes }
  }
}

/** Lifetime counts of several routers. Their `boot` changes with the set of processes. */
export const totalOf = (readings: readonly RouterCounters[]): RouterCounters =>
  readings.reduce((sum, one) => ({
    boot: `${sum.boot}+${one.boot}`,
    at: sum.at,
    routes: each(withInterventions)(sum.routes, undefined, one.routes),
  }))

const each =
  <T>(grow: Grow<T>): Grow<Readonly<Record<string, T>>> =>
  (sum, before, after) => ({
    ...sum,
    ...Object.fromEntries(
      Object.entries(after).map(([key, one]) => [key, grow(sum?.[key], before?.[key], one)]),
    ),
  })

const count: Grow<number> = (sum, before, after) => (sum ?? 0) + Math.max(0, after - (before ?? 0))

const counters: Grow<Counters> = (sum, before, after) => ({
  requests: count(sum?.requests, before?.requests, after.requests),
  bad: count(sum?.bad, before?.bad, after.bad),
  latency: mergeHistograms(sum?.latency ?? [], minus(after, before).latency),
  repeated: after.repeated
    ? {
        ...counters(sum?.repeated, before?.repeated, after.repeated),
        pinned: count(sum?.repeated?.pinned, before?.repeated?.pinned, after.repeated.pinned),
        rejected: count(sum?.repeated?.rejected, before?.repeated?.rejected, after.repeated.rejected),
      }
    : sum?.repeated,
})

const maxSamples = 20

const mirror: Grow<MirrorCounters> = (anySum, anyBefore, after) => {
  const [sum, before] = [anySum, anyBefore].map((one) => (one?.to === after.to ? one : undefined))
  // An idle router still reports the target of an earlier rollout.
  if (anySum && !sum && before?.sent === after.sent) return anySum
  const fresh = after.recent?.filter(({ at }) => at > (before?.recent?.at(-1)?.at ?? 0)) ?? []
  return {
    to: after.to,
    sent: count(sum?.sent, before?.sent, after.sent),
    dropped: count(sum?.dropped, before?.dropped, after.dropped),
    recent: [...(sum?.recent ?? []), ...fresh].sort((a, b) => a.at - b.at).slice(-maxSamples),
    primary: counters(sum?.primary, before?.primary, after.primary),
    candidate: counters(sum?.candidate, before?.candidate, after.candidate),
  }
}

const route: Grow<Route> = (sum, before, after) => ({
  pools: each(each(counters))(sum?.pools, before?.pools, after.pools),
  mirror: after.mirror ? mirror(sum?.mirror, before?.mirror, after.mirror) : sum?.mirror,
  endpoints: after.endpoints
    ? each(each(each(count)))(sum?.endpoints, before?.endpoints, after.endpoints)
    : sum?.endpoints,
  ...(after.failedAt && {
    failedAt: largestCounts([each(count)(sum?.failedAt, before?.failedAt, after.failedAt)], 40),
  }),
  // Several routers see the same site, so the longest list stands for all.
  popular: (after.popular?.length ?? 0) >= (sum?.popular?.length ?? 0) ? after.popular : sum?.popular,
  onlyClient:
    after.onlyClient === before?.onlyClient ? (after.onlyClient ?? sum?.onlyClient) : after.onlyClient,
})

/** They are not counters that grow, so only a total of simultaneous readings has them. */
const withInterventions: Grow<Route> = (sum, before, after) => {
  const interventions = [...(sum?.interventions ?? []), ...(after.interventions ?? [])]
  return { ...route(sum, before, after), ...(interventions.length > 0 && { interventions }) }
}
