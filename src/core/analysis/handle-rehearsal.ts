import { autonomyOf } from "../decision/autonomy.ts"
import { actionFor } from "../decision/decide-action.ts"
import type { Draft } from "../evolve/draft.ts"
import { type Verdict, worstRegression } from "../model/verdict.ts"
import { withoutOverruled } from "../rollout/overruled.ts"
import { isRehearsing } from "../rollout/rehearsal.ts"
import { rollBack } from "../rollout/rollback.ts"
import { stop } from "../rollout/stop.ts"
import type { AnalysisFact } from "../state/input.ts"
import type { Decision, Rollout } from "../state/rollout.ts"

/** Acts on the result of a rehearsal. Without a proven regression, the rollout goes on to its live analysis. */
export function handleRehearsal(draft: Draft, fact: AnalysisFact): void {
  const rollout = draft.rollout(fact.rollout)
  if (!rollout || !isRehearsing(draft.state, rollout)) return
  if ((fact.comparedSince ?? 0) < (rollout.comparedSince ?? 0)) return
  const { stage, verdicts, evidence } = fact
  const decision = decisionFrom(draft, rollout, withoutOverruled(rollout, verdicts))
  const passes = decision.action === "advance" || decision.autonomy === "dry-run"
  const requests = passes && { requests: verdicts[0]?.canary?.samples ?? 0 }
  const evaluation = {
    number: rollout.evaluations + 1,
    at: draft.at,
    stage,
    verdicts,
    decision,
    evidence,
    ...requests,
  }
  draft.conclude({ type: "evaluated", rollout: rollout.number, observed: 0, evaluation }, decision.because)
  const current = draft.rollout(rollout.number)
  if (passes || !current) return
  // No user has met the release, so it fails as it would by a test: the fix need not wait for a lock.
  if (decision.action === "rollback" && decision.autonomy === "auto")
    rollBack(draft, current, { because: decision.because, automatic: true, judged: false, evidence })
  else stop(draft, current, decision)
}

function decisionFrom(draft: Draft, rollout: Rollout, verdicts: readonly Verdict[]): Decision {
  const worst = worstRegression(verdicts)
  const because = `rehearsal: ${(worst ?? verdicts[0])?.because}`
  const pass: Decision = { action: "advance", rule: "rehearsal", because, autonomy: "auto" }
  if (!worst) return pass
  const { action: ruled, rule } = actionFor(rollout.policy.decisions, verdicts)
  if (ruled === "advance" || ruled === "extend") return { ...pass, rule }
  // A hold waits for more data, which a finished rehearsal never gets.
  const action = ruled === "hold" ? "halt" : ruled
  return { action, rule, because, autonomy: autonomyOf(draft, rollout, action) }
}
