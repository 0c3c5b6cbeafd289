import { type EndpointData, withFeatures } from "../../core/judge/signals/features.ts"
import {
  countOf,
  noVisits,
  observeVisits,
  tallyOf,
  type Visits,
  visitorsOf,
} from "../../core/judge/signals/visits.ts"
import type { Measurement } from "../../core/model/measurement.ts"
import type { Sides } from "../../core/model/signals.ts"
import { isVisitFeature, visit } from "../../core/model/visits.ts"
import type { Rollout } from "../../core/state/rollout.ts"
import type { Interval } from "../../ports/evidence.ts"

/** The intervals that the newest check is based on. Each stage is a comparison of its own. */
export function checkedIntervals(
  { lastEvaluation, comparedSince = Number.NEGATIVE_INFINITY }: Rollout,
  intervals: readonly Interval[],
): readonly Interval[] {
  return intervals.filter(
    ({ stage, from, to }) =>
      stage === lastEvaluation?.stage && from >= comparedSince && to <= lastEvaluation.at,
  )
}

export const measurementsIn = (intervals: readonly Interval[]): readonly Measurement[] =>
  intervals.flatMap(({ measurements }) => measurements)

export const endpointDataIn = (measurements: readonly Measurement[]): readonly EndpointData[] =>
  measurements.flatMap(({ signal }) => (signal?.kind === "endpoints" ? signal : []))

export const visitsIn = (measurements: readonly Measurement[], earlier: Visits = noVisits): Visits =>
  endpointDataIn(measurements).reduce(
    (visits, data) => observeVisits(visits, withFeatures(data, isVisitFeature)),
    earlier,
  )

/** The value of a metric that names this endpoint. */
export const successRate = (visits: Visits, template: string): Sides<number> =>
  shareOfVisitors(visits, countOf(tallyOf(visits, template), visit.succeeded))

/** At most 1, although a visit that began during the warm-up can reach an endpoint after it. */
export function shareOfVisitors(visits: Visits, reached: Sides<number>): Sides<number> {
  const side = (name: keyof Sides<number>): number => Math.min(1, reached[name] / visitorsOf(visits)[name])
  return { canary: side("canary"), baseline: side("baseline") }
}
