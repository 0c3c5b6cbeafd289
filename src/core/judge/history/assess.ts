import { sumOf } from "../../model/counts.ts"
import { countOfNoun } from "../../model/format-numbers.ts"
import type { Period, TrafficPoint, WorkerPeriod } from "../../model/history.ts"
import {
  type Assessment,
  type Indicator,
  isRate,
  type Symptom,
  type Trend,
  type Watch,
} from "../../model/symptom.ts"
import type { Duration, Instant } from "../../model/time.ts"
import { leakIn } from "../leaks/lasting-leak.ts"
import { errorLimit, type Recent, samplesOf, trafficIndicators, workerIndicators } from "./indicators.ts"
import type { Records } from "./records.ts"
import { expectedAt, type Level, type Reference } from "./reference.ts"
import { hintOf, shortestWindow, symptomOf } from "./symptoms.ts"
import { minEvents, trendOf } from "./trend.ts"

/** Everything that is known about a region before and since a release. */
type RegionHistory = {
  /** Undefined if the region had too little traffic before the release. */
  readonly reference: Reference | undefined
  readonly recent: Recent
  readonly records: Records
  /** The minutes between the start of the rollout and the moment at which this control plane took over. */
  readonly stored?: readonly TrafficPoint[] | undefined
  /** The endpoints that are compared with their usage record instead, once the rollout has succeeded. */
  readonly compared?: readonly string[] | undefined
}

/** Older periods say nothing about the present. */
export const recentFor: Duration = 10 * 60_000

/** Requests that were in flight, and workers that were stopping, belong to the time before a change. */
const settleTime: Duration = 5_000

/** A symptom whose latest sample is older than this may have ended unseen. */
const staleAfter: Duration = 2 * 60_000

/** Compares a region with the time before its latest release. */
export function assess(watch: Watch, history: RegionHistory, now: Instant): Assessment {
  const { reference, records } = history
  const recent = since(history.recent, Math.max(watch.startedAt, watch.resumedAt ?? 0, now - recentFor), now)
  const expected = reference && expectedAt(reference, now, watch.isRollingOut)
  const compared = watch.isRollingOut ? [] : (history.compared ?? [])
  const candidates = [
    ...(reference && expected ? trafficIndicators(expected, reference, recent) : []),
    ...workerIndicators(records.previous),
  ]
    .filter((indicator) => indicator.kind !== "errors" || !compared.includes(indicator.endpoint ?? ""))
    .filter((indicator) => isRaised(indicator, recent, watch))
    .map((indicator) => ({ indicator, recent, watch, expected }))
  const outage = servesDespiteProbes(watch, recent, expected) ? undefined : outageOf(watch, expected, now)
  const found = outage ?? firstOf(candidates, symptomOf) ?? leakIn(records, watch)
  const symptom = found && withOnset(found, history.stored ?? [])
  // The trend of a release that is down shows whether the kept one serves well.
  const countsKeptPool = watch.isRollingOut || outage !== undefined || watch.suspicion?.isSwapped
  const trend = trendIn(watch, countsKeptPool ? recent : withoutKeptPool(recent, watch), now)
  if (!watch.isRollingOut) return { symptom, trend }
  const hint = symptom ? undefined : firstOf(candidates, hintOf)
  return {
    symptom,
    trend,
    hint,
    comparison: comparisonOf(reference, recent),
    wasHealthy: reference && wasHealthy(history.recent.periods, watch),
  }
}

function comparisonOf(reference: Reference | undefined, { periods }: Recent): Assessment["comparison"] {
  if (!reference)
    return {
      coverage: "too-little-data",
      summary: "too little traffic was recorded before the release to compare with",
    }
  const requests = sumOf(periods, ({ all }) => all.requests)
  const counted = `${countOfNoun(requests, "request")} since the rollout began`
  return requests >= minEvents && (periods.at(-1)?.to ?? 0) - (periods[0]?.from ?? 0) >= shortestWindow
    ? {
        coverage: "checked",
        summary: `errors and latency are no worse than before the release, in ${counted}`,
      }
    : { coverage: "too-little-data", summary: counted }
}

/** Recent periods do not survive a restart, which must not make a migration's harm look as if it began later. */
function withOnset(symptom: Symptom, stored: readonly TrafficPoint[]): Symptom {
  if (symptom.kind !== "errors" || (stored.at(-1)?.at ?? 0) < symptom.since - recentFor / 2) return symptom
  const lastGood = stored.findLastIndex(({ failed, requests }) => failed < symptom.limit * requests)
  const first = stored[lastGood + 1]
  return first ? { ...symptom, since: Math.min(symptom.since, first.at - first.duration) } : symptom
}

function since({ periods, workers }: Recent, start: Instant, now: Instant): Recent {
  const cut = <T extends Period | WorkerPeriod>(all: readonly T[]): readonly T[] =>
    (all.at(-1)?.to ?? 0) < now - staleAfter ? [] : all.filter(({ from }) => from >= start)
  return { periods: cut(periods), workers: cut(workers) }
}

/** Rules out nearly every indicator of a healthy region without reading all of its periods. */
function isRaised(indicator: Indicator, { periods, workers }: Recent, watch: Watch): boolean {
  const latest = samplesOf(indicator, { periods: periods.slice(-3), workers }, watch).slice(-3)
  return latest.some(({ bad, total }) => bad > 0 && bad >= indicator.limit * total)
}

function firstOf<T, Found>(all: readonly T[], find: (one: T) => Found | undefined): Found | undefined {
  for (const one of all) {
    const found = find(one)
    if (found !== undefined) return found
  }
  return undefined
}

/** Measured requests outrank health checks. */
function servesDespiteProbes(
  { rollout, unhealthySince }: Watch,
  { periods }: Recent,
  expected: Level | undefined,
): boolean {
  if (unhealthySince === undefined) return false
  const own = periods.flatMap(({ from, pools }) => (from >= unhealthySince ? (pools[rollout] ?? []) : []))
  const requests = sumOf(own, (tally) => tally.requests)
  return sumOf(own, ({ failed }) => failed) < errorLimit(expected?.errors ?? 0) * requests
}

const outageOf = ({ outage }: Watch, expected: Level | undefined, now: Instant): Symptom | undefined =>
  outage === undefined
    ? undefined
    : {
        kind: "errors",
        isDown: true,
        because: outage,
        since: now,
        limit: errorLimit(expected?.errors ?? 0),
        rate: 1,
        window: shortestWindow,
      }

/** An experiment may move every client to the kept release, whose requests do not show that this one has recovered. */
function withoutKeptPool(recent: Recent, { rollout, previous }: Watch): Recent {
  const periods = recent.periods.flatMap((period) => {
    const all = period.pools[previous] ? period.pools[rollout] : period.all
    return all ? [{ ...period, all }] : []
  })
  return { ...recent, periods }
}

/** A leak never counts as over, because a restart only hides it. Requests do not show the end of crashes. */
function trendIn(watch: Watch, recent: Recent, now: Instant): Trend | undefined {
  if (!watch.suspicion) return undefined
  const { symptom, testedSince } = watch.suspicion
  if (!isRate(symptom)) return "worse"
  if (testedSince === undefined) return "unclear"
  return trendOf(samplesOf(symptom, since(recent, testedSince + settleTime, now), watch), symptom)
}

function wasHealthy(periods: readonly Period[], { rollout }: Watch): boolean {
  const first = periods.findIndex(({ pools }) => pools[rollout] !== undefined)
  const before = (first < 0 ? periods : periods.slice(0, first)).at(-1)?.all
  return before !== undefined && before.failed <= 0.05 * before.requests
}
