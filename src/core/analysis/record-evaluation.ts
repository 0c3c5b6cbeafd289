import { blockerOf } from "../conditions/blockers.ts"
import type { Draft } from "../evolve/draft.ts"
import { enabledSignals } from "../model/signals.ts"
import { isSuccessPostponed } from "../rollout/advance.ts"
import type { Window } from "../state/rollout.ts"
import { type Decision, type Evaluation, endsEarly, enoughEvidence, requiredTime } from "../state/rollout.ts"
import type { Check } from "./check.ts"
import type { Outcome } from "./choose-action.ts"
import { describeGaps } from "./unmeasured.ts"

/** Adds the check to the journal if it is worth keeping; checks happen twice a second. */
export function recordEvaluation(draft: Draft, check: Check, outcome: Outcome): void {
  const { rollout, fact, verdicts, decisive, hints, gaps } = check
  const evaluation: Evaluation = {
    number: rollout.evaluations + 1,
    at: draft.at,
    stage: fact.stage,
    verdicts: verdicts.filter((verdict) => verdict.kind !== "nodata" || decisive.includes(verdict)),
    decision: withGaps(check, outcome.decision),
    evidence: fact.evidence,
    ...(hints.length > 0 && { hints }),
    ...(gaps.length > 0 && { gaps }),
    ...(fact.traffic && endsEarly(rollout, check.phase) && { requests: fact.traffic.canary }),
  }
  const isWorthKeeping =
    differs(evaluation, rollout.lastEvaluation) ||
    hasProgressed(check) ||
    changesEstimate(check) ||
    endsWindow(draft, check, outcome)
  if (!isWorthKeeping) return
  draft.conclude(
    { type: "evaluated", rollout: rollout.number, observed: fact.observed, evaluation, ...estimateOf(check) },
    evaluation.decision.because,
  )
}

const differs = ({ stage, decision, verdicts }: Evaluation, last: Evaluation | undefined): boolean =>
  !last ||
  last.stage !== stage ||
  last.decision.rule !== decision.rule ||
  last.verdicts.length !== verdicts.length ||
  last.verdicts.some(({ kind }, index) => kind !== verdicts[index]?.kind)

/** Ten evaluations per window, and ever fewer after it, because an approval may take days. */
const hasProgressed = ({ window, fact }: Check): boolean =>
  window !== undefined &&
  fact.observed - window.observed >= Math.max(window.needed / 10, window.observed / 10, 1_000)

const estimateOf = ({ sufficiency }: Check): Pick<Window, "expected"> =>
  sufficiency?.isEnough === false && sufficiency.expected !== undefined
    ? { expected: sufficiency.expected }
    : {}

/** The recorded estimate is off by a fifth, or has passed. */
function changesEstimate(check: Check): boolean {
  const { window, fact, sufficiency } = check
  if (!window || sufficiency?.isEnough !== false || fact.observed - window.observed < 5_000) return false
  const [recorded, present] = [window.expected ?? window.needed, sufficiency.expected ?? window.needed]
  return Math.abs(present - recorded) > recorded / 5 || (recorded < fact.observed && recorded < present)
}

/** The first evaluation at the end of a window, or the one on which the rollout advances. */
function endsWindow(draft: Draft, { rollout, window, fact }: Check, { decision, isDue }: Outcome): boolean {
  if (!isDue || fact.observed <= (window?.observed ?? 0)) return false
  // A change of the rule is recorded anyway, and an approval would be voided twice a second.
  if (decision.rule === enoughEvidence && rollout.phase.name === "holding") return false
  if (
    fact.stage === "baking" &&
    decision.autonomy === "auto" &&
    decision.action === "advance" &&
    isSuccessPostponed(draft, rollout)
  )
    return false
  const wasOver = window !== undefined && window.observed >= requiredTime(window, false)
  return !wasOver || (decision.action === "advance" && !blockerOf(draft, "advance", rollout))
}

/** Adds the metrics without a result to the reason for an advance, so that it claims only what was checked. */
function withGaps({ rollout: { policy }, fact: { stage }, verdicts }: Check, decision: Decision): Decision {
  if (decision.action !== "advance") return decision
  const isCleanBake = stage === "baking" && verdicts.every(({ kind }) => kind !== "worse")
  const critical = policy.metrics.filter(({ critical, kind }) => critical && kind !== "answers")
  const signals = stage === "shifting" ? enabledSignals(policy.signals) : []
  const gaps = describeGaps(verdicts, isCleanBake ? critical.map(({ name }) => name) : signals)
  if (gaps === "") return decision
  const reason = isCleanBake && decision.rule !== enoughEvidence ? "no regression found" : decision.because
  return { ...decision, because: `${reason}; ${gaps}` }
}
