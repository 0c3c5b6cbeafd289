import { largestCounts, sumOf } from "../../model/counts.ts"
import { formatCount, formatMilliseconds, formatNumber, formatPercent } from "../../model/format-numbers.ts"
import type { Counts } from "../../model/signals.ts"
import type { Indicator, Symptom, Watch } from "../../model/symptom.ts"
import type { Duration } from "../../model/time.ts"
import { unreachable } from "../../model/unreachable.ts"
import { baselineIn, type Recent, sampleOf, samplesOf, unacceptedErrors } from "./indicators.ts"
import type { Level } from "./reference.ts"
import { lastingExcess, type Sample } from "./trend.ts"

/** An indicator in a region, with the level that was expected of it. */
export type Candidate = {
  readonly indicator: Indicator
  readonly recent: Recent
  readonly watch: Watch
  readonly expected: Level | undefined
}

/** Just under four of the usual periods, whose length varies a little. */
export const shortestWindow: Duration = 38_000

const longestWindow: Duration = 3 * 60_000

/** The indicator's symptom, if it has been too high for long enough. */
export function symptomOf(candidate: Candidate): Symptom | undefined {
  const { indicator, recent, watch } = candidate
  const samples = samplesOf(indicator, recent, watch)
  const excess = lastingExcess(samples, indicator.limit, (rate) => minDuration(indicator, rate, watch))
  if (!excess) return undefined
  const affects = watch.isRollingOut ? affectedBy(candidate, excess) : undefined
  return {
    ...indicator,
    because: describe(candidate, excess),
    since: excess.from,
    rate: excess.bad / excess.total,
    window: Math.min(longestWindow, excess.window),
    ...(affects && { affects }),
  }
}

/** Describes the indicator's latest period, if that alone is clearly too high. */
export function hintOf(candidate: Candidate): string | undefined {
  const { indicator, recent, watch } = candidate
  const latest = samplesOf(indicator, recent, watch).at(-1)
  return latest && latest.bad >= Math.max(3, indicator.limit * latest.total)
    ? describe(candidate, latest)
    : undefined
}

/** After a rollout, most symptoms are passing troubles of a dependency, so only an outage is pursued at once. */
function minDuration({ kind }: Indicator, rate: number, { isRollingOut }: Watch): Duration {
  if (isRollingOut || (kind === "errors" && rate >= 0.2)) return shortestWindow
  return kind === "latency" ? 8 * 60_000 : 2 * 60_000
}

function affectedBy(
  { indicator, recent, watch }: Candidate,
  excess: Sample,
): "both" | "baseline" | "unknown" | undefined {
  const latest = recent.periods.at(-1)
  if (indicator.kind === "worker-errors" || !latest || !baselineIn(latest, watch)) return undefined
  const canary = recent.periods.flatMap((period) => {
    const tally = period.pools[watch.rollout]
    return tally && period.to > excess.from ? [sampleOf(indicator, period, tally, watch)] : []
  })
  const asBad = (sumOf(canary, ({ total }) => total) * excess.bad) / excess.total
  const bad = sumOf(canary, (sample) => sample.bad)
  if (bad >= Math.max(3, asBad / 5)) return "both"
  return asBad >= 8 ? "baseline" : "unknown"
}

function describe({ indicator, recent, watch, expected }: Candidate, found: Sample): string {
  const { from, to, bad, total } = found
  const period = `in ${formatCount((to - from) / 1_000)}s`
  const share = `${formatPercent(bad / total)} of ${formatCount(total)} requests`
  switch (indicator.kind) {
    case "errors": {
      const periods = recent.periods.filter((known) => known.to > from)
      const [top, count = 0] = mostFrequent(periods.map(({ failedAt }) => failedAt)) ?? []
      const endpoint =
        indicator.endpoint ?? (count > sumOf(periods, ({ all }) => all.failed) / 2 ? top : undefined)
      const where = endpoint === undefined ? "" : `, mostly ${endpoint}`
      return `${share} failed ${period}${where} (before the release: ${formatPercent(expected?.errors ?? 0)})`
    }
    case "latency":
      return `${share} took longer than ${formatMilliseconds(indicator.slowerThanMs)} ${period} (p95 before the release: ${formatMilliseconds(expected?.p95Ms ?? 0)})`
    case "worker-errors": {
      const own = recent.workers.filter((known) => known.to > from && known.process === indicator.process)
      const [signature] = mostFrequent(own.map(({ errors }) => unacceptedErrors(errors, watch))) ?? []
      return `the background process ${indicator.process} logged ${formatCount(bad)} errors ${period}, such as "${signature}" (previous release: under ${formatNumber(indicator.limit / 3)} per minute)`
    }
    default:
      return unreachable(indicator)
  }
}

const mostFrequent = (all: readonly Counts[]): readonly [string, number] | undefined =>
  Object.entries(largestCounts(all, 1))[0]
