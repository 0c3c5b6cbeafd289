import type { Draft } from "../evolve/draft.ts"
import type { RegionName } from "../model/ids.ts"
import type { Action, Autonomy, EarnedAction, Policy } from "../model/policy.ts"
import type { Rollout } from "../state/rollout.ts"

/** The part of a rollout that is known before it exists. */
export type Deployment = Pick<Rollout, "policy" | "region" | "purpose">

/** The autonomy of an action in a rollout. A bisection test has no traffic, so it needs no approval. */
export const autonomyOf = (
  draft: Draft,
  { policy, region, purpose }: Deployment,
  action: Action,
): Autonomy => (purpose === "bisect" ? "auto" : autonomyFor(policy, region, action, draft.state.earned))

/** Whether an action needs approval. Holding, extending and earned actions do not. */
export function autonomyFor(
  policy: Pick<Policy, "autonomy">,
  region: RegionName,
  action: Action,
  earned: readonly EarnedAction[] = [],
): Autonomy {
  if (action === "hold" || action === "extend") return "auto"
  const configured = policy.autonomy.regions[region]?.[action] ?? policy.autonomy[action]
  return configured === "manual" && policy.autonomy.earned !== "never" && earned.includes(action)
    ? "auto"
    : configured
}
