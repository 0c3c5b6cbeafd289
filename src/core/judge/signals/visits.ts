import type { Sides } from "../../model/signals.ts"
import { visit, wholeRoute } from "../../model/visits.ts"
import { coversEndpoint } from "../../responses/accepted.ts"
import { addToTally, emptyTally, sumOfTallies, type Tally } from "../tally.ts"
import { type EndpointData, endpointsIn } from "./features.ts"

/** The features of `visit` by endpoint, in the order in which visitors first reached them. */
export type Visits = ReadonlyMap<string, Tally>

export const noVisits: Visits = new Map()

const maxEndpoints = 1_000

export function observeVisits(past: Visits, data: EndpointData): Visits {
  // While one release has no instance that serves, nobody is assigned at random.
  if (data.weight <= 0 || data.weight >= 1) return past
  const visits = new Map(past)
  for (const name of endpointsIn(data)) {
    if (!visits.has(name) && visits.size >= maxEndpoints) continue
    const counts = { canary: data.canary[name] ?? {}, baseline: data.baseline[name] ?? {} }
    visits.set(name, addToTally(visits.get(name) ?? emptyTally, data.weight, counts))
  }
  return visits
}

export const routeOf = (visits: Visits): Tally => visits.get(wholeRoute) ?? emptyTally

/** The sum of these features on each side. */
export function countOf({ total }: Pick<Tally, "total">, ...features: readonly string[]): Sides<number> {
  const side = (name: keyof Sides<number>): number =>
    features.reduce((sum, feature) => sum + (total[name][feature] ?? 0), 0)
  return { canary: side("canary"), baseline: side("baseline") }
}

export const visitorsOf = (visits: Visits): Sides<number> => countOf(routeOf(visits), visit.began)

/** Not finite for a side without visitors. */
export function requestsPerVisitor(visits: Visits): Sides<number> {
  const { canary, baseline } = countOf(sumOfTallies([...visits.values()]), visit.requests)
  const visitors = visitorsOf(visits)
  return { canary: canary / visitors.canary, baseline: baseline / visitors.baseline }
}

/** The sum over the endpoints that a template such as `POST /:locale/checkout` covers. */
export const tallyOf = (visits: Visits, template: string): Tally =>
  sumOfTallies(
    [...visits].flatMap(([endpoint, tally]) =>
      endpoint !== wholeRoute && coversEndpoint(template, endpoint) ? tally : [],
    ),
  )
