import { type EndpointData, withFeatures } from "../../core/judge/signals/features.ts"
import { sumOfTallies } from "../../core/judge/signals/tally.ts"
import { countOf, noVisits, observeVisits, type Visits, visitorsOf } from "../../core/judge/signals/visits.ts"
import type { Measurement } from "../../core/model/measurement.ts"
import type { Sides } from "../../core/model/signals.ts"
import { isVisitFeature, visit, wholeRoute } from "../../core/model/visits.ts"
import { coversEndpoint } from "../../core/responses/accepted.ts"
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

/** Not finite for a side without visitors. */
export const requestsPerVisitor = (visits: Visits): Sides<number> =>
  perVisitor(visits, countOf(sumOfTallies([...visits.values()]), visit.requests))

/** The value of a metric that names this endpoint. */
export function successRate(visits: Visits, template: string): Sides<number> {
  const tallies = [...visits].flatMap(([endpoint, tally]) =>
    endpoint !== wholeRoute && coversEndpoint(template, endpoint) ? tally : [],
  )
  return shareOfVisitors(visits, countOf(sumOfTallies(tallies), visit.succeeded))
}

/** At most 1, although a visit that began during the warm-up can reach an endpoint after it. */
export function shareOfVisitors(visits: Visits, reached: Sides<number>): Sides<number> {
  const { canary, baseline } = perVisitor(visits, reached)
  return { canary: Math.min(1, canary), baseline: Math.min(1, baseline) }
}

function perVisitor(visits: Visits, { canary, baseline }: Sides<number>): Sides<number> {
  const visitors = visitorsOf(visits)
  return { canary: canary / visitors.canary, baseline: baseline / visitors.baseline }
}
