import { isGross, type Proportion, rateOf } from "../../model/proportion.ts"
import type { Counts, Sides } from "../../model/signals.ts"
import type { Instant } from "../../model/time.ts"
import type { Summary } from "../../model/verdict.ts"
import { isAccepted } from "../../responses/accepted.ts"
import {
  type ColdAllowance,
  type Excused,
  isExplained,
  isSlowdown,
  pendingSlowdown,
  withoutResponseTimes,
} from "./cold-endpoints.ts"
import {
  type Check,
  checksFor,
  count,
  type Features,
  failures,
  maxIntervals,
  responses,
  responseTimes,
  successes,
  type Tolerances,
} from "./endpoint-checks.ts"
import { type EndpointData, endpointsIn } from "./features.ts"
import {
  alphaShareOf,
  type Change,
  hint,
  outOf,
  type Regression,
  type SignalResult,
  suspicious,
} from "./regression.ts"
import { addToTally, emptyTally, type Tally } from "./tally.ts"
import { excessLogE } from "./two-proportions.ts"

export type EndpointsState = {
  readonly checks?: readonly Check[]
  readonly intervals: number
  /** The end of the last interval, where cold instances are allowed for. */
  readonly at?: Instant | undefined
  readonly endpoints: ReadonlyMap<string, Endpoint>
}
export type EndpointOptions = Tolerances & {
  readonly alpha: number
  readonly cold?: ColdAllowance | undefined
}

type Endpoint = Tally & {
  readonly name: string
  readonly alphaShare: number
  /** By feature, the last intervals in which the canary showed it. */
  readonly seenIn: Readonly<Record<string, readonly number[]>>
  readonly regressions: readonly Regression[]
  readonly excused?: Excused | undefined
}

export const noEndpoints: EndpointsState = { intervals: 0, endpoints: new Map() }

const maxEndpoints = 1_000

/** The state after one more interval. */
export function observeEndpoints(
  past: EndpointsState,
  data: EndpointData,
  options: EndpointOptions,
): EndpointsState {
  const endpoints = new Map(past.endpoints)
  const checks = past.checks ?? checksFor(options)
  for (const name of endpointsIn(data)) {
    const known = endpoints.get(name)
    if (!known && endpoints.size >= maxEndpoints) continue
    const counts = { canary: data.canary[name] ?? {}, baseline: data.baseline[name] ?? {} }
    const seenIn = { ...known?.seenIn }
    for (const feature of Object.keys(counts.canary))
      seenIn[feature] = [...(seenIn[feature] ?? []), past.intervals].slice(-maxIntervals)
    const endpoint = {
      name,
      alphaShare: known?.alphaShare ?? alphaShareOf(endpoints.size),
      ...addToTally(known ?? emptyTally, data.weight, counts),
      seenIn,
      excused: known?.excused,
    }
    endpoints.set(
      name,
      excuse({ ...endpoint, regressions: regressionsOf(endpoint, checks, options.alpha) }, options.cold),
    )
  }
  return { checks, intervals: past.intervals + 1, at: options.cold?.at, endpoints }
}

/** Discards the canary's response times if they show a slowdown that cold instances explain. */
function excuse(endpoint: Endpoint, cold: ColdAllowance | undefined): Endpoint {
  const regression = endpoint.regressions.find(isSlowdown)
  if (!regression || !cold || !isExplained(endpoint.total.canary, cold)) return endpoint
  const strata = Object.entries(endpoint.strata).map(([weight, counts]) => [
    weight,
    withoutResponseTimes(counts),
  ])
  const seenIn = Object.entries(endpoint.seenIn).filter(([feature]) => !responseTimes.has(feature))
  return {
    ...endpoint,
    strata: Object.fromEntries(strata),
    total: withoutResponseTimes(endpoint.total),
    seenIn: Object.fromEntries(seenIn),
    regressions: endpoint.regressions.filter((other) => other !== regression),
    excused: { at: cold.at, regression },
  }
}

export function endpointsResult(
  { endpoints, at = 0 }: EndpointsState,
  accept: readonly string[],
): SignalResult {
  const compared = [...endpoints.values()].filter(isComparable)
  const failureRate = (side: keyof Sides<Counts>): Summary => {
    const counts = compared
      .filter(({ name }) => !isAccepted(accept, name, "status"))
      .map(({ total }) => total[side])
    const sum = (matches: Features): number => counts.reduce((all, one) => all + count(one, matches), 0)
    return { value: rateOf({ k: sum(failures), n: sum(responses) }), samples: sum(responses) }
  }
  const [canary, baseline] = [failureRate("canary"), failureRate("baseline")]
  // One endpoint may be removed on purpose; half of the traffic is not, nor is the home page.
  const home =
    compared.find(({ name }) => name === "GET /" && !isAccepted(accept, name, "status"))?.total.canary ?? {}
  const isHomeLost = count(home, failures) >= 2 && count(home, successes) === 0
  const isWidespread = isHomeLost || canary.value - baseline.value >= 0.5
  return {
    unit: "%",
    canary,
    baseline,
    regressions: compared
      .flatMap(({ regressions, excused }) =>
        regressions.some(isSlowdown) ? regressions : [...regressions, ...pendingSlowdown(excused, at)],
      )
      .map((found) => (isWidespread && found.path === "status" ? { ...found, isClear: true } : found)),
    summary:
      compared.length === 0
        ? "no endpoint has had enough requests on both releases to be compared"
        : `no regression found in ${compared.length} ${compared.length === 1 ? "endpoint" : "endpoints"}`,
  }
}

type Observed = Omit<Endpoint, "regressions">

/** Only what works on the baseline can regress, which leaves out new endpoints and scanners' guesses. */
const isComparable = ({ total }: Observed): boolean =>
  Object.keys(total.canary).length > 0 &&
  count(total.baseline, successes) >= Math.max(3, 0.1 * count(total.baseline, responses))

/** The strongest regression of each kind. */
function regressionsOf(endpoint: Observed, checks: readonly Check[], alpha: number): readonly Regression[] {
  if (!isComparable(endpoint)) return []
  const found = checksOf(endpoint, checks)
    .flatMap((check) => runCheck(check, endpoint, alpha) ?? [])
    .sort((a, b) => Number(a.isProven) - Number(b.isProven) || a.logEvidence - b.logEvidence)
  return [...new Map(found.map((regression) => [regression.path, regression])).values()]
}

function checksOf({ name, total }: Observed, checks: readonly Check[]): readonly Check[] {
  const features = Object.keys(total.canary)
  const isFile = name.includes("*.")
  return checks.filter(
    ({ onCanary, skipsFiles }) => !(isFile && skipsFiles) && features.some((one) => onCanary.has(one)),
  )
}

/** A single request can raise a doubt about an endpoint that always worked. */
export const doubtedEndpoints = ({ endpoints, checks = [] }: EndpointsState): readonly Change[] =>
  [...endpoints.values()]
    .filter(({ total }) => count(total.baseline, successes) > 0)
    .flatMap((endpoint) =>
      checksOf(endpoint, checks)
        .filter((check) => excessOf(check, endpoint).logE >= hint)
        .map(({ path }) => ({ endpoint: endpoint.name, path })),
    )

/** `logE` is 0 unless the difference is gross. */
function excessOf(check: Check, { total, strata }: Observed): Sides<Proportion> & { readonly logE: number } {
  const proportions = (counts: Sides<Counts>): Sides<Proportion> => ({
    canary: proportion(counts.canary, check.onCanary, check.among),
    baseline: proportion(counts.baseline, check.onBaseline, check.among),
  })
  const { canary, baseline } = proportions(total)
  const isLarge = isGross(rateOf(canary), rateOf(baseline), check.margin)
  return {
    canary,
    baseline,
    logE: isLarge ? excessLogE(Object.values(strata).map(proportions), check.margin) : 0,
  }
}

function runCheck(check: Check, endpoint: Observed, alpha: number): Regression | undefined {
  const { canary, baseline, logE } = excessOf(check, endpoint)
  if (canary.k < 2 || logE < suspicious) return undefined
  const logEvidence = logE + Math.log(check.share * endpoint.alphaShare)
  const seen = endpoint.total.canary
  const features = Object.keys(seen).filter((feature) => check.onCanary.has(feature))
  const intervals = new Set(features.flatMap((feature) => endpoint.seenIn[feature] ?? [])).size
  const [typical = ""] = features.sort().sort((a, b) => (seen[b] ?? 0) - (seen[a] ?? 0))
  return {
    endpoint: endpoint.name,
    path: check.path,
    because: `${endpoint.name}: ${outOf(canary)} requests ${check.describe(typical)} (baseline ${outOf(baseline)})`,
    counts: { canary: canary.k, baseline: baseline.k },
    isProven: intervals >= check.intervals && logEvidence >= -Math.log(alpha),
    isClear: check.isClear === true,
    // One burst must not end a rollout as "not proven" either.
    logEvidence: intervals >= check.intervals ? logEvidence : Math.min(0, logEvidence),
  }
}

function proportion(counts: Counts, matches: Features, among: Features): Proportion {
  const n = count(counts, among)
  return { k: Math.min(n, count(counts, matches)), n }
}
