import { serverFaultIn } from "../conditions/server-fault.ts"
import { autonomyOf, type Deployment } from "../decision/autonomy.ts"
import type { Draft } from "../evolve/draft.ts"
import { isLeaving } from "../instances/traffic.ts"
import { fallbackPool, obstacleToRestore } from "../rollout/rollback.ts"
import { isHeldForHarm, isHeldForOutage, type Rollout } from "../state/rollout.ts"
import { actionForHarm } from "./history-findings.ts"
import { obstacleToExperiment, whyPreviousMayNotServe } from "./suspicions.ts"

/** Why Immunity may not give the previous release any of this one's work now, during its rollout or after it. */
export function obstacleToAction(draft: Draft, rollout: Rollout): string | undefined {
  const ofAutonomy = autonomyOf(draft, rollout, "halt") === "auto" ? undefined : "autonomy.halt is not auto"
  const ofPolicy = rollout.phase.name === "succeeded" ? obstacleToLateAction(draft, rollout) : ofAutonomy
  return ofPolicy ?? obstacleToExperiment(draft, rollout)
}

/** Why a live release may not be rolled back automatically, to a kept pool or from the previous artifact. */
export const obstacleToRollback = (draft: Draft, rollout: Rollout): string | undefined =>
  obstacleToLateAction(draft, rollout) ??
  (fallbackPool(draft.state, rollout) === undefined
    ? (draft.limits.killed ?? obstacleToRestore(draft, rollout))
    : whyPreviousMayNotServe(draft, rollout))

/** Why Immunity may not roll a live release back automatically, regardless of whether the previous one runs. */
export function obstacleToLateAction(draft: Draft, rollout: Deployment): string | undefined {
  if (actionForHarm(rollout) !== "rollback") return "the decision table does not roll back for `history`"
  if (autonomyOf(draft, rollout, "rollback") !== "auto") return "autonomy.rollback is not auto"
  if (draft.state.releaseJob) return "a release command is running"
  return serverFaultIn(draft, rollout.region) ?? draft.limits.noAutomaticRollback
}

/** A release that is stopped, or awaits a decision to stop it, needs no further evidence. */
export function hasFreeTraffic(rollout: Rollout): boolean {
  const { phase } = rollout
  if (isHeldForHarm(rollout)) return true
  if (isLeaving(rollout) || isHeldForOutage(rollout)) return false
  return (
    phase.name !== "holding" ||
    (phase.hold.why !== "halted" && (phase.hold.proposal ?? "advance") === "advance")
  )
}
