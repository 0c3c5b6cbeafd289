import { strongestOfEach } from "../../findings/judgement.ts"
import { alphaShareOf } from "../../model/false-alarms.ts"
import type { Finding } from "../../model/finding.ts"
import { rateOf } from "../../model/proportion.ts"
import type { Counts, Sides } from "../../model/signals.ts"
import { thresholds } from "../../model/thresholds.ts"
import type { Instant } from "../../model/time.ts"
import { minSlowdownMs, type OutcomeRule, type Tolerances } from "../../responses/outcome-rules.ts"
import { responses, responseTimes, successes } from "../../responses/outcomes.ts"
import { count, responseRules } from "../../responses/rules.ts"
import { addToTally, emptyTally, type Tally } from "../tally.ts"
import { unpairedFinding } from "../unpaired.ts"
import { type ColdSlowdown, isExplained } from "../warmth.ts"
import { type EndpointData, endpointsIn } from "./features.ts"
import { medianMs, rulesOutDoubling, slowerThan } from "./response-times.ts"

/** The outcomes of requests by endpoint, in the order in which the endpoints were first seen. */
export type Endpoints = {
  readonly intervals: number
  /** The end of the last interval, where cold instances are allowed for. */
  readonly at?: Instant | undefined
  readonly byName: ReadonlyMap<string, Endpoint>
}

export type EndpointOptions = {
  readonly alpha: number
  readonly tolerances: Tolerances
  readonly rules: readonly OutcomeRule[]
  readonly cold?: { readonly at: Instant; readonly slowdown: ColdSlowdown } | undefined
}

export type Endpoint = Observed & { readonly findings: readonly Finding[] }

type Observed = Tally & {
  readonly name: string
  readonly alphaShare: number
  /** By feature, the last intervals in which the canary showed it. */
  readonly seenIn: Readonly<Record<string, readonly number[]>>
  /** The last slowdown that was put down to cold instances. */
  readonly excused?: { readonly at: Instant; readonly finding: Finding } | undefined
}

export const noEndpoints: Endpoints = { intervals: 0, byName: new Map() }

const maxEndpoints = 1_000
const { evidence, earlyEnd } = thresholds

/** The state after one more interval. */
export function observeEndpoints(past: Endpoints, data: EndpointData, options: EndpointOptions): Endpoints {
  const byName = new Map(past.byName)
  for (const name of endpointsIn(data)) {
    const known = byName.get(name)
    if (!known && byName.size >= maxEndpoints) continue
    const counts = { canary: data.canary[name] ?? {}, baseline: data.baseline[name] ?? {} }
    const seenIn = { ...known?.seenIn }
    for (const feature of Object.keys(counts.canary))
      seenIn[feature] = [...(seenIn[feature] ?? []), past.intervals].slice(-evidence.slowIntervals)
    const observed = {
      name,
      alphaShare: known?.alphaShare ?? alphaShareOf(byName.size),
      ...addToTally(known ?? emptyTally, data.weight, counts),
      seenIn,
      excused: known?.excused,
    }
    byName.set(name, excuse(tested(observed, options), options))
  }
  return { intervals: past.intervals + 1, at: options.cold?.at, byName }
}

/** Only what works on the baseline can get worse, which leaves out new endpoints and scanners' guesses. */
export const isComparable = ({ total }: Tally): boolean =>
  Object.keys(total.canary).length > 0 &&
  count(total.baseline, successes) >= Math.max(3, 0.1 * count(total.baseline, responses))

export const isSlowdown = ({ variant, strength }: Finding): boolean =>
  variant === "slower" && strength !== "hint"

/** A single request can be a hint about an endpoint that always worked. */
function tested(endpoint: Observed, options: EndpointOptions): Endpoint {
  const { name, total, seenIn, alphaShare } = endpoint
  if (count(total.baseline, successes) === 0) return { ...endpoint, findings: [] }
  const features = Object.keys(total.canary)
  const isFile = name.includes("*.")
  const standard = {
    hint: Math.log(evidence.hint),
    suspected: isComparable(endpoint) ? Math.log(evidence.suspicion) : Number.POSITIVE_INFINITY,
    proven: -Math.log(options.alpha),
  }
  const findings = options.rules
    .filter(({ onCanary, skipsFiles }) => !(isFile && skipsFiles) && features.some(onCanary))
    .flatMap(
      (rule) =>
        unpairedFinding(rule, name, endpoint, {
          ...standard,
          alphaShare: rule.share * alphaShare,
          isLasting: (states) =>
            new Set(states.flatMap((state) => seenIn[state] ?? [])).size >= rule.intervals,
        }) ?? [],
    )
  return { ...endpoint, findings: strongestOfEach([...possibleSlowdown(endpoint, options), ...findings]) }
}

/** With widely varying times, a slowdown is slow to give a hint, so it is one until it has been ruled out. */
function possibleSlowdown(
  { name, total, excused }: Observed,
  { tolerances }: EndpointOptions,
): readonly Finding[] {
  const ms = minSlowdownMs(tolerances)
  const [canary, baseline] = [slowerThan(total.canary, ms), slowerThan(total.baseline, ms / 2)]
  const hasRequests =
    excused !== undefined || (canary.n >= earlyEnd.slowRequests && baseline.n >= canary.n / 10)
  const wouldMatter = Math.max(rateOf(canary), rateOf(baseline)) >= 0.1
  if (!hasRequests || !wouldMatter || rulesOutDoubling(total)) return []
  const { path, severity } = responseRules.slower
  return [
    {
      endpoint: name,
      path,
      variant: "slower",
      severity,
      strength: "hint",
      because: `${name}: its response times do not rule out a slowdown yet`,
      counts: { canary: canary.k, baseline: baseline.k },
      logEvidence: Number.NEGATIVE_INFINITY,
    },
  ]
}

/** Discards the canary's response times if they show a slowdown that cold instances explain. */
function excuse(endpoint: Endpoint, options: EndpointOptions): Endpoint {
  const { cold } = options
  const finding = endpoint.findings.find(isSlowdown)
  if (!finding || !cold || !isExplained(cold.slowdown, medianMs(endpoint.total.canary))) return endpoint
  const strata = Object.entries(endpoint.strata).map(([weight, counts]) => [weight, withoutTimes(counts)])
  const rest = {
    ...endpoint,
    strata: Object.fromEntries(strata),
    total: withoutTimes(endpoint.total),
    seenIn: withoutResponseTimes(endpoint.seenIn),
    excused: { at: cold.at, finding },
  }
  return tested(rest, options)
}

const withoutResponseTimes = <T>(byFeature: Readonly<Record<string, T>>): Record<string, T> =>
  Object.fromEntries(Object.entries(byFeature).filter(([feature]) => !responseTimes(feature)))

const withoutTimes = ({ canary, baseline }: Sides<Counts>): Sides<Counts> => ({
  canary: withoutResponseTimes(canary),
  baseline,
})
