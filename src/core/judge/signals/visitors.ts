import { isGross, type Proportion, rateOf } from "../../model/proportion.ts"
import type { Counts, Sides } from "../../model/signals.ts"
import { namesSignIn, visit, visitLength, wholeRoute } from "../../model/visits.ts"
import { isAccepted } from "../../responses/accepted.ts"
import { formatCount, formatNumber } from "../format-numbers.ts"
import { funnelOf, type Step } from "./funnel.ts"
import { lostSteps, signsIn, vanishedSteps } from "./lost-steps.ts"
import { alphaShareOf, outOf, type Regression, type SignalResult, suspicious } from "./regression.ts"
import type { Tally } from "./tally.ts"
import { excessLogE } from "./two-proportions.ts"
import { countOf, routeOf, type Visits, visitorsOf } from "./visits.ts"

/** Parts of the signal's alpha. A page or read is tested as private or as public, so it has a part of both. */
const shares = { write: 0.6, private: 0.1, public: 0.1, repeats: 0.1, requests: 0.1 }

/** A service has few writes, so the first ones get more of their part. */
const usualWrites = 4

/** `logEvidence` is corrected for the number of checks. */
type Finding = Omit<Regression, "isProven" | "isClear">

/** Undefined until both releases have had visitors. */
export function visitorsResult(
  visits: Visits,
  alpha: number,
  accept: readonly string[],
): SignalResult | undefined {
  const visitors = visitorsOf(visits)
  if (visitors.canary === 0 || visitors.baseline === 0) return undefined
  const funnel = funnelOf(visits)
  const findings = [
    // An endpoint that was retired on purpose is no longer reached either.
    ...lostSteps(funnel)
      .filter(({ endpoint }) => !isAccepted(accept, endpoint, "status"))
      .map((step) => lossOf(step, funnel, visitors)),
    ...repeatedWrites(funnel),
    ...floodOf(visits),
  ]
  const requests = requestsPerVisitor(visits)
  return {
    unit: "1",
    canary: { value: requests.canary, samples: visitors.canary },
    baseline: { value: requests.baseline, samples: visitors.baseline },
    regressions: findings.map((finding) => ({
      ...finding,
      isProven: finding.logEvidence >= -Math.log(alpha),
      isClear: false,
    })),
    summary:
      `no loss found among ${formatCount(visitors.canary)} canary visitors with ${formatNumber(requests.canary)} requests each ` +
      `(baseline ${formatCount(visitors.baseline)} with ${formatNumber(requests.baseline)})`,
  }
}

/** For instance `0 of 212 canary visitors reached POST /checkout (baseline 81 of 640)`. */
export function describeReach(action: string, reached: Sides<number>, visitors: Sides<number>): string {
  // A visit that began during the warm-up can reach an endpoint after it.
  const side = (name: keyof Sides<number>): string =>
    outOf({ k: reached[name], n: Math.max(reached[name], visitors[name]) })
  return `${side("canary")} canary visitors ${action} (baseline ${side("baseline")})`
}

function alphaShareOfStep(step: Step, funnel: readonly Step[]): number {
  const isWrite = step.kind === "write"
  const rank = funnel.filter(({ kind }) => (kind === "write") === isWrite).indexOf(step)
  return isWrite ? alphaShareOf(rank, usualWrites) : alphaShareOf(rank)
}

const lossOf = (step: Step, funnel: readonly Step[], visitors: Sides<number>): Finding => ({
  endpoint: step.endpoint,
  path: "visitors",
  because: describeReach(
    `reached ${step.endpoint}${step.kind === "private" ? " after signing in" : ""}`,
    step.reached,
    visitors,
  ),
  counts: step.reached,
  logEvidence: step.logE + Math.log(shares[step.kind] * alphaShareOfStep(step, funnel)),
})

/** Visitors try a write again, and no longer get to where it led. A form with more steps only does the former. */
function repeatedWrites(funnel: readonly Step[]): readonly Finding[] {
  const isPageLost = vanishedSteps(funnel).some(({ kind }) => kind !== "write")
  return funnel.flatMap((step) => {
    const { endpoint, kind, tally } = step
    const isSignIn = namesSignIn(endpoint)
    if (kind !== "write" || endpoint === wholeRoute || !(isSignIn ? !signsIn(funnel, 0.75) : isPageLost))
      return []
    const excess = excessOf(tally, visit.write, { canary: visit.again, baseline: visit.again }, 0.15)
    if (!excess) return []
    const outcome = isSignIn ? "were sent back to the form or tried again" : "sent it again"
    return {
      endpoint,
      path: "visitors",
      because: `${outOf(excess.canary)} canary visitors who sent ${endpoint} ${outcome} (baseline ${outOf(excess.baseline)})`,
      counts: { canary: excess.canary.k, baseline: excess.baseline.k },
      logEvidence: excess.logE + Math.log(shares.repeats * alphaShareOfStep(step, funnel)),
    }
  })
}

/** Visits of 64 to 1,024 requests, each compared with the baseline's visits of an eighth of that. */
const floodBits = [6, 7, 8, 9, 10]

/** A loop in the front end. */
function floodOf(visits: Visits): readonly Finding[] {
  const found = floodBits.flatMap((bits): readonly Finding[] => {
    const lengths = { canary: visitLength(bits), baseline: visitLength(bits - 3) }
    const excess = excessOf(routeOf(visits), visit.began, lengths, 0.05)
    if (!excess) return []
    const requestsTo = ([, tally]: readonly [string, Tally]): number => countOf(tally, visit.requests).canary
    const [busiest] = [...visits].reduce((most, one) => (requestsTo(one) > requestsTo(most) ? one : most))
    return [
      {
        endpoint: "",
        path: "requests",
        because:
          `${outOf(excess.canary)} canary visitors sent at least ${formatCount(2 ** bits)} requests, most often ${busiest} ` +
          `(baseline: ${outOf(excess.baseline)} sent at least ${2 ** (bits - 3)})`,
        counts: { canary: excess.canary.k, baseline: excess.baseline.k },
        logEvidence: excess.logE + Math.log(shares.requests / floodBits.length),
      },
    ]
  })
  return found.toSorted((a, b) => b.logEvidence - a.logEvidence).slice(0, 1)
}

/** Undefined unless the visitors with a feature are suspiciously more frequent on the canary. */
function excessOf(
  { strata, total }: Tally,
  among: string,
  features: Sides<string>,
  margin: number,
): (Sides<Proportion> & { readonly logE: number }) | undefined {
  const proportions = (counts: Sides<Counts>): Sides<Proportion> => {
    const side = (name: keyof Sides<Counts>): Proportion => {
      const n = counts[name][among] ?? 0
      return { k: Math.min(n, counts[name][features[name]] ?? 0), n }
    }
    return { canary: side("canary"), baseline: side("baseline") }
  }
  const { canary, baseline } = proportions(total)
  if (!isGross(rateOf(canary), rateOf(baseline), margin)) return undefined
  const logE = excessLogE(Object.values(strata).map(proportions), margin)
  return logE < suspicious ? undefined : { canary, baseline, logE }
}

function requestsPerVisitor(visits: Visits): Sides<number> {
  const side = (name: keyof Sides<number>): number =>
    [...visits.values()].reduce((sum, tally) => sum + countOf(tally, visit.requests)[name], 0) /
    visitorsOf(visits)[name]
  return { canary: side("canary"), baseline: side("baseline") }
}
