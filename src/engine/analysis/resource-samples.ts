import { middleOf } from "../../core/judge/histogram.ts"
import type { Histogram } from "../../core/model/measurement.ts"
import type { ResourceSample } from "../../core/model/signals.ts"
import type { Cohort } from "../../core/state/effects.ts"
import type { RouterCounters } from "../../ports/counters.ts"
import type { Interval } from "../../ports/evidence.ts"
import type { ClusterView } from "../cluster/cluster-view.ts"
import { instanceCounters } from "./deltas.ts"

const maxPrevious = 720
const slowMs = 100

/** The instances of a cohort that serve and report their memory or CPU time, oldest first. */
export function resourceSamples(
  cohort: Cohort,
  servers: ClusterView["servers"],
  counters: RouterCounters,
): readonly ResourceSample[] {
  const counted = instanceCounters(cohort, counters)
  const samples = [...servers.values()].flatMap(({ at, instances }) =>
    instances.flatMap(({ id, startedAt, memory, cpuSeconds }): readonly ResourceSample[] => {
      const own = counted[id]
      if (!own || !cohort.instances.includes(id) || (memory ?? cpuSeconds) === undefined) return []
      const repeatedSeconds = own.repeated && slowSeconds(own.repeated.latency)
      return [
        {
          instance: id,
          age: at - startedAt,
          requests: own.requests,
          memoryBytes: memory,
          cpuSeconds,
          repeatedSeconds,
        },
      ]
    }),
  )
  return samples.sort((a, b) => b.age - a.age)
}

const slowSeconds = (latency: Histogram): number =>
  latency.reduce(
    (sum, [bucket, count]) => (middleOf(bucket) < slowMs ? sum : sum + (count * middleOf(bucket)) / 1_000),
    0,
  )

/** The longest record of one instance among the stored intervals of a rollout. */
export function previousSamples(intervals: readonly Interval[]): readonly ResourceSample[] {
  const samples = intervals
    .flatMap(({ measurements }) => measurements)
    .flatMap(({ signal }) => (signal?.kind === "resources" ? signal.canary : []))
  const [longest = []] = [...Map.groupBy(samples, ({ instance }) => instance).values()].sort(
    (a, b) => b.length - a.length,
  )
  return longest.slice(0, maxPrevious)
}
