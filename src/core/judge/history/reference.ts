import { sumOf } from "../../model/counts.ts"
import type { Period, TrafficPoint } from "../../model/history.ts"
import type { Counts } from "../../model/signals.ts"
import type { Duration, Instant } from "../../model/time.ts"

/** How bad a region usually gets: nine of ten minutes were no worse. */
export type Level = { readonly errors: number; readonly p95Ms: number; readonly p99Ms: number }

/** A region before a release. Its size does not depend on the traffic. */
export type Reference = {
  readonly usual: Level
  /** The last minute, which may be part of an incident that the release is meant to fix. */
  readonly latest: Level
  /** By the number of the half hour since 1970, for load and jobs that return daily. */
  readonly halfHours: ReadonlyMap<number, Level>
  /** The half hour with the highest p95. */
  readonly slowest: Level
  /** For endpoints that fail regularly: their usual share of all requests. */
  readonly failedAt: Counts
}

const halfHour: Duration = 30 * 60_000
const minimum = { duration: 60_000, requests: 30 }

/** The error rate of a minute with fewer requests says little. */
const busyMinute = 20

/** Undefined if too little is known about the time before `startedAt`. */
export function referenceOf(
  history: readonly TrafficPoint[],
  recent: readonly Period[],
  startedAt: Instant,
): Reference | undefined {
  const points = history.filter(({ at }) => at <= startedAt)
  if (sumOf(points, ({ duration }) => duration) < minimum.duration) return undefined
  if (sumOf(points, ({ requests }) => requests) < minimum.requests) return undefined
  const slots = Map.groupBy(points, ({ at }) => Math.floor(at / halfHour))
  const levels = [...slots].map(([slot, all]) => [slot, levelOf(all)] as const)
  const latest = levelOf(points.slice(-1))
  const last = recent.findLast(({ to }) => to <= startedAt)?.all
  const lastErrors = last ? last.failed / Math.max(busyMinute, last.requests) : 0
  return {
    usual: levelOf(points),
    latest: { ...latest, errors: Math.max(latest.errors, lastErrors) },
    halfHours: new Map(levels),
    slowest: levels.map(([, level]) => level).reduce((a, b) => (b.p95Ms > a.p95Ms ? b : a)),
    failedAt: usualFailures(points),
  }
}

function usualFailures(points: readonly TrafficPoint[]): Counts {
  const endpoints = new Set(points.flatMap(({ failedAt = {} }) => Object.keys(failedAt)))
  const shareOf = (endpoint: string): number =>
    ninthDecile(
      points.map(({ failedAt, requests }) => (failedAt?.[endpoint] ?? 0) / Math.max(busyMinute, requests)),
    )
  return Object.fromEntries(
    [...endpoints].map((name) => [name, shareOf(name)] as const).filter(([, share]) => share > 0),
  )
}

/** The worst level that is no surprise at this time. */
export function expectedAt(
  { usual, latest, halfHours, slowest }: Reference,
  now: Instant,
  isRollingOut: boolean,
): Level {
  const yesterday = [47, 48, 49].flatMap((ago) => halfHours.get(Math.floor(now / halfHour) - ago) ?? [])
  // A release that has fixed an incident must not be excused by it for the rest of its watch.
  const levels = [usual, ...yesterday, ...(isRollingOut ? [latest] : [])]
  // Over a whole watch, any slow spell that the previous release had is likely to return.
  const spells = isRollingOut ? levels : [usual, slowest]
  const highest = (all: readonly Level[], key: keyof Level): number =>
    Math.max(...all.map((level) => level[key]))
  return {
    errors: highest(levels, "errors"),
    p95Ms: highest(spells, "p95Ms"),
    p99Ms: highest(spells, "p99Ms"),
  }
}

function levelOf(points: readonly TrafficPoint[]): Level {
  const rates = points.flatMap(({ requests, failed }) => (requests >= busyMinute ? [failed / requests] : []))
  const bad = ninthDecile(rates)
  // An outage must not raise the usual level, or it would excuse the harm of the next day's release.
  const failed = sumOf(points, (one) =>
    one.requests >= busyMinute ? Math.min(one.failed, bad * one.requests) : one.failed,
  )
  const overall =
    failed /
    Math.max(
      1,
      sumOf(points, ({ requests }) => requests),
    )
  return {
    errors: Math.max(overall, bad),
    p95Ms: ninthDecile(points.flatMap(({ p95Ms }) => p95Ms ?? [])),
    // Points of earlier versions have no p99.
    p99Ms: ninthDecile(points.flatMap(({ p95Ms, p99Ms }) => p99Ms ?? (p95Ms === undefined ? [] : 4 * p95Ms))),
  }
}

const ninthDecile = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[Math.floor(0.9 * values.length)] ?? 0
