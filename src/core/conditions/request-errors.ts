import { sumOf } from "../model/counts.ts"
import type { Duration, Instant } from "../model/time.ts"

/** A region's live requests between two readings. `failed` does not include the `isolated` failures of one client. */
export type RequestPeriod = {
  readonly from: Instant
  readonly to: Instant
  readonly requests: number
  readonly failed: number
  readonly isolated: number
}

export type RequestErrors = {
  readonly message: string
  readonly isIsolated: boolean
  /** The start of the latest period with failures. */
  readonly lastFailedAfter: Instant
  /** False if the latest reading had no failure, but too few requests have succeeded to call it a recovery. */
  readonly isCurrent: boolean
}

/** The last minute with requests counts, or as much longer as a few users need for this many requests. */
const recent = { duration: 60_000, requests: 50, maxAge: 10 * 60_000 }
/** Below these numbers, failures are too few to report. */
export const reportedFrom = { failed: 5, share: 0.05 } as const
const successCountsFor: Duration = 5 * 60_000

/** The periods that still matter, oldest first. */
export function recentPeriods(all: readonly RequestPeriod[], now: Instant): readonly RequestPeriod[] {
  const periods = all.filter(({ requests, to }) => requests > 0 && now - to <= recent.maxAge)
  const end = periods.at(-1)?.to ?? now
  let later = requestsIn(periods)
  return periods.filter(({ requests, from }) => {
    later -= requests
    return later < recent.requests || end - from <= recent.duration
  })
}

/** Undefined where few requests fail, or the failures have stopped. */
export const errorsIn = (periods: readonly RequestPeriod[], readAt: Instant): RequestErrors | undefined =>
  errorsOf("failed", periods, readAt) ?? errorsOf("isolated", periods, readAt)

function errorsOf(
  key: "failed" | "isolated",
  periods: readonly RequestPeriod[],
  readAt: Instant,
): RequestErrors | undefined {
  const failing = periods.filter((period) => period[key] > 0)
  const [first, last] = [failing[0], failing.at(-1)]
  const [requests, failed] = [requestsIn(periods), sumOf(failing, (period) => period[key])]
  if (!first || !last || failed < reportedFrom.failed || failed < requests * reportedFrom.share)
    return undefined
  const succeeded = requestsIn(periods.filter(({ to }) => to > last.to))
  const rate = failed / requestsIn(periods.filter(({ to }) => first.to <= to && to <= last.to))
  const isCurrent = last.to === readAt
  // The errors are over once enough requests have succeeded that would have failed at their rate.
  if (succeeded * rate >= reportedFrom.failed) return undefined
  return {
    message: describe(periods, readAt),
    isIsolated: key === "isolated",
    lastFailedAfter: last.from,
    isCurrent,
  }
}

/** Describes the requests since a time, if there were some and they show that the region works. */
export function successSince(
  all: readonly RequestPeriod[],
  since: Instant,
  readAt: Instant,
): string | undefined {
  const periods = all.filter(({ from, to }) => from >= since && readAt - to <= successCountsFor)
  const isWorking = failuresIn(periods) < reportedFrom.share * requestsIn(periods)
  return isWorking ? describe(periods, readAt) : undefined
}

function describe(periods: readonly RequestPeriod[], readAt: Instant): string {
  const requests = requestsIn(periods)
  const seconds = Math.round((readAt - (periods[0]?.from ?? readAt)) / 1_000)
  return `${Math.round((100 * failuresIn(periods)) / requests)}% of ${requests} requests failed in the last ${seconds}s`
}

const requestsIn = (periods: readonly RequestPeriod[]): number => sumOf(periods, ({ requests }) => requests)

const failuresIn = (periods: readonly RequestPeriod[]): number =>
  sumOf(periods, ({ failed, isolated }) => failed + isolated)
