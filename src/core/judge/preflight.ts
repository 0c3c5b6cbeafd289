import { defaultAlpha } from "../model/false-alarms.ts"
import { formatCount, formatNumber, formatPercent } from "../model/format-numbers.ts"
import type { MetricPolicy } from "../model/policy.ts"
import { project } from "./projection.ts"

/** The regressions that a comparison can find at this traffic, estimated before it starts. */
export type Preflight = {
  /** The smallest of some round ratios that is found within the time; undefined when none is. */
  readonly detectsRatio: number | undefined
  /** Expected seconds to find that ratio; for the largest ratio when none is found in time. */
  readonly seconds: number
  readonly because: string
}

export type PreflightOptions = {
  readonly alpha: number
  /** The time limit of the comparison. */
  readonly withinSeconds: number
}

const ratios = [1.2, 1.5, 2, 3, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000]
/** Above this ratio the text names the share instead. */
const maxReported = 20
/** The factor over the information bound that the tests need, on average in simulations. */
const overBound = 1.3
/** The cap on the evidence of one second makes every proof at least this long. */
const leastSeconds = 3
/** The assumed baseline when the baseline has no failure. */
const leastBaseline = 1e-4

/**
 * The expected time to find a regression, from the information bound. `baseline`: the baseline's share of
 * failures, unused for latency. Requests per second are of both sides; `canaryShare` is 0 to 1.
 */
export function preflight(
  metric: MetricPolicy,
  requestsPerSecond: number,
  canaryShare: number,
  baseline: number,
  { alpha, withinSeconds }: PreflightOptions = { alpha: defaultAlpha, withinSeconds: 300 },
): Preflight {
  const none = (because: string): Preflight => ({
    detectsRatio: undefined,
    seconds: Number.MAX_SAFE_INTEGER,
    because,
  })
  if (metric.kind !== "error-proportion" && metric.kind !== "latency-quantile") {
    return none(`${metric.name}: detection time can be estimated only for per-request metrics`)
  }
  if (!(requestsPerSecond > 0 && canaryShare > 0 && canaryShare < 1)) {
    return none(
      `${metric.name}: a comparison needs traffic on both canary and baseline; send traffic or extend the analysis`,
    )
  }
  const latency = metric.kind === "latency-quantile"
  const p0 = latency ? 1 - (metric.quantile ?? 0.5) : Math.min(0.99, Math.max(leastBaseline, baseline))
  // The margin of a latency is in milliseconds and moves the bound, not the share above it.
  const margin = latency ? { r: 1, d: 0 } : { r: 1 + metric.tolerateRatio, d: metric.tolerateDelta }
  const secondsFor = (ratio: number): number => {
    const p1 = Math.min(0.995, ratio * p0)
    if (p1 <= margin.r * p0 + margin.d) return Number.MAX_SAFE_INTEGER
    const { q1, q0 } = project(p1, p0, canaryShare, 1 - canaryShare, margin)
    const information = canaryShare * divergence(p1, q1) + (1 - canaryShare) * divergence(p0, q0)
    return Math.max(leastSeconds, (overBound * -Math.log(alpha)) / (requestsPerSecond * information))
  }
  const what = latency ? "the proportion of slow requests" : `the error rate (${formatPercent(p0)} now)`
  const traffic = `${formatNumber(requestsPerSecond)} requests per second, ${formatPercent(canaryShare)} of them on the canary`
  const found = ratios.find((ratio) => secondsFor(ratio) <= withinSeconds)
  if (found !== undefined) {
    const seconds = secondsFor(found)
    const share = formatPercent(Math.min(0.995, found * p0))
    const finds =
      found <= maxReported || latency
        ? `${found} × ${what}`
        : `an error rate of ${share} (${formatPercent(p0)} now)`
    const because = `${metric.name}: detects ${finds} in about ${duration(seconds)} at ${traffic}`
    return { detectsRatio: found, seconds, because }
  }
  const seconds = secondsFor(ratios.at(-1) ?? 1)
  const because = `${metric.name}: too little traffic to detect even ${ratios.at(-1)} × ${what} within ${duration(withinSeconds)} at ${traffic}`
  return { detectsRatio: undefined, seconds, because }
}

const divergence = (p: number, q: number): number =>
  p * Math.log(p / q) + (1 - p) * Math.log((1 - p) / (1 - q))

const duration = (seconds: number): string =>
  seconds < 90 ? `${formatCount(Math.ceil(seconds))}s` : `${formatNumber(seconds / 60)}m`
