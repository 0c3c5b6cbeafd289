import { instancesOf } from "../../core/judge/instance-share.ts"
import { withMarginForOneInstance } from "../../core/judge/learned-margin.ts"
import type { Preflight } from "../../core/judge/preflight.ts"
import { preflight } from "../../core/judge/preflight.ts"
import { defaultAlpha } from "../../core/model/false-alarms.ts"
import type { Observation } from "../../core/model/measurement.ts"
import type { MetricPolicy } from "../../core/model/policy.ts"
import { type Rollout, terminal } from "../../core/state/rollout.ts"
import type { Interval } from "../../ports/evidence.ts"

/** Shorter measurements say too little about the traffic, in ms. */
const shortest = 3_000

/**
 * The differences that this rollout's comparison can detect at its recent traffic or, before it has any, at
 * that of the previous rollout. Empty once it is over, without a comparison, or without traffic.
 */
export function foresightOf(
  rollout: Rollout,
  own: readonly Interval[],
  before: readonly Interval[],
): readonly Preflight[] {
  const compare = rollout.policy.regions.find(({ name }) => name === rollout.region)?.compare
  const share = rollout.schedule.find(({ analysis }) => analysis)?.weight
  if (terminal(rollout.phase) || !compare || share === undefined || share >= 1) return []
  const intervals = lengthOf(own) >= shortest ? own : before
  if (lengthOf(intervals) < shortest) return []
  const withinSeconds = (compare.for * (1 + compare.extensions)) / 1_000
  return rollout.policy.metrics.flatMap((metric) => {
    const traffic = trafficOf(metric, intervals)
    if (!traffic) return []
    const margin = traffic.alone ? withMarginForOneInstance(metric, defaultAlpha) : metric
    return [
      preflight(margin, traffic.perSecond, share, traffic.baseline, { alpha: defaultAlpha, withinSeconds }),
    ]
  })
}

const lengthOf = (intervals: readonly Interval[]): number =>
  intervals.reduce((sum, { from, to }) => sum + to - from, 0)

/**
 * Requests per second over both sides, the baseline's rate of failures, and whether the baseline is a single
 * instance.
 */
function trafficOf(metric: MetricPolicy, intervals: readonly Interval[]) {
  const seen = intervals.flatMap(({ measurements }) => measurements.filter((m) => m.metric === metric.name))
  const canary = seen.map((m) => counted(m.canary))
  const baselineSide = seen.map((m) => counted(m.control))
  const requests = sum([...canary, ...baselineSide].map(({ n }) => n))
  if (requests === 0) return undefined
  const kept = sum(baselineSide.map(({ n }) => n))
  const baseline = kept > 0 ? sum(baselineSide.map(({ k }) => k)) / kept : 0
  const alone = seen.findLast((m) => instancesOf(m.control).length > 0)
  return {
    perSecond: requests / (lengthOf(intervals) / 1_000),
    baseline,
    alone: instancesOf(alone?.control).length === 1,
  }
}

function counted(seen: Observation | undefined): { readonly n: number; readonly k: number } {
  if (seen?.kind === "proportion") return { n: seen.total, k: seen.bad }
  if (seen?.kind === "histogram") return { n: sum(seen.buckets.map(([, count]) => count)), k: 0 }
  return { n: 0, k: 0 }
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0)
