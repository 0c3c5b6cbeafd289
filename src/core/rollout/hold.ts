import { blockerOf } from "../conditions/blockers.ts"
import { restricts } from "../decision/decide-action.ts"
import type { Draft } from "../evolve/draft.ts"
import { isIrreversible } from "../releases/data-barrier.ts"
import { describeIrreversibleChange } from "../releases/irreversible-change.ts"
import { whyNoWayBack } from "../releases/unsafe-start.ts"
import { type Decision, type Hold, isRestricted, type Rollout, regionPolicy } from "../state/rollout.ts"
import { lock } from "./lock.ts"

/** Once a release has received traffic, only an operator may roll it back if it is irreversible, or left no way back. */
export const cannotRollBack = (draft: Draft, rollout: Rollout): boolean =>
  rollout.hadTraffic &&
  (isIrreversible(draft.state, rollout) || whyNoWayBack(draft.state, rollout) !== undefined)

/**
 * Stops a rollout: its traffic returns to the old pool, and its instances stay for inspection. `rule`: the row of the
 * decision table that asks for it.
 */
export function halt(
  draft: Draft,
  rollout: Rollout,
  because: string,
  evidence: string | undefined,
  rule?: string,
): void {
  const hold = haltOf(draft, rollout, because, rule)
  const isHalted = rollout.phase.name === "holding" && rollout.phase.hold.why === "halted"
  if (isHalted && (hold.keepsFirst || !isRestricted(rollout))) return
  draft.add({ type: "held", rollout: rollout.number, hold }, hold.because)
  lock(draft, rollout, "halt", { because: hold.because, evidence })
}

export function haltOf(draft: Draft, rollout: Rollout, because: string, rule?: string): Hold {
  const halted = { why: "halted", because, until: undefined } as const
  if (cannotRollBack(draft, rollout))
    return {
      ...halted,
      because: `${because}. It is not rolled back, because ${describeIrreversibleChange(draft.state, rollout)}`,
      then: "it keeps its users until a fix replaces it",
      proposal: "advance",
      weight: "frozen",
    }
  const then = "an operator must roll it back, or unlock and resume it"
  if (rollout.from === undefined) return { ...halted, then, proposal: "advance", weight: "frozen" }
  const hold = { ...halted, then, proposal: undefined, weight: "zero" } as const
  const hasFirstUsers =
    rollout.hadTraffic && rollout.strategy !== "recreate" && regionPolicy(rollout).first?.length
  return hasFirstUsers && restricts(rollout.policy.decisions, rule)
    ? { ...hold, because: `${because}. Only the users in sticky.first still get it`, keepsFirst: true }
    : hold
}

/** Whether its automatic rollback is pending, because other rollbacks have used up the shared budget. */
export const awaitsRollbackBudget = ({ phase }: Rollout): boolean =>
  phase.name === "holding" && phase.hold.proposal === "rollback" && phase.hold.weight === "zero"

/** Holds a rollout, unless it already holds for the same reason or a stronger one. */
export function holdRollout(draft: Draft, rollout: Rollout, hold: Hold): void {
  if (rollout.phase.name === "holding") {
    const held = rollout.phase.hold
    const removesTraffic = held.weight === "frozen" && hold.weight === "zero"
    const isSame = held.why === hold.why && held.proposal === hold.proposal && !removesTraffic
    if (held.why === "halted" || isSame) return
    if (awaitsRollbackBudget(rollout) && hold.why !== "halted") return
    if (held.why === "no-data" && held.weight === "zero") return
    const stops = hold.why === "halted" || hold.proposal === "halt" || hold.proposal === "rollback"
    if (held.why === "shared-harm" && hold.why !== held.why && !stops) return
    draft.conclude(
      { type: "hold-ended", rollout: rollout.number, because: "the reason for the pause has changed" },
      "the reason for the pause has changed",
    )
  }
  draft.conclude({ type: "held", rollout: rollout.number, hold }, hold.because)
}

/** Holds the rollout at its current weight until an operator applies or declines the action. */
export function propose(
  draft: Draft,
  rollout: Rollout,
  decision: Pick<Decision, "action" | "because"> & Partial<Pick<Decision, "rule">>,
): void {
  holdRollout(draft, rollout, {
    why: "proposal",
    because: decision.because,
    until: undefined,
    then: `an operator must approve or decline the proposed ${decision.action}`,
    proposal: decision.action,
    ...(decision.action !== "advance" && decision.rule !== undefined && { rule: decision.rule }),
    weight: "frozen",
  })
}

/** Ends a hold whose cause is resolved, unless it needs an operator. */
export function endPassingHold(draft: Draft, rollout: Rollout): void {
  if (rollout.phase.name !== "holding") return
  const { why, weight } = rollout.phase.hold
  if (why === "halted" || why === "proposal" || why === "unsure" || why === "no-capacity") return
  if (weight === "zero" || why === "shared-harm") return
  if ((why === "locked" || why === "paused" || why === "frozen") && blockerOf(draft, "advance", rollout))
    return
  draft.conclude(
    { type: "hold-ended", rollout: rollout.number, because: "the analysis can continue" },
    "the cause of the hold has ended",
  )
}
