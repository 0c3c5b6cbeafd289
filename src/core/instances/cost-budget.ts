import { costOf } from "../evolve/cost.ts"
import type { Draft } from "../evolve/draft.ts"
import type { ReleaseId } from "../model/ids.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Application, Region } from "../state/application.ts"

/** Why the surge budget requires approval for the next region, if it does. */
export function tooCostly(app: Application, release: ReleaseId, at: Instant): string | undefined {
  const surge = app.releases[release]?.policy.surge
  if (surge?.then !== "approve") return undefined
  const { spent } = costOf(app, release, at)
  if (spent < surge.budget) return undefined
  return `${costInWords(spent, surge.budget)}: approval is required to continue`
}

/** Releases the kept pools when the budget of the serving release is spent. */
export function endCostlyPools(draft: Draft, region: Region): void {
  const rollout = region.stable === undefined ? undefined : draft.rollout(region.stable)
  const { surge } = rollout?.policy ?? {}
  if (!rollout || surge?.then !== "release" || region.kept.length === 0) return
  const { spent } = costOf(draft.state, rollout.release, draft.at)
  if (spent < surge.budget) return
  const because = `${costInWords(spent, surge.budget)}: instant rollback is no longer available`
  draft.conclude({ type: "pools-released", region: region.name }, because)
}

/** When the budget of the serving release runs out at the present rate; undefined: never. */
export function spentAt(app: Application, region: Region, now: Instant): Instant | undefined {
  const rollout = region.stable === undefined ? undefined : app.rollouts[region.stable]
  const { surge } = rollout?.policy ?? {}
  if (!rollout || surge?.then !== "release" || region.kept.length === 0) return undefined
  const { spent, extra } = costOf(app, rollout.release, now)
  return extra === 0 ? undefined : now + Math.max(0, Math.ceil((surge.budget - spent) / extra))
}

const minutes = (time: Duration): string => String(Math.round(time / 6_000) / 10)

/** For example, `91.5 of 90 instance-minutes in the surge budget are used`. */
const costInWords = (spent: Duration, budget: Duration): string =>
  `${minutes(spent)} of ${minutes(budget)} instance-minutes in the surge budget are used`
