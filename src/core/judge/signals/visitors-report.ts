import { alphaShareOf } from "../../model/false-alarms.ts"
import type { Finding } from "../../model/finding.ts"
import { countOfNoun, formatCount, formatNumber } from "../../model/format-numbers.ts"
import { outOf } from "../../model/proportion.ts"
import type { Rule } from "../../model/rule.ts"
import { signalTable } from "../../model/signal-table.ts"
import type { Sides } from "../../model/signals.ts"
import { thresholds } from "../../model/thresholds.ts"
import {
  type Browser,
  browsers,
  inBrowser,
  namesSignIn,
  visit,
  visitLength,
  wholeRoute,
} from "../../model/visits.ts"
import { isRetired } from "../../responses/accepted.ts"
import { is } from "../../responses/rules.ts"
import type { Tally } from "../tally.ts"
import { type Excess, excessOf } from "../unpaired.ts"
import type { Detector } from "./detector.ts"
import { funnelOf, logEIfLost, type Step } from "./funnel.ts"
import { lostSteps, signsIn, suspicious, vanishedSteps } from "./lost-steps.ts"
import { countOf, requestsPerVisitor, routeOf, type Visits, visitorsOf } from "./visits.ts"

/** Parts of the signal's alpha. A page or read is tested as private or as public, so it has a part of both. */
const shares = {
  write: 0.5,
  browsers: 0.15,
  private: 0.1,
  public: 0.1,
  repeats: 0.1,
  loop: 0.025,
  flood: 0.025,
}

/** A service has few writes, so the first ones get more of their part. */
const usualWrites = 4

const { rules } = signalTable.visitors

export const visitorsReport: Detector = ({ visits, endpoints }, { alpha, accept }) => {
  const visitors = visitorsOf(visits)
  if (visitors.canary === 0 || visitors.baseline === 0)
    return {
      findings: [],
      coverage: endpoints.intervals > 0 ? "too-little-data" : "unavailable",
      summary: `no visit began on the ${visitors.canary === 0 ? "canary" : "baseline"}`,
    }
  const funnel = funnelOf(visits)
  const lost = lostSteps(funnel)
  // The few visitors of one browser may miss the replacement that explains a loss in all of them.
  const explained = funnel.filter((step) => step.logE >= suspicious && !lost.includes(step))
  const losses = [
    ...lost.map((step) => lossOf(step, funnel, visits)),
    ...lossesInOneBrowser(visits).filter(
      (loss) => !explained.some(({ endpoint }) => endpoint === loss.endpoint),
    ),
  ]
  const suspected = [
    // An endpoint that was retired on purpose is no longer reached either.
    ...losses.filter(({ endpoint }) => !isRetired(accept, endpoint)),
    ...repeatedWrites(funnel),
    ...loopOf(visits),
    ...floodOf(visits),
  ]
  const isProof = (logEvidence: number): boolean => logEvidence >= -Math.log(alpha)
  const isChecked = funnel.some((step) =>
    isProof(lossOf({ ...step, logE: logEIfLost(step) }, funnel, visits).logEvidence),
  )
  const requests = requestsPerVisitor(visits)
  return {
    findings: [
      ...hintsIn(visits),
      ...suspected.map((one): Finding => (isProof(one.logEvidence) ? { ...one, strength: "proven" } : one)),
    ],
    coverage: isChecked ? "checked" : "too-little-data",
    summary: isChecked
      ? `no loss found among ${formatCount(visitors.canary)} canary visitors with ${formatNumber(requests.canary)} requests each ` +
        `(baseline ${formatCount(visitors.baseline)} with ${formatNumber(requests.baseline)})`
      : `of ${countOfNoun(visitors.canary, "canary visitor")} (baseline ${formatCount(visitors.baseline)}), too few went beyond their first page`,
    figures: {
      unit: "1",
      canary: { value: requests.canary, samples: visitors.canary },
      baseline: { value: requests.baseline, samples: visitors.baseline },
    },
  }
}

/** Writes, and pages behind the sign-in, that few of the canary's visitors have reached so far. */
const hintsIn = (visits: Visits): readonly Finding[] =>
  [undefined, ...browsers].flatMap((browser) => {
    const funnel = funnelOf(visits, browser)
    // Three browsers give chance three more opportunities.
    return vanishedSteps(funnel, (browser ? 1.5 : 1) * Math.log(thresholds.evidence.hint))
      .filter(({ kind }) => (browser ? kind === "write" : kind !== "public"))
      .map((step): Finding => ({ ...lossOf(step, funnel, visits, browser), strength: "hint" }))
  })

const suspect = ({ path, severity }: Rule): Pick<Finding, "path" | "severity" | "strength"> => ({
  path,
  severity,
  strength: "suspected",
})

/** For instance `0 of 212 canary visitors reached POST /checkout (baseline 81 of 640)`. */
export function describeReach(action: string, reached: Sides<number>, visitors: Sides<number>): string {
  // A visit that began during the warm-up can reach an endpoint after it.
  const side = (name: keyof Sides<number>): string =>
    outOf({ k: reached[name], n: Math.max(reached[name], visitors[name]) })
  return `${side("canary")} canary visitors ${action} (baseline ${side("baseline")})`
}

function alphaShareOfStep(step: Step, funnel: readonly Step[]): number {
  const isWrite = step.kind === "write"
  const rank = funnel
    .filter(({ kind }) => (kind === "write") === isWrite)
    .findIndex(({ endpoint }) => endpoint === step.endpoint)
  return isWrite ? alphaShareOf(rank, usualWrites) : alphaShareOf(rank)
}

function lossOf(step: Step, funnel: readonly Step[], visits: Visits, browser?: Browser): Finding {
  const action = `reached ${step.endpoint}${step.kind === "private" ? " after signing in" : ""}`
  const visitors = countOf(routeOf(visits), inBrowser(visit.began, browser))
  const share = browser ? shares.browsers / browsers.length : shares[step.kind]
  return {
    endpoint: step.endpoint,
    ...suspect(rules.lostStep),
    because: describeReach(browser ? `with ${browser} ${action}` : action, step.reached, visitors),
    counts: step.reached,
    logEvidence: step.logE + Math.log(share * alphaShareOfStep(step, funnel)),
  }
}

const lossesInOneBrowser = (visits: Visits): readonly Finding[] =>
  browsers.flatMap((browser) => {
    const funnel = funnelOf(visits, browser)
    return lostSteps(funnel)
      .filter(({ kind }) => kind === "write")
      .map((step) => lossOf(step, funnel, visits, browser))
  })

/** Visitors try a write again, and no longer get to where it led. A form with more steps only does the former. */
function repeatedWrites(funnel: readonly Step[]): readonly Finding[] {
  const isPageLost = vanishedSteps(funnel).some(({ kind }) => kind !== "write")
  return funnel.flatMap((step) => {
    const { endpoint, kind, tally } = step
    const isSignIn = namesSignIn(endpoint)
    if (kind !== "write" || endpoint === wholeRoute || !(isSignIn ? !signsIn(funnel, 0.75) : isPageLost))
      return []
    const excess = suspiciousExcess(tally, visit.write, { canary: visit.again, baseline: visit.again }, 0.15)
    if (!excess) return []
    const outcome = isSignIn ? "were sent back to the form or tried again" : "sent it again"
    return {
      endpoint,
      ...suspect(rules.repeatedWrite),
      because: `${outOf(excess.canary)} canary visitors who sent ${endpoint} ${outcome} (baseline ${outOf(excess.baseline)})`,
      counts: { canary: excess.canary.k, baseline: excess.baseline.k },
      logEvidence: excess.logE + Math.log(shares.repeats * alphaShareOfStep(step, funnel)),
    }
  })
}

/** Visits of 64 to 1,024 requests, each compared with the baseline's visits of an eighth of that. */
const floodBits = [6, 7, 8, 9, 10]

function floodOf(visits: Visits): readonly Finding[] {
  return floodBits.flatMap((bits) => {
    const lengths = { canary: visitLength(bits), baseline: visitLength(bits - 3) }
    const excess = suspiciousExcess(routeOf(visits), visit.began, lengths, 0.05)
    if (!excess) return []
    const because =
      `${outOf(excess.canary)} canary visitors sent at least ${formatCount(2 ** bits)} requests, ` +
      `most often ${mostFrequent(visits, visit.requests)} (baseline: ${outOf(excess.baseline)} sent at least ${2 ** (bits - 3)})`
    return tooManyRequests(excess, because, shares.flood / floodBits.length)
  })
}

function loopOf(visits: Visits): readonly Finding[] {
  const excess = suspiciousExcess(
    routeOf(visits),
    visit.began,
    { canary: visit.looped, baseline: visit.looped },
    0.02,
  )
  if (!excess) return []
  const because = `${outOf(excess.canary)} canary visitors requested ${mostFrequent(visits, visit.looped)} in a loop (baseline ${outOf(excess.baseline)})`
  return [tooManyRequests(excess, because, shares.loop)]
}

const tooManyRequests = ({ canary, baseline, logE }: Excess, because: string, share: number): Finding => ({
  endpoint: "",
  ...suspect(rules.tooManyRequests),
  because,
  counts: { canary: canary.k, baseline: baseline.k },
  logEvidence: logE + Math.log(share),
})

/** The endpoint that has a feature most often on the canary. */
function mostFrequent(visits: Visits, feature: string): string {
  const named = [...visits].filter(([endpoint]) => endpoint !== wholeRoute)
  const [first] = named.toSorted(([, a], [, b]) => countOf(b, feature).canary - countOf(a, feature).canary)
  return first?.[0] ?? "a new endpoint"
}

/** Undefined unless the visitors with a feature are suspiciously more frequent on the canary. */
function suspiciousExcess(
  tally: Tally,
  among: string,
  features: Sides<string>,
  margin: number,
): Excess | undefined {
  const criterion = {
    among: is(among),
    onCanary: is(features.canary),
    onBaseline: is(features.baseline),
    margin,
  }
  const excess = excessOf(criterion, tally)
  return excess.logE < suspicious ? undefined : excess
}
