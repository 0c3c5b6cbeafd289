import { bucketOf } from "../../core/judge/histogram.ts"
import { withInstanceShares } from "../../core/judge/instance-share.ts"
import type { Histogram, Observation } from "../../core/model/measurement.ts"
import type { Instant } from "../../core/model/time.ts"
import type { Inbox, Pushed, PushedValue } from "../../ports/inbox.ts"
import { type MetricQuery, type MetricsSource, NoData } from "../../ports/metrics.ts"

export type PushLimits = {
  /** Maximum measurements of one application that wait for the judge. */
  readonly maxMeasurements: number
  /** The maximum age of a measurement, in milliseconds. */
  readonly keepMs: number
  /** How far an instance's clock may be ahead, in milliseconds. */
  readonly aheadMs: number
}

const defaults: PushLimits = { maxMeasurements: 100_000, keepMs: 10 * 60_000, aheadMs: 30_000 }

/**
 * Stores pushed measurements until the judge reads them; each cohort gets each one exactly once. Events are
 * counted since the instance's previous push, so its first one only starts the count.
 */
export function pushMetrics(changed: Partial<PushLimits> = {}): {
  readonly source: MetricsSource
  readonly inbox: Inbox
} {
  const limits = { ...defaults, ...changed }
  const boxes = new Map<string, AppMeasurements>()
  return {
    inbox: {
      accept(app, pushed, now) {
        const box = boxes.get(app) ?? new AppMeasurements(limits)
        boxes.set(app, box)
        return box.accept(pushed, now)
      },
    },
    source: {
      async observe(metricQuery) {
        const { metric, app } = metricQuery
        if (metric.source.type !== "push")
          throw new Error(
            `metric ${metric.name} comes from ${metric.source.type}, not from pushed measurements`,
          )
        const received = boxes.get(app)?.read(metricQuery) ?? []
        if (received.length === 0 && metricQuery.cohort.instances.length > 0)
          throw new NoData(`none of its instances pushed ${metric.name} in this interval`)
        return observationOf(received)
      },
    },
  }
}

type Entry = {
  readonly number: number
  readonly arrived: Instant
  readonly at: Instant
  readonly instance: string
  readonly metric: string
  readonly pushed: PushedValue
  /** Seconds since the previous push; undefined for the first one. */
  readonly seconds: number | undefined
  readonly size: number
}

/** The measurements of one application. */
class AppMeasurements {
  readonly #limits: PushLimits
  #entries: Entry[] = []
  #size = 0
  #number = 0
  readonly #lastAt = new Map<string, Instant>()
  readonly #readUpTo = new Map<string, number>()

  constructor(limits: PushLimits) {
    this.#limits = limits
  }

  accept(pushed: readonly Pushed[], now: Instant): { readonly kept: number } | "full" {
    this.#forget(now)
    const size = pushed.reduce((sum, { pushed }) => sum + sizeOf(pushed), 0)
    if (this.#size + size > this.#limits.maxMeasurements) return "full"
    let kept = 0
    for (const one of pushed) {
      const key = JSON.stringify([one.metric, one.instance])
      const before = this.#lastAt.get(key)
      const at = one.at ?? now
      // A clock that is far ahead must not make all later measurements look late.
      if (at > now + this.#limits.aheadMs || at < now - this.#limits.keepMs) continue
      if (one.at !== undefined && before !== undefined && one.at <= before) continue
      this.#lastAt.delete(key)
      this.#lastAt.set(key, Math.max(at, before ?? at))
      const seconds = before === undefined ? undefined : Math.max(0, at - before) / 1_000
      const { instance, metric, pushed } = one
      const entry = {
        number: ++this.#number,
        arrived: now,
        at,
        instance,
        metric,
        pushed,
        seconds,
        size: sizeOf(pushed),
      }
      this.#entries.push(entry)
      this.#size += entry.size
      kept++
    }
    return { kept }
  }

  /** Measurements that one cohort has not read yet, except those from long before or after the interval. */
  read({ metric, cohort, from, to }: MetricQuery): readonly Entry[] {
    const key = JSON.stringify([metric.name, cohort.route, cohort.pool, cohort.mirrored])
    const received = this.#readUpTo.get(key)
    const found = this.#entries.filter(
      (entry) =>
        entry.metric === metric.name &&
        cohort.instances.includes(entry.instance) &&
        (received === undefined ? entry.arrived > from : entry.number > received) &&
        entry.at >= to - 2 * (to - from) &&
        entry.at <= to + (to - from),
    )
    this.#readUpTo.delete(key)
    this.#readUpTo.set(key, this.#number)
    if (this.#readUpTo.size > 10_000) this.#readUpTo.delete(this.#readUpTo.keys().next().value ?? "")
    return found
  }

  #forget(now: Instant): void {
    const oldest = now - this.#limits.keepMs
    this.#entries = this.#entries.filter(({ arrived }) => arrived >= oldest)
    this.#size = this.#entries.reduce((sum, { size }) => sum + size, 0)
    for (const [key, at] of this.#lastAt) if (at < oldest) this.#lastAt.delete(key)
  }
}

const sizeOf = (reported: PushedValue): number =>
  reported.kind === "latencies" ? reported.latencies.length : 1

/** The sum of all measurements, and the sum for each instance. */
function observationOf(entries: readonly Entry[]): Observation | undefined {
  const all = sumOf(entries)
  if (!all) return undefined
  const each = Map.groupBy(entries, ({ instance }) => instance)
  return withInstanceShares(
    all,
    [...each].map(([id, own]) => ({ id, seen: sumOf(own) })),
  )
}

function sumOf(entries: readonly Entry[]): Observation | undefined {
  const [first] = entries
  if (!first) return undefined
  const reported = entries.map((entry) => entry.pushed)
  switch (first.pushed.kind) {
    case "gauge":
      return { kind: "gauge", values: reported.flatMap((one) => (one.kind === "gauge" ? [one.value] : [])) }
    case "proportion":
      return {
        kind: "proportion",
        total: reported.reduce((sum, one) => sum + (one.kind === "proportion" ? one.total : 0), 0),
        bad: reported.reduce((sum, one) => sum + (one.kind === "proportion" ? one.bad : 0), 0),
      }
    case "latencies":
      return {
        kind: "histogram",
        buckets: bucketed(reported.flatMap((one) => (one.kind === "latencies" ? one.latencies : []))),
      }
    case "events":
      return eventsOf(entries)
  }
}

function eventsOf(entries: readonly Entry[]): Observation | undefined {
  const timed = entries.filter(({ seconds }) => seconds !== undefined && seconds > 0)
  if (timed.length === 0) return undefined
  return {
    kind: "events",
    events: timed.reduce((sum, { pushed }) => sum + (pushed.kind === "events" ? pushed.events : 0), 0),
    exposure: timed.reduce((sum, { seconds }) => sum + (seconds ?? 0), 0),
  }
}

function bucketed(latencies: readonly number[]): Histogram {
  const buckets = new Map<number, number>()
  for (const ms of latencies) {
    const bucket = bucketOf(ms)
    buckets.set(bucket, (buckets.get(bucket) ?? 0) + 1)
  }
  return [...buckets].sort(([a], [b]) => a - b)
}
