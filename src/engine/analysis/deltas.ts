import { mergeHistograms } from "../../core/judge/histogram.ts"
import { shareOf } from "../../core/judge/instance-share.ts"
import type { ConfiguredWeight, Copies, InstanceShare, Observation } from "../../core/model/measurement.ts"
import type { Cohort } from "../../core/state/effects.ts"
import { allInstances, type Counters, type RouterCounters } from "../../ports/counters.ts"

/** The difference between two readings of one cohort. */
export type Delta = Counters & {
  /** The same by instance, where the router counts them separately. */
  readonly of?: readonly { readonly id: string; readonly delta: Delta }[]
}

/** Subtracts two readings. Undefined after a reset of the counters: the interval is lost, not zero. */
export function deltaOf(
  cohort: Cohort,
  side: "canary" | "control",
  before: RouterCounters,
  after: RouterCounters,
  counted: "all" | "independent" = "all",
): Delta | undefined {
  if (before.boot !== after.boot) return undefined
  if (cohort.mirrored) {
    const [a, b] = [before.routes[cohort.route]?.mirror, after.routes[cohort.route]?.mirror]
    if (!b) return undefined
    const pick = side === "canary" ? "candidate" : "primary"
    return minus(b[pick], a?.to === b.to ? a[pick] : undefined)
  }
  const pool = after.routes[cohort.route]?.pools[cohort.pool] ?? {}
  const earlier = before.routes[cohort.route]?.pools[cohort.pool] ?? {}
  const { [allInstances]: whole, ...apart } = pool
  if (whole) return minus(whole, earlier[allInstances])
  const part = (counters: Counters, known: Counters | undefined): Delta => {
    const delta = minus(counters, known)
    return counted === "independent" && counters.repeated
      ? minus(delta, minus(counters.repeated, known?.repeated))
      : delta
  }
  const of = Object.entries(apart).map(([id, counters]) => ({ id, delta: part(counters, earlier[id]) }))
  const all = of.map(({ delta }) => delta).reduce(plus, noCounters)
  return { ...all, of }
}

/** The counters of a cohort's instances, by id. */
export const instanceCounters = (
  { route, pool }: Cohort,
  { routes }: RouterCounters,
): Readonly<Record<string, Counters>> => routes[route]?.pools[pool] ?? {}

/** How much a counter of a cohort grew between two readings. */
export function growthOf(
  cohort: Cohort,
  before: RouterCounters,
  after: RouterCounters,
  of: (counters: Counters) => number,
): number {
  const earlier = instanceCounters(cohort, before)
  return Object.entries(instanceCounters(cohort, after)).reduce(
    (sum, [id, counters]) => sum + Math.max(0, of(counters) - (earlier[id] ? of(earlier[id]) : 0)),
    0,
  )
}

/** Random assignments between two readings; undefined where every request was one. */
export function assignedOf(
  canary: Cohort,
  baseline: Cohort,
  before: RouterCounters,
  after: RouterCounters,
): ConfiguredWeight["assigned"] {
  const all = [canary, baseline].flatMap((cohort) => Object.values(instanceCounters(cohort, after)))
  if (before.boot !== after.boot || !all.some(({ repeated }) => repeated)) return undefined
  const side = (cohort: Cohort): number =>
    growthOf(cohort, before, after, ({ requests, repeated }) => requests - (repeated?.pinned ?? 0))
  return { canary: side(canary), control: side(baseline) }
}

/** Mirrored requests made and dropped between two readings; undefined without a mirror or after a reset. */
export function copiesOf(cohort: Cohort, before: RouterCounters, after: RouterCounters): Copies | undefined {
  if (!cohort.mirrored || before.boot !== after.boot) return undefined
  const [a, b] = [before.routes[cohort.route]?.mirror, after.routes[cohort.route]?.mirror]
  if (!b) return undefined
  const earlier = a?.to === b.to ? a : { sent: 0, dropped: 0 }
  return { made: Math.max(0, b.sent - earlier.sent), dropped: Math.max(0, b.dropped - earlier.dropped) }
}

export function minus(after: Counters, before: Counters | undefined): Delta {
  if (!before) return after
  const earlier = new Map(before.latency)
  const latency = after.latency.flatMap(([bucket, count]): readonly (readonly [number, number])[] => {
    const grown = count - (earlier.get(bucket) ?? 0)
    return grown > 0 ? [[bucket, grown]] : []
  })
  return {
    requests: Math.max(0, after.requests - before.requests),
    bad: Math.max(0, after.bad - before.bad),
    latency,
    ...(after.edges ? { edges: after.edges } : {}),
  }
}

export const noCounters: Counters = { requests: 0, bad: 0, latency: [] }

export const plus = (a: Delta, b: Delta): Delta => ({
  requests: a.requests + b.requests,
  bad: a.bad + b.bad,
  latency: mergeHistograms(a.latency, b.latency),
})

export const proportion = (delta: Delta): Observation => ({ ...shareBad(delta), ...apart(delta, shareBad) })
export const histogram = (delta: Delta): Observation => ({ ...latencies(delta), ...apart(delta, latencies) })

const shareBad = (delta: Delta): Observation => ({
  kind: "proportion",
  total: delta.requests,
  bad: Math.min(delta.bad, delta.requests),
})
const latencies = ({ latency, edges }: Delta): Observation => ({
  kind: "histogram",
  buckets: latency,
  ...(edges ? { edges } : {}),
})

function apart({ of = [] }: Delta, shape: (delta: Delta) => Observation) {
  const instances = of.flatMap(({ id, delta }): readonly InstanceShare[] => {
    const share = delta.requests > 0 ? shareOf(id, shape(delta)) : undefined
    return share ? [share] : []
  })
  return instances.length > 0 ? { instances } : {}
}
