import { autonomyOf } from "../decision/autonomy.ts"
import { actionFor } from "../decision/decide-action.ts"
import type { Draft } from "../evolve/draft.ts"
import type { DecisionTable } from "../model/policy.ts"
import { suspectedCrashes } from "../releases/crash-rule.ts"
import { errorVerdict, escapeFailingBaseline } from "../rollout/failing-baseline.ts"
import { cannotRollBack } from "../rollout/hold.ts"
import { isOverruled, overruledRules } from "../rollout/overruled.ts"
import type { Decision } from "../state/rollout.ts"
import { enoughEvidence } from "../state/rollout.ts"
import { isExperimenting } from "../state/suspicion.ts"
import { mayHaveBrokenBaseline } from "../watch/shared-harm.ts"
import type { Check } from "./check.ts"
import { undecided } from "./undecided.ts"

/** `isDue`: an advance or an extension takes effect now. Other actions always do. */
export type Outcome = { readonly decision: Decision; readonly isDue: boolean }

/** The product's main decision. Undefined if the check must be ignored. */
export function chooseAction(draft: Draft, check: Check): Outcome | undefined {
  const usual = limitByRamp(draft, check, consultTable(draft, check))
  const early = leaveFailingBaseline(draft, check, usual)
  if (early) return { decision: early, isDue: true }
  if (onlyLacksReplacedBaseline(check, usual)) return undefined
  if (check.sufficiency?.isEnough && (usual.action === "advance" || usual.action === "extend"))
    return {
      decision: decisionOf(draft, check, "advance", enoughEvidence, check.sufficiency.because),
      isDue: true,
    }
  if (check.isOver) return { decision: settleUndecided(draft, check, usual), isDue: true }
  return { decision: usual, isDue: check.rampBudget?.enough === true && usual.action === "advance" }
}

/** The policy's decision table turns the verdicts into an action, and autonomy says who may take it. */
function consultTable(draft: Draft, check: Check): Decision {
  const { rollout, decisive, fact } = check
  if (decisive.length === 0 && !fact.sourceBroken)
    return decisionOf(draft, check, "advance", "none", "no metrics apply here, and no instance is failing")
  const { action, rule, because } = actionFor(tableFor(check), decisive, {
    sourceBroken: fact.sourceBroken,
    failingInstances: describeFailingInstances(draft, check),
    isIrreversible: cannotRollBack(draft, rollout),
  })
  const overruled = check.verdicts.filter((one) => isOverruled(rollout, one))
  const reason =
    action === "advance" && overruled.length > 0
      ? `nothing is worse except what an operator has overruled: ${overruled.map(({ metric }) => metric).join(", ")}`
      : because
  return decisionOf(draft, check, action, rule, reason)
}

/** Without the rows that an operator has overruled, unless a metric has become worse since. */
function tableFor({ rollout, decisive }: Check): DecisionTable {
  const table = rollout.policy.decisions
  const overruled = overruledRules(rollout)
  if (overruled.length === 0 || decisive.some(({ kind }) => kind === "worse")) return table
  return {
    rules: table.rules.filter(({ id }) => !overruled.includes(id)),
    fallback: overruled.includes("default") ? "hold" : table.fallback,
  }
}

/** The budget of a ramp decides between advancing and extending; other actions stay as the table says. */
function limitByRamp(draft: Draft, check: Check, decision: Decision): Decision {
  const { rampBudget } = check
  if (!rampBudget || (decision.action !== "advance" && decision.action !== "extend")) return decision
  return decisionOf(draft, check, rampBudget.enough ? "advance" : "extend", "ramp", rampBudget.because)
}

/** A clearly better canary does not wait for its window while users suffer on the baseline. */
function leaveFailingBaseline(draft: Draft, check: Check, decision: Decision): Decision | undefined {
  const { rollout, fact, hasKnownTraffic } = check
  if (!hasKnownTraffic || fact.sourceBroken || isExperimenting(rollout)) return undefined
  const baselineErrors = errorVerdict(rollout, fact.verdicts)?.control?.value ?? 1
  if (fact.assessment?.wasHealthy && mayHaveBrokenBaseline(draft, rollout, baselineErrors)) return undefined
  return escapeFailingBaseline(draft, rollout, fact.verdicts, decision)
}

/** A baseline that is down provides no data, which must not hold the step that replaces it. */
const onlyLacksReplacedBaseline = ({ rollout, window }: Check, { action }: Decision): boolean =>
  rollout.expedited === true && action === "hold" && window === undefined

/** A window without a verdict advances when little harm is possible. A ramp has its own budget. */
function settleUndecided(draft: Draft, check: Check, decision: Decision): Decision {
  if (decision.action !== "extend" || decision.rule === "ramp") return decision
  const result = undecided(check.rollout, check.phase, check.decisive)
  if (!result) return decision
  return decisionOf(draft, check, result.goesOn ? "advance" : "extend", "undecided", result.because)
}

const decisionOf = (
  draft: Draft,
  { rollout }: Check,
  action: Decision["action"],
  rule: string,
  because: string,
): Decision => ({ action, rule, because, autonomy: autonomyOf(draft, rollout, action) })

/**
 * Evidence without monitoring: repeated crashes, or most instances failing probes or connections. If the old
 * pool fails too, a machine or the database may be lost, so the release is not flagged.
 */
function describeFailingInstances(
  draft: Draft,
  { rollout, fact: { refusing = [] } }: Check,
): string | undefined {
  const crashes = suspectedCrashes(draft.state, rollout, draft.at)
  if (crashes !== undefined) return crashes
  const instances = Object.values(draft.region(rollout.region)?.instances ?? {}).filter(
    ({ retired, process }) => !retired && process === undefined,
  )
  // A platform checks its members from their own machine, so only it can tell a lost machine from a bad release.
  const unready = instances.filter(
    ({ state, id, group }) => state === "unready" || (!group && refusing.includes(id)),
  )
  // Probes notice a lost machine at one instance after the other, within a round.
  const { every, timeout } = rollout.policy.run.health
  const lastRound = draft.at - every - timeout
  const failingCanaries = unready.filter(
    ({ pool, id, unreadyAt = 0 }) =>
      pool === rollout.number && (unreadyAt < lastRound || refusing.includes(id)),
  ).length
  const failingBaselines = unready.filter(({ pool }) => pool === rollout.from).length
  const canaries = instances.filter(({ pool }) => pool === rollout.number).length
  return failingCanaries * 2 > canaries && failingCanaries > failingBaselines
    ? `${failingCanaries} of its ${canaries} instances fail their health check or refuse connections`
    : undefined
}
