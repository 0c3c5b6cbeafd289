import { Document } from "yaml"
import { countOf, visitorsOf } from "../../core/judge/signals/visits.ts"
import { isEndpointMetric } from "../../core/model/endpoint-metrics.ts"
import { httpMetrics } from "../../core/model/http-metrics.ts"
import { signalNames } from "../../core/model/signal-table.ts"
import { namesTelemetry, visit } from "../../core/model/visits.ts"
import { coversEndpoint } from "../../core/responses/accepted.ts"
import type { Application } from "../../core/state/application.ts"
import { headRelease } from "../../core/state/newest-release.ts"
import type { Rollout } from "../../core/state/rollout.ts"
import type { Interval } from "../../ports/evidence.ts"
import type { SuggestedMetric } from "../contract/record-view.ts"
import { measurementsIn, visitsIn } from "../dashboard/visits.ts"

const maxSuggestions = 3
const minVisitors = 5

/** A metric with one of these names would replace a default. */
const reservedNames = [...signalNames, ...httpMetrics.map(({ name }) => name), "answers"]

/** The writes that `endpoint` in immunity.yaml can name. */
const nameable = /^(POST|PUT|PATCH) (\/(?!\d+(?:[/#]|$))[\w.:-]*)+(#[A-Za-z_][\w.-]*)?$/

/** By how directly they earn money. */
const conversions = [
  /_(checkouts?|orders?|purchases?|buy|pay|payments?|subscribe|subscriptions?|book|bookings?|reservations?|donate|donations?)_/,
  /_(sign_?up|register|registrations?|trials?|leads?|cart|basket|apply|contact|quotes?)_/,
]
const departures = /_((log|sign)_?(out|off)|cancel|unsubscribe|delete|remove|refund|refresh)_/

/** Business metrics for the writes that visitors made during a rollout, and that no metric names yet. */
export function suggestedMetrics(
  app: Application,
  rollout: Rollout,
  intervals: readonly Interval[],
): readonly SuggestedMetric[] {
  const { metrics } = (headRelease(app) ?? rollout).policy
  const named = metrics.filter(isEndpointMetric).map(({ source }) => source.endpoint)
  const visits = visitsIn(measurementsIn(intervals))
  // The other release may have endpoints that no longer exist, or that never went live.
  const live = rollout.phase.name === "succeeded" ? "canary" : "baseline"
  const candidates = [...visits].flatMap(([endpoint, tally]) => {
    const count = (feature: string): number => countOf(tally, feature)[live]
    const words = `_${wordsOf(endpoint)}_`
    const tier = conversions.findIndex((pattern) => pattern.test(words))
    const reached = count(visit.succeeded)
    const isAutomatic = 2 * (count(visit.polled) + (tier < 0 ? count(visit.atOnce) : 0)) > reached
    const isCandidate =
      nameable.test(endpoint) &&
      Math.min(reached, count(visit.write)) >= minVisitors &&
      !isAutomatic &&
      !namesTelemetry(endpoint) &&
      !departures.test(words) &&
      !named.some((template) => coversEndpoint(template, endpoint))
    return isCandidate ? { endpoint, reached, tier: tier < 0 ? conversions.length : tier } : []
  })
  const taken = new Set([...reservedNames, ...metrics.map(({ name }) => name)])
  return candidates
    .toSorted((a, b) => a.tier - b.tier || b.reached - a.reached)
    .slice(0, maxSuggestions)
    .map(({ endpoint, reached, tier }) => {
      const name = unusedName(endpoint, taken)
      taken.add(name)
      const visitors = Math.max(reached, visitorsOf(visits)[live])
      return { endpoint, reached, visitors, line: lineOf(name, endpoint, tier === 0) }
    })
}

/** `POST /graphql#PlaceOrder` becomes `post_graphql_place_order`. */
const wordsOf = (text: string): string =>
  (text.match(/[A-Z]?[a-z]+\d*|[A-Z]+(?![a-z])/g) ?? []).join("_").toLowerCase()

function unusedName(endpoint: string, taken: ReadonlySet<string>): string {
  const last = endpoint.split(/[ /#]/).findLast((part) => !part.startsWith(":") && wordsOf(part) !== "")
  const base = wordsOf(last ?? endpoint).slice(0, 60)
  let name = base
  for (let n = 2; taken.has(name); n++) name = `${base}_${n}`
  return name
}

function lineOf(name: string, endpoint: string, critical: boolean): string {
  const document = new Document({})
  document.set(name, document.createNode({ endpoint, critical, tolerate: "20%" }, { flow: true }))
  return document.toString({ lineWidth: 0 }).trim()
}
