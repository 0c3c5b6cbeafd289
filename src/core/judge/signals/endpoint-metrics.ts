import type { EndpointMetric } from "../../model/endpoint-metrics.ts"
import { formatPercent } from "../../model/format-numbers.ts"
import type { Verdict } from "../../model/verdict.ts"
import { visit } from "../../model/visits.ts"
import { expectation, fewerLogE, reachOf, withSidesSwapped } from "./reach.ts"
import { describeReach } from "./visitors-report.ts"
import { countOf, tallyOf, type Visits, visitorsOf } from "./visits.ts"

/** The verdict of a metric that counts the visitors who reach an endpoint successfully. */
export function endpointMetricVerdict(
  visits: Visits,
  { name, source: { endpoint }, worse, critical, tolerateRatio, tolerateDelta }: EndpointMetric,
  alpha: number,
): Verdict {
  const verdict = { metric: name, critical, unit: "%", controlAlsoBad: false } as const
  const visitors = visitorsOf(visits)
  if (visitors.canary === 0 || visitors.baseline === 0) {
    const because = `no visit has begun on the ${visitors.canary === 0 ? "canary" : "baseline"}`
    return { ...verdict, kind: "unsure", because, logEvidence: 0 }
  }
  const tally = tallyOf(visits, endpoint)
  const reached = countOf(tally, visit.succeeded)
  const usual = Math.min(1, Math.max(1, reached.baseline) / visitors.baseline)
  const limit =
    worse === "down"
      ? Math.max(0, usual - tolerateDelta) / (1 + tolerateRatio)
      : usual * (1 + tolerateRatio) + tolerateDelta
  const ratio = limit / usual
  const reach = reachOf(visits, tally, [visit.succeeded], worse)
  const logEvidence =
    worse === "down" ? fewerLogE(reach, ratio) : fewerLogE(withSidesSwapped(reach), 1 / ratio)
  const { observed, expected } = expectation(reach)
  const isWithin =
    worse === "down" ? observed > 0 && observed >= ratio * expected : observed <= ratio * expected
  const numbers = describeReach(`reached ${endpoint} successfully`, reached, visitors)
  const isUnseen = reached.canary + reached.baseline === 0
  return {
    ...verdict,
    kind: logEvidence >= -Math.log(alpha) ? "worse" : isWithin ? "ok" : "unsure",
    because: isUnseen
      ? `${numbers}; if visitors do get there, compare its spelling with the endpoints on the rollout's page`
      : `${numbers}; the ${worse === "down" ? "minimum" : "maximum"} is ${formatPercent(limit)}`,
    canary: { value: Math.min(1, reached.canary / visitors.canary), samples: visitors.canary },
    control: { value: Math.min(1, reached.baseline / visitors.baseline), samples: visitors.baseline },
    limit: Math.abs(limit - usual),
    logEvidence: Math.max(0, logEvidence),
  }
}
