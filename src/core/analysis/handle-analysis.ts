import type { Draft } from "../evolve/draft.ts"
import type { AnalysisFact } from "../state/input.ts"
import { applyDecision } from "./apply-decision.ts"
import { checkOf } from "./check.ts"
import { chooseAction } from "./choose-action.ts"
import { recordEvaluation } from "./record-evaluation.ts"

/** Acts on new verdicts about a rollout. */
export function handleAnalysis(draft: Draft, fact: AnalysisFact): void {
  const check = checkOf(draft, fact)
  const outcome = check && chooseAction(draft, check)
  if (!check || !outcome) return
  recordEvaluation(draft, check, outcome)
  applyDecision(draft, check, outcome)
}
