import type { Measurement } from "../../core/model/measurement.ts"
import type { MetricPolicy } from "../../core/model/policy.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { RouterCounters } from "../../ports/counters.ts"
import { delayOf } from "./external-metrics.ts"

export type TimedCounters = {
  readonly at: Instant
  readonly counters: RouterCounters | { readonly blind: string }
}

/** Whether a metric comes from a router that reports its counters late, such as a cloud load balancer. */
export const isDelayedRouter = ({ source }: MetricPolicy): boolean =>
  source.type === "router" && source.delay !== undefined

export const routerDelayOf = (metrics: readonly MetricPolicy[]): Duration =>
  Math.max(0, ...metrics.filter(isDelayedRouter).map(delayOf))

/** Follows the counters of a router that reports late, and dates them by the time that they describe. */
export class DelayedCounters {
  #last: { readonly at: Instant; readonly counters: RouterCounters } | undefined
  readonly #periods: { readonly from: Instant; readonly to: Instant }[] = []

  /** The end of the period that the counters cover. */
  get until(): Instant {
    return this.#last?.at ?? this.#periods.at(-1)?.to ?? 0
  }

  /** Two readings around the newly reported period; undefined while there is none. */
  advance(
    route: string,
    counters: TimedCounters["counters"],
  ): readonly [TimedCounters, TimedCounters] | undefined {
    if ("blind" in counters) return this.#gap(counters.blind)
    const counted = counters.routes[route]
    if (!counted) return this.#gap(`the router has no counters for ${route}`)
    // Another region of the application may use a router that reports at once.
    const { delayed = { until: counters.at, problem: undefined } } = counted
    if (delayed.problem !== undefined) return this.#gap(delayed.problem)
    const last = this.#last
    const isSameBoot = last?.counters.boot === counters.boot
    if (isSameBoot && delayed.until <= last.at) return undefined
    this.#last = { at: delayed.until, counters }
    return isSameBoot ? [last, this.#last] : undefined
  }

  /** Records a measurement that the judge has read. */
  record({ from, to, canary }: Measurement): void {
    if (canary && to > (this.#periods.at(-1)?.to ?? 0)) this.#periods.push({ from, to })
  }

  /** How much of the time from `since` on has been reported. */
  coveredSince(since: Instant): Duration {
    return this.#periods.reduce((sum, { from, to }) => (from >= since ? sum + to - from : sum), 0)
  }

  /** Has no length, so that the data that arrives afterwards does not count as stale. */
  #gap(noDataReason: string): readonly [TimedCounters, TimedCounters] {
    const reading = { at: this.until, counters: { blind: noDataReason } }
    return [reading, reading]
  }
}
