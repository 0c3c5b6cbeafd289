import { autonomyOf } from "../decision/autonomy.ts"
import type { Draft } from "../evolve/draft.ts"
import { proposedStop } from "../state/proposal.ts"
import type { Decision, Rollout } from "../state/rollout.ts"
import { halt, propose } from "./hold.ts"
import { rollBack } from "./rollback.ts"

/** Halts or rolls back, or proposes that to an operator. */
export function stop(draft: Draft, rollout: Rollout, decision: Decision): void {
  const { action, autonomy, because, rule } = decision
  const evidence = rollout.lastEvaluation?.evidence
  // A proposed rollback is not weakened to a proposed halt while an operator considers it.
  if (autonomy !== "auto" && proposedStop(rollout)?.action === "rollback") return
  if (autonomy !== "auto") propose(draft, rollout, decision)
  else if (action === "halt" && !haltsByRollback(draft, rollout))
    halt(draft, rollout, because, evidence, rule)
  else rollBack(draft, rollout, { because, automatic: true, judged: true, evidence, rule })
}

/** Removing traffic does not stop a worker or a bisection test, so it is rolled back where that is allowed. */
const haltsByRollback = (draft: Draft, rollout: Rollout): boolean =>
  (Boolean(rollout.policy.run.health.runs) || rollout.purpose === "bisect") &&
  autonomyOf(draft, rollout, "rollback") === "auto"
