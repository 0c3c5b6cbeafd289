import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import type { EarnedAction } from "../model/policy.ts"
import type { Command } from "../state/input.ts"

/** Records whether a release harmed users; its rollout may be long past. */
export function reportIncident(
  draft: Draft,
  { rollout, at = draft.at, reason, finding }: Extract<Command, { readonly type: "report-incident" }>,
): Refusal | undefined {
  if (rollout < 1 || rollout >= draft.state.nextRollout)
    return refuse("unknown", `${draft.state.app} has no rollout ${rollout}`)
  if (at > draft.at) return refuse("not-allowed", "the incident time is in the future; specify when it began")
  draft.add({ type: "incident-reported", rollout, at, reason, ...(finding && { finding }) }, reason)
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
