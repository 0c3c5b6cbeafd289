import { funnelOf, type Step } from "../../core/judge/signals/funnel.ts"
import { countOf, requestsPerVisitor, type Visits, visitorsOf } from "../../core/judge/signals/visits.ts"
import type { Sides } from "../../core/model/signals.ts"
import { visit, wholeRoute } from "../../core/model/visits.ts"
import type { Rollout } from "../../core/state/rollout.ts"
import type { Interval } from "../../ports/evidence.ts"
import type { Funnel, FunnelStep } from "../contract/dashboard.ts"
import { type EndpointFinding, findingsByEndpoint } from "./findings.ts"
import { checkedIntervals, measurementsIn, shareOfVisitors, visitsIn } from "./visits.ts"

const maxSteps = 10

/** The visits on which the newest check is based. Undefined until both releases have had visitors. */
export function funnelView(rollout: Rollout, intervals: readonly Interval[]): Funnel | undefined {
  const checked = measurementsIn(checkedIntervals(rollout, intervals))
  const visits = visitsIn(checked)
  const visitors = visitorsOf(visits)
  if (visitors.canary === 0 || visitors.baseline === 0) return undefined
  const findings = findingsByEndpoint(rollout, visits)
  const findingOf = ({ endpoint }: Step): EndpointFinding | undefined =>
    findings.get(endpoint)?.find(({ signal }) => signal === "visitors")
  const rankOf = (step: Step): number => {
    const state = findingOf(step)?.state
    return ranks.indexOf(state ?? (step.kind === "public" && !isPage(step) ? "read" : step.kind))
  }
  const all = [...stepsByEndpoint(visits).values()]
  const steps = all
    .toSorted((a, b) => rankOf(a) - rankOf(b) || total(b.reached) - total(a.reached))
    .slice(0, maxSteps)
    .map((step) => viewOf(step, findingOf(step), visits))
  return {
    isBake: rollout.lastEvaluation?.stage === "baking",
    visitors,
    requestsPerVisitor: requestsPerVisitor(visits),
    steps: steps.toSorted((a, b) => widthOf(b) - widthOf(a) || isWrite(a) - isWrite(b)),
    omittedSteps: all.length - steps.length,
  }
}

/** The order in which steps get a place in the funnel. */
const ranks = ["proven", "suspected", "accepted", "write", "private", "public", "read"] as const

/** Of an endpoint that both reads and writes, the step with more evidence of a loss, or else the write. */
export function stepsByEndpoint(visits: Visits): ReadonlyMap<string, Step> {
  const steps = new Map<string, Step>()
  for (const step of funnelOf(visits)) {
    const known = steps.get(step.endpoint)
    if (step.endpoint !== wholeRoute && (!known || step.logE > known.logE)) steps.set(step.endpoint, step)
  }
  return steps
}

function viewOf(step: Step, finding: EndpointFinding | undefined, visits: Visits): FunnelStep {
  const { endpoint, kind, reached, logE } = step
  const proven = logE > 0 ? "lost" : "regression"
  return {
    endpoint,
    kind,
    reached,
    share: shareOfVisitors(visits, reached),
    finding: finding && {
      state: finding.state === "proven" ? proven : finding.state,
      because: finding.because,
    },
  }
}

const total = ({ canary, baseline }: Sides<number>): number => canary + baseline
const isPage = ({ tally }: Step): boolean => total(countOf(tally, visit.page)) > 0
const isWrite = ({ kind }: FunnelStep): number => Number(kind === "write")

/** Keeps a lost step, and a new one, where it belongs on the release that has it. */
const widthOf = ({ share }: FunnelStep): number => share.baseline || share.canary
