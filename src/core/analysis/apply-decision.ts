import { blockerOf } from "../conditions/blockers.ts"
import { autonomyOf } from "../decision/autonomy.ts"
import { stopsRelease } from "../decision/decide-action.ts"
import type { Draft } from "../evolve/draft.ts"
import type { Duration } from "../model/time.ts"
import { unreachable } from "../model/unreachable.ts"
import { advanceStep } from "../rollout/advance.ts"
import { cannotRollBack, endPassingHold, holdRollout, propose } from "../rollout/hold.ts"
import { fallbackPool, rollBackInconclusive } from "../rollout/rollback.ts"
import { stop } from "../rollout/stop.ts"
import { proposedStop } from "../state/proposal.ts"
import { type Decision, type Hold, type Rollout, regionPolicy } from "../state/rollout.ts"
import type { Check } from "./check.ts"
import type { Outcome } from "./choose-action.ts"
import { leansTowardsWorse } from "./undecided.ts"

/** For a region that has no comparison, and so no timeout of its own. */
const defaultNoDataTimeout: Duration = 10 * 60_000

/** Takes the action, or proposes it to an operator, as far as the policy's autonomy allows. */
export function applyDecision(draft: Draft, check: Check, { decision, isDue }: Outcome): void {
  const rollout = draft.rollout(check.rollout.number)
  if (!rollout) return
  const isRecordedOnly = isDryRun(draft, rollout, decision)
  // A proposed halt or rollback stays until it is answered, or until the release is stopped.
  if (proposedStop(rollout) && (isRecordedOnly || !stopsRelease(decision.action))) return
  if (isRecordedOnly) {
    const autonomy = autonomyOf(draft, rollout, "advance") === "manual" ? "manual" : "auto"
    return advance(draft, rollout, { ...decision, action: "advance", autonomy }, isDue)
  }
  switch (decision.action) {
    case "rollback":
    case "halt":
      return failsAloneInOutage(draft, rollout) ? undefined : stop(draft, rollout, decision)
    case "hold":
      return holdRollout(draft, rollout, holdFor(draft, check, decision.because))
    case "extend":
      endPassingHold(draft, rollout)
      if (isDue) extend(draft, rollout, check, decision)
      return
    case "advance":
      return advance(draft, rollout, decision, isDue)
    default:
      return unreachable(decision.action)
  }
}

/** Without a baseline, only fixed limits judge a release, and an outage that an experiment has shown exceeds them. */
const failsAloneInOutage = (draft: Draft, { suspicion, region, from = 0 }: Rollout): boolean =>
  suspicion?.step === "reported" && suspicion.cause === "external" && !draft.region(region)?.weights[from]

/** Whether a decision is only recorded. Holding and extending delay an advance, so they follow its setting. */
const isDryRun = (draft: Draft, rollout: Rollout, { action }: Decision): boolean =>
  autonomyOf(draft, rollout, action === "hold" || action === "extend" ? "advance" : action) === "dry-run"

function advance(draft: Draft, rollout: Rollout, decision: Decision, isDue: boolean): void {
  const blocker = isDue ? blockerOf(draft, "advance", rollout) : undefined
  if (blocker) {
    const then = "the rollout continues when this is lifted"
    return holdRollout(draft, rollout, { ...keepsWeight, ...blocker, then })
  }
  endPassingHold(draft, rollout)
  const current = draft.rollout(rollout.number)
  if (!isDue || !current || current.phase.name === "holding") return
  if (decision.autonomy === "auto") advanceStep(draft, current)
  else propose(draft, current, decision)
}

const keepsWeight = { until: undefined, proposal: undefined, weight: "frozen" } as const

const needsApproval = (because: string): Hold => ({
  ...keepsWeight,
  why: "unsure",
  because,
  then: "an operator must approve it or roll it back",
  proposal: "advance",
})

/** The table holds a rollout if the baseline is failing, if data is missing, or to involve an operator. */
function holdFor(draft: Draft, { rollout, decisive, fact }: Check, because: string): Hold {
  if (decisive.some(({ controlAlsoBad }) => controlAlsoBad))
    return {
      ...keepsWeight,
      why: "baseline-unhealthy",
      because,
      then: "the rollout continues when the baseline recovers",
    }
  if (!fact.sourceBroken && decisive.every(({ kind }) => kind !== "nodata")) return needsApproval(because)
  return {
    ...keepsWeight,
    why: "no-data",
    because,
    until: draft.at + (regionPolicy(rollout).compare?.noDataTimeout ?? defaultNoDataTimeout),
    then: "traffic returns to the previous release; nothing is locked",
  }
}

/** After the last extension, an inconclusive rollout is rolled back where that is safe, and otherwise held. */
function extend(draft: Draft, rollout: Rollout, { window, decisive }: Check, decision: Decision): void {
  if (!window) return
  if (window.extensions < (regionPolicy(rollout).compare?.extensions ?? 0))
    return draft.conclude(
      { type: "window-extended", rollout: rollout.number, extensions: window.extensions + 1 },
      "not enough evidence yet",
    )
  const mayRollBack =
    fallbackPool(draft.state, rollout) !== undefined &&
    !cannotRollBack(draft, rollout) &&
    autonomyOf(draft, rollout, "rollback") === "auto"
  if (decision.rule === "undecided" && mayRollBack && !draft.limits.noAutomaticRollback)
    return rollBackInconclusive(draft, rollout, decision.because)
  const because =
    decision.rule === "ramp" ? decision.because : "still not enough evidence after the last extension"
  const weight = mayRollBack && leansTowardsWorse(decisive) ? "zero" : "frozen"
  holdRollout(draft, rollout, { ...needsApproval(because), weight })
}
