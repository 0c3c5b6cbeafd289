import { sumOf } from "../../model/counts.ts"
import type { Period, RequestTally, WorkerPeriod } from "../../model/history.ts"
import type { Counts } from "../../model/signals.ts"
import type { Indicator, Watch } from "../../model/symptom.ts"
import { isAccepted, isRetired } from "../../responses/accepted.ts"
import { bucketAtOrAbove } from "../histogram.ts"
import { linesIn, type ProcessRecord } from "./records.ts"
import type { Level, Reference } from "./reference.ts"
import type { Sample } from "./trend.ts"

/** The recent past of one region, oldest first. */
export type Recent = { readonly periods: readonly Period[]; readonly workers: readonly WorkerPeriod[] }

/** A pool with less of the traffic only serves old tabs. */
const minShare = 0.04

/** The rates of a region's requests that would be clearly worse than expected, gravest first. */
export function trafficIndicators(
  expected: Level,
  { failedAt }: Reference,
  { periods }: Recent,
): readonly Indicator[] {
  const failing = new Set(periods.slice(-6).flatMap((period) => Object.keys(period.failedAt)))
  return [
    { kind: "errors", limit: errorLimit(expected.errors) },
    ...[...failing].map(
      (endpoint): Indicator => ({
        kind: "errors",
        endpoint,
        limit: 0.005 + 3 * Math.max(expected.errors, failedAt[endpoint] ?? 0),
      }),
    ),
    // A latency of zero means that the router reports none.
    ...(expected.p95Ms === 0
      ? []
      : ([
          { kind: "latency", limit: 0.25, slowerThanMs: Math.round(3 * expected.p95Ms + 100) },
          { kind: "latency", limit: 0.08, slowerThanMs: Math.round(3 * expected.p99Ms + 250) },
        ] as const)),
  ]
}

export const errorLimit = (expected: number): number => Math.min(0.02 + 3 * expected, (1 + expected) / 2)

/** The workers of a release are expected to log no more errors than three times those of its predecessor. */
export const workerIndicators = (previous: readonly ProcessRecord[]): readonly Indicator[] =>
  previous.flatMap(({ process, errorsPerMinute }) =>
    process === "web" ? [] : [{ kind: "worker-errors", process, limit: 3 + 3 * errorsPerMinute }],
  )

/**
 * An indicator over time. During a rollout it describes the baseline, because the judge covers the canary and
 * allows for its cold start.
 */
export function samplesOf(indicator: Indicator, recent: Recent, watch: Watch): readonly Sample[] {
  if (indicator.kind === "worker-errors")
    return recent.workers.flatMap(({ from, to, process, errors }) =>
      process === indicator.process
        ? [{ from, to, bad: linesIn(unacceptedErrors(errors, watch)), total: (to - from) / 60_000 }]
        : [],
    )
  return recent.periods.flatMap((period) => {
    const baseline = watch.isRollingOut ? baselineIn(period, watch) : undefined
    if (watch.isRollingOut && !baseline && indicator.kind === "latency") return []
    return [sampleOf(indicator, period, baseline ?? period.all, watch)]
  })
}

export function baselineIn({ all, pools }: Period, { previous }: Watch): RequestTally | undefined {
  const tally = pools[previous]
  return tally && tally.requests >= minShare * all.requests ? tally : undefined
}

export function sampleOf(
  indicator: Exclude<Indicator, { kind: "worker-errors" }>,
  { from, to, failedAt }: Period,
  { requests: total, failed, latency }: RequestTally,
  { accept }: Watch,
): Sample {
  if (indicator.kind === "latency") {
    const slow = bucketAtOrAbove(indicator.slowerThanMs)
    return { from, to, total, bad: sumOf(latency, ([bucket, count]) => (bucket >= slow ? count : 0)) }
  }
  const intended = (endpoint: string): number =>
    isRetired(accept, endpoint) || isAccepted(accept, { endpoint, path: "errors", variant: "5xx" })
      ? (failedAt[endpoint] ?? 0)
      : 0
  const { endpoint } = indicator
  const bad =
    endpoint === undefined
      ? failed - (accept.length === 0 ? 0 : sumOf(Object.keys(failedAt), intended))
      : Math.min(failed, (failedAt[endpoint] ?? 0) - intended(endpoint))
  return { from, to, total, bad: Math.max(0, bad) }
}

export const unacceptedErrors = (errors: Counts, { accept }: Watch): Counts =>
  Object.fromEntries(
    Object.entries(errors).filter(
      ([signature]) => !isAccepted(accept, { endpoint: "", path: `log ${signature}` }),
    ),
  )
