import type {
  CountersJson,
  MirrorStats,
  RouteStats,
  SideJson,
  SparseHistogram,
} from "../../protocol/router.ts"
import { maxFailedEndpoints } from "../endpoints/failed-endpoints.ts"
import { maxUses } from "../usage/usage-log.ts"

/** Adds up the counters of several workers. */
export function mergeRoutes(
  all: readonly Readonly<Record<string, RouteStats>>[],
): Readonly<Record<string, RouteStats>> {
  const merged = all.reduce((sum, one) => mergeBy(sum, one, mergeRoute), {})
  return Object.fromEntries(
    Object.entries(merged).map(([name, route]) => {
      const failures = all.map((one) => one[name]?.failedAt).filter((one) => one !== undefined)
      return [name, failures.length === 0 ? route : { ...route, failedAt: mergeFailures(failures) }]
    }),
  )
}

/** Keeps the endpoints that rank highest in any worker, since the largest counts may be of old incidents. */
function mergeFailures(all: readonly Readonly<Record<string, number>>[]): Readonly<Record<string, number>> {
  const ranked = all
    .flatMap((one) => Object.keys(one).map((name, rank) => ({ name, rank })))
    .sort((a, b) => a.rank - b.rank)
  const kept = [...new Set(ranked.map(({ name }) => name))].slice(0, maxFailedEndpoints)
  return Object.fromEntries(kept.map((name) => [name, all.reduce((sum, one) => sum + (one[name] ?? 0), 0)]))
}

function mergeRoute(a: RouteStats, b: RouteStats): RouteStats {
  const mirror = a.mirror && b.mirror ? mergeMirror(a.mirror, b.mirror) : (a.mirror ?? b.mirror)
  const repeated = (a.repeated?.round ?? 0) > (b.repeated?.round ?? 0) ? a.repeated : b.repeated
  return {
    pools: mergeBy(a.pools, b.pools, (one, other) => mergeBy(one, other, mergeCounters)),
    own: addUp(a.own, b.own),
    fellBack: addUp(a.fellBack, b.fellBack),
    ...((a.interventions ?? b.interventions) && {
      interventions: [...(a.interventions ?? []), ...(b.interventions ?? [])],
    }),
    ...(b.onlyClient !== undefined && { onlyClient: b.onlyClient }),
    ...(mirror ? { mirror } : {}),
    ...((a.uses ?? b.uses) && {
      uses: [...(a.uses ?? []), ...(b.uses ?? [])].sort((one, other) => one.at - other.at).slice(-maxUses),
    }),
    ...(repeated && { repeated }),
    ...(b.popular && { popular: b.popular.length >= (a.popular?.length ?? 0) ? b.popular : a.popular }),
    ...((a.endpoints ?? b.endpoints) && {
      endpoints: mergeBy(a.endpoints ?? {}, b.endpoints ?? {}, (one, other) => mergeBy(one, other, addUp)),
    }),
  }
}

const mergeCounters = (a: CountersJson, b: CountersJson): CountersJson => ({
  requests: a.requests + b.requests,
  errors: addUp(a.errors, b.errors),
  status: addUp(a.status, b.status),
  aborted: a.aborted + b.aborted,
  replayed: a.replayed + b.replayed,
  inFlight: a.inFlight + b.inFlight,
  histogram: mergeHistograms(a.histogram, b.histogram),
  ...((a.isolated || b.isolated) && { isolated: (a.isolated ?? 0) + (b.isolated ?? 0) }),
  ...mergeRepeated(a.repeated, b.repeated),
})

function mergeRepeated(
  a: CountersJson["repeated"],
  b: CountersJson["repeated"],
): Pick<CountersJson, "repeated"> {
  if (!a || !b) return a ? { repeated: a } : b ? { repeated: b } : {}
  const [{ latency: first, ...some }, { latency: second, ...others }] = [a, b]
  return { repeated: { ...addUp(some, others), latency: mergeHistograms(first, second) } }
}

/** A mirror with a new target starts from zero: counts of the former target do not apply. */
function mergeMirror(a: MirrorStats, b: MirrorStats): MirrorStats {
  if (a.to !== b.to) return b
  return {
    recent: [...(a.recent ?? []), ...(b.recent ?? [])]
      .sort((one, other) => one.at - other.at)
      .slice(-maxSamples),
    to: a.to,
    sent: a.sent + b.sent,
    dropped: a.dropped + b.dropped,
    failed: a.failed + b.failed,
    aborted: a.aborted + b.aborted,
    primary: mergeSides(a.primary, b.primary),
    candidate: mergeSides(a.candidate, b.candidate),
  }
}

const maxSamples = 20

const mergeSides = (a: SideJson, b: SideJson): SideJson => ({
  requests: a.requests + b.requests,
  bad: a.bad + b.bad,
  histogram: mergeHistograms(a.histogram, b.histogram),
})

function mergeHistograms(a: SparseHistogram, b: SparseHistogram): SparseHistogram {
  const counts = new Map(a)
  for (const [bucket, count] of b) counts.set(bucket, (counts.get(bucket) ?? 0) + count)
  return [...counts].sort(([one], [other]) => one - other)
}

function mergeBy<V>(
  a: Readonly<Record<string, V>>,
  b: Readonly<Record<string, V>>,
  merge: (a: V, b: V) => V,
): Record<string, V> {
  const merged: Record<string, V> = { ...a }
  for (const [key, value] of Object.entries(b)) {
    const known = merged[key]
    merged[key] = known === undefined ? value : merge(known, value)
  }
  return merged
}

function addUp<K extends string>(
  a: Readonly<Record<K, number>>,
  b: Readonly<Record<K, number>>,
): Record<K, number> {
  return mergeBy(a, b, (one, other) => one + other) as Record<K, number>
}
