import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import { isPlatformRouter } from "../model/routers.ts"
import type { Command } from "../state/input.ts"
import { activeIn, stableIn } from "../state/places.ts"
import { regionPolicy } from "../state/rollout.ts"
import { chosenRegions } from "./chosen-regions.ts"

const defaultMessage = "This service is undergoing maintenance. Please try again shortly."

export function startMaintenance(
  draft: Draft,
  { region: name, message, reason }: Extract<Command, { type: "start-maintenance" }>,
): Refusal | undefined {
  const regions = chosenRegions(draft.state, name)
  if ("code" in regions) return regions
  for (const region of regions) {
    const rollout = stableIn(draft.state, region) ?? activeIn(draft.state, region)
    if (rollout && isPlatformRouter(rollout.policy.router) && regionPolicy(rollout).hosts)
      return refuse(
        "not-allowed",
        `${region.name} uses router: ${rollout.policy.router}, through which Immunity cannot serve a maintenance page; configure one in that router`,
      )
    draft.add(
      { type: "maintenance-started", region: region.name, message: message?.trim() || defaultMessage },
      reason,
    )
  }
  return undefined
}

/** Without a region, it ends everywhere. */
export function endMaintenance(
  draft: Draft,
  { region: name, reason }: Extract<Command, { type: "end-maintenance" }>,
): Refusal | undefined {
  const { app, regions } = draft.state
  const closed = regions.filter((region) => region.maintenance && region.name === (name ?? region.name))
  if (closed.length === 0)
    return refuse("wrong-phase", `${name ?? app} is not in maintenance mode; see immunity status ${app}`)
  for (const region of closed) draft.add({ type: "maintenance-ended", region: region.name }, reason)
  return undefined
}
