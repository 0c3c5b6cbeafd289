import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import type { EarnedAction } from "../model/policy.ts"
import type { Instant } from "../model/time.ts"

/** Records that a release harmed users; its rollout may be long past. */
export function reportIncident(
  draft: Draft,
  rollout: number,
  at: Instant = draft.at,
  reason = "",
): Refusal | undefined {
  if (rollout < 1 || rollout >= draft.state.nextRollout)
    return refuse("unknown", `${draft.state.app} has no rollout ${rollout}`)
  if (at > draft.at) return refuse("not-allowed", "the incident time is in the future; specify when it began")
  draft.add({ type: "incident-reported", rollout, at, reason }, reason)
  return undefined
}

export function changeAutomation(
  draft: Draft,
  action: EarnedAction,
  automatic: boolean,
  reason: string,
): Refusal | undefined {
  if ((draft.state.earned ?? []).includes(action) === automatic)
    return refuse(
      "wrong-phase",
      automatic ? `${action} is already automatic` : `${action} already requires approval`,
    )
  draft.add({ type: "automation-changed", action, automatic, reason }, reason)
  return undefined
}
