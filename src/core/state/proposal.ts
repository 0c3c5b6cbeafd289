import type { EarnedAction } from "../model/policy.ts"
import type { Instant } from "../model/time.ts"
import { isFailure } from "../model/usage.ts"
import type { Rollout } from "./rollout.ts"
import type { AnySymptom, Cause } from "./suspicion.ts"

/** An action that Immunity would take, and that waits for an operator to apply or decline it. */
export type Proposal = { readonly action: EarnedAction; readonly because: string; readonly since: Instant }

/** The proposal that a rollout is waiting with. A halted rollout has none, because its action has been taken. */
export function proposalOf({ phase, suspicion }: Rollout): Proposal | undefined {
  if (phase.name === "succeeded")
    return suspicion?.step === "reported" && proposesRollback(suspicion)
      ? { action: "rollback", because: suspicion.because, since: suspicion.since }
      : undefined
  if (phase.name !== "holding" || phase.hold.why === "halted") return undefined
  const { proposal: action, because } = phase.hold
  return action === "advance" || action === "halt" || action === "rollback"
    ? { action, because, since: phase.since }
    : undefined
}

/** A proposed halt or rollback. */
export function proposedStop(rollout: Rollout): Proposal | undefined {
  const proposal = proposalOf(rollout)
  return proposal?.action === "advance" ? undefined : proposal
}

/** Whether a report about a live release stands for a rollback. Responses that only changed are never rolled back. */
export const proposesRollback = ({
  cause,
  symptom,
}: {
  readonly cause: Cause
  readonly symptom: AnySymptom
}): boolean => cause === "release" && (symptom.kind !== "usage" || isFailure(symptom))
