import type { Measurement, Observation } from "../../core/model/measurement.ts"
import type { MetricPolicy } from "../../core/model/policy.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { MirroredRequest } from "../../core/responses/copied.ts"
import type { Application } from "../../core/state/application.ts"
import type { Cohort, MeasureSpec } from "../../core/state/effects.ts"
import { errorText } from "../../lib/error-text.ts"
import { type MetricQuery, NoData } from "../../ports/metrics.ts"
import type { Dependencies } from "../dependencies.ts"

/** The default polling interval for external systems. */
const usually: Duration = 5_000

/** Copied requests that wait to be sent to both sides; older ones are dropped. */
const maxCopied = 40

/**
 * Queries external metrics in the background, so that a hung monitoring system does not delay router
 * readings. A result belongs to the queried interval.
 */
export class ExternalMetrics {
  readonly #app: string
  readonly #parts: Pick<Dependencies, "metrics" | "pace">
  readonly #queriedAt = new Map<string, Instant>()
  readonly #out = new Set<string>()
  /** Metrics that have had a value, which shows that their query is correct. */
  readonly #reported = new Set<string>()
  #arrived: Measurement[] = []
  #copied: readonly MirroredRequest[] = []
  #copiedUntil = 0

  constructor(app: string, parts: Pick<Dependencies, "metrics" | "pace">) {
    this.#app = app
    this.#parts = parts
  }

  /** Sends the queries that are due. A metric's intervals have no gaps or overlaps. */
  query(metric: MetricPolicy, state: Application, spec: MeasureSpec, at: Instant, signal: AbortSignal): void {
    const now = isPerMinute(metric) ? at - ((at - delayOf(metric)) % minute) : at
    const every = everyOf(metric)
    const lastQuery = this.#queriedAt.get(metric.name)
    if (this.#out.has(metric.name) || (lastQuery !== undefined && now - lastQuery < every)) return
    this.#queriedAt.set(metric.name, now)
    this.#out.add(metric.name)
    const from = lastQuery === undefined || now - lastQuery > 2 * every ? now - every : lastQuery
    const delay = delayOf(metric)
    void this.#observe(metric, state, spec, { from: from - delay, to: now - delay }, signal).then(
      (measurement) => {
        this.#out.delete(metric.name)
        this.#arrived.push(measurement)
      },
    )
  }

  /** Keeps a few of the recently copied requests, each once. */
  recordMirrored(recent: readonly MirroredRequest[], now: Instant): void {
    // After the clock went back, new requests must not count as old.
    const since = Math.min(this.#copiedUntil, now)
    this.#copied = [...this.#copied, ...recent.filter(({ at }) => at > since)].slice(-maxCopied)
    this.#copiedUntil = Math.max(since, ...recent.map(({ at }) => at))
  }

  /** Measurements that arrived since the last call. */
  take(): readonly Measurement[] {
    const arrived = this.#arrived
    this.#arrived = []
    return arrived
  }

  /** Never throws. */
  async #observe(
    metric: MetricPolicy,
    state: Application,
    spec: MeasureSpec,
    { from, to }: { readonly from: Instant; readonly to: Instant },
    signal: AbortSignal,
  ): Promise<Measurement> {
    const interval = { metric: metric.name, from, to }
    const source = this.#parts.metrics[metric.source.type]
    if (!source) return { ...interval, blind: `there is no metrics source of type ${metric.source.type}` }
    const until = AbortSignal.any([signal, AbortSignal.timeout(this.#parts.pace.call)])
    const observe = async (
      cohort: Cohort | undefined,
      more?: Pick<MetricQuery, "against" | "copied">,
    ): Promise<Observation | undefined> =>
      cohort &&
      source.observe(
        { app: this.#app, metric, cohort, addresses: addressesOf(state, cohort), ...more, from, to },
        until,
      )
    if (metric.kind === "answers") {
      // One query and one observation cover both sides.
      const copied = this.#copied
      this.#copied = []
      const against = spec.control && addressesOf(state, spec.control)
      const both = observe(spec.canary, { ...(against ? { against } : {}), copied })
      return both.then(
        (seen) => ({ ...interval, canary: seen, control: seen }),
        (error: unknown) => ({ ...interval, blind: errorText(error) }),
      )
    }
    // One side without data does not discard the other: its values still count.
    let [canary, baseline] = await Promise.allSettled([observe(spec.canary), observe(spec.control)])
    if ([canary, baseline].some((side) => side.status === "fulfilled" && side.value))
      this.#reported.add(metric.name)
    if (omitsZeros(metric) && this.#reported.has(metric.name)) {
      canary = withZeros(canary, spec.canary, to - from)
      if (spec.control && !spec.added?.includes(metric.name))
        baseline = withZeros(baseline, spec.control, to - from)
    }
    // An older version may lack a metric: a baseline without data is no fault of the source.
    const failed = [canary, baseline]
      .filter((side) => side.status === "rejected")
      .find((side) => side === canary || !(side.reason instanceof NoData))
    const seen = {
      canary: canary.status === "fulfilled" ? canary.value : undefined,
      control: baseline.status === "fulfilled" ? baseline.value : undefined,
    }
    if (!comparable(seen.canary, seen.control))
      return { ...interval, blind: `canary and baseline use different histogram buckets for ${metric.name}` }
    return { ...interval, ...seen, blind: failed && errorText(failed.reason) }
  }
}

const minute: Duration = 60_000

/** These systems round a time range to minutes, so events and requests match only in whole minutes. */
const isPerMinute = (metric: MetricPolicy): boolean =>
  metric.source.type === "system" &&
  ["cloudwatch", "newrelic"].includes(metric.source.system) &&
  everyOf(metric) >= minute

/** These systems have no series for an idle counter, which is the normal state of a count of failures. */
const omitsZeros = ({ source, kind, worse }: MetricPolicy): boolean =>
  source.type === "system" && source.system !== "graphite" && kind === "events" && worse === "up"

type Side = PromiseSettledResult<Observation | undefined>

/** Counts instances without a series as having no events. A failure of the source stays a failure. */
function withZeros(side: Side, { instances }: Cohort, length: Duration): Side {
  const counted = (events: number): Side => ({
    status: "fulfilled",
    value: { kind: "events", events, exposure: (instances.length * length) / 1_000 },
  })
  if (side.status === "rejected") return side.reason instanceof NoData ? counted(0) : side
  return side.value?.kind === "events" ? counted(side.value.events) : side
}

/** Whether a metric is queried in the background, which delays its first result. */
export const isExternal = ({ source }: MetricPolicy): boolean =>
  source.type !== "router" && source.type !== "agent" && source.type !== "visitors"

export const everyOf = ({ source }: MetricPolicy): Duration =>
  "every" in source ? (source.every ?? usually) : usually

/** The delay between the end of an interval and its query. */
export const delayOf = ({ source }: MetricPolicy): Duration => ("delay" in source ? (source.delay ?? 0) : 0)

/**
 * Histograms with different edges cannot be compared: the same request could count as slow on one side only.
 */
export function comparable(a: Observation | undefined, b: Observation | undefined): boolean {
  if (a?.kind !== "histogram" || b?.kind !== "histogram") return true
  return String(a.edges) === String(b.edges)
}

/** The present addresses of a cohort's instances. */
export function addressesOf(state: Application, { instances }: Cohort): Readonly<Record<string, string>> {
  const known = state.regions.flatMap((region) => Object.values(region.instances))
  return Object.fromEntries(
    known.flatMap(({ id, address }) =>
      address !== undefined && instances.includes(id) ? [[id, address]] : [],
    ),
  )
}
