import { isAgainst } from "../../core/learning/decisions.ts"
import type { History, PastRollout } from "../../core/learning/history.ts"
import type { Episode, Pair } from "../../core/learning/mining.ts"
import type { InstanceId, RegionName, RolloutNumber } from "../../core/model/ids.ts"
import type { MetricPolicy } from "../../core/model/policy.ts"
import type { Instant } from "../../core/model/time.ts"
import type { Recorded } from "../../core/state/events.ts"
import type { MetricsSource, SeriesByName } from "../../ports/metrics.ts"

/** The limit of past rollouts to query, newest first; bad ones are rare and all of them count. */
const maxGood = 30
const maxBad = 20
const shortest = 2 * 60_000
const longest = 30 * 60_000

type Past = {
  readonly rollout: RolloutNumber
  readonly canary: readonly InstanceId[]
  readonly control: readonly InstanceId[]
  readonly from: Instant
  readonly to: Instant
}

/** The times and instances of past comparisons, from the events of an application. */
export function pastComparisons(events: readonly Recorded[]): readonly Past[] {
  const instances = new Map<RolloutNumber, InstanceId[]>()
  const stable = new Map<RegionName, RolloutNumber>()
  const open = new Map<
    RolloutNumber,
    { readonly from: Instant; readonly against: RolloutNumber | undefined }
  >()
  const regions = new Map<RolloutNumber, RegionName>()
  const past: Past[] = []
  const end = (rollout: RolloutNumber, at: Instant) => {
    const began = open.get(rollout)
    open.delete(rollout)
    if (began?.against === undefined || at - began.from < shortest) return
    const baseline = instances.get(began.against) ?? []
    const to = Math.min(at, began.from + longest)
    past.push({ rollout, canary: instances.get(rollout) ?? [], control: baseline, from: began.from, to })
  }
  for (const { event, at } of events) {
    if (event.type === "rollout-queued") regions.set(event.rollout, event.region)
    else if (event.type === "instance-requested")
      instances.set(event.pool, [...(instances.get(event.pool) ?? []), event.instance])
    else if (event.type === "step-started" && !open.has(event.rollout))
      open.set(event.rollout, { from: at, against: stable.get(regions.get(event.rollout) ?? "") })
    else if (event.type === "abort-started") end(event.rollout, at)
    else if (event.type === "rollout-succeeded") {
      end(event.rollout, at)
      stable.set(regions.get(event.rollout) ?? "", event.rollout)
    }
  }
  return past
}

/** A release that passed a dry run is unconfirmed, but serves as a reference: few good ones are ever reviewed. */
const isBad = (past: PastRollout): boolean | undefined =>
  !past.truth && past.outcome === "succeeded" && !isAgainst(past) ? false : past.truth?.bad

/** Past rollouts with a known truth, with all series that the source has of them. */
export async function episodesOf(
  { rollouts }: History,
  events: readonly Recorded[],
  metric: MetricPolicy,
  source: MetricsSource,
  signal: AbortSignal,
): Promise<readonly Episode[]> {
  const truths = new Map(rollouts.map((past) => [past.rollout, isBad(past)]))
  const newest = pastComparisons(events).toReversed()
  const withTruth = (bad: boolean) => newest.filter(({ rollout }) => truths.get(rollout) === bad)
  const selected = [...withTruth(true).slice(0, maxBad), ...withTruth(false).slice(0, maxGood)]
  const episodes: Episode[] = []
  for (const { rollout, canary, control: baseline, from, to } of selected) {
    const seriesOf = async (instances: readonly InstanceId[]): Promise<SeriesByName> =>
      (await source.series?.({ metric, instances, from, to }, signal)) ?? {}
    const [ours, theirs] = await Promise.all([seriesOf(canary), seriesOf(baseline)])
    const series = Object.entries(ours).flatMap(([name, values]): [string, Pair][] => {
      const other = theirs[name]
      return other ? [[name, { canary: values, control: other }]] : []
    })
    episodes.push({ bad: truths.get(rollout) === true, series: Object.fromEntries(series) })
  }
  return episodes
}
