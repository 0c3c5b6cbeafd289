import type { Draft } from "../evolve/draft.ts"
import { desiredWeight } from "../instances/traffic.ts"
import { type RegionName, type ReleaseId, shortCommit } from "../model/ids.ts"
import type { Region } from "../state/application.ts"
import { hasCutOver } from "../state/pause.ts"
import { displacedIn } from "../state/places.ts"
import type { Rollout, Step } from "../state/rollout.ts"
import { lock } from "./lock.ts"

/** Whether the previous release still serves some of the users. */
export const sharesRoute = (draft: Draft, rollout: Rollout): boolean =>
  rollout.from !== undefined &&
  rollout.strategy !== "recreate" &&
  !hasCutOver(draft.state, rollout) &&
  (draft.region(rollout.region)?.weights[rollout.number] ?? 0) < 100

/**
 * Frees the region of a held rollout whose users cannot return to the previous release. Its pool keeps their share of
 * the traffic, and gets no more, until the next rollout takes it over.
 */
export function displace(draft: Draft, rollout: Rollout, supersededBy: ReleaseId): void {
  draft.conclude(
    {
      type: "rollout-superseded",
      rollout: rollout.number,
      supersededBy,
      keepsWeight: desiredWeight(rollout),
    },
    `it cannot be rolled back, so it keeps its users until ${shortCommit(supersededBy)} takes them over`,
  )
}

/** The first step takes all users of a displaced release, so that none of them returns to the previous one. */
export function stepsAfter({ displaced }: Region, schedule: readonly Step[]): readonly Step[] {
  const large = schedule.filter(({ weight }) => weight >= (displaced?.weight ?? 0))
  return large.length > 0 ? large : schedule.slice(-1)
}

/** A displaced rollout whose successor has ended before it took over waits for an operator again. */
export function reinstateDisplaced(draft: Draft): void {
  for (const { active, displaced } of draft.state.regions)
    if (displaced && active === undefined)
      draft.conclude(
        { type: "rollout-reinstated", rollout: displaced.pool },
        "the release that was to replace it has ended before it received traffic",
      )
}

/** An operator's rollback returns the users of a displaced release to the previous one. Returns false without one. */
export function rollBackDisplaced(draft: Draft, name: RegionName, because: string): boolean {
  const region = draft.region(name)
  const rollout = region && displacedIn(draft.state, region)
  if (!rollout) return false
  draft.add({ type: "pools-released", region: name, only: rollout.number }, because)
  draft.add({ type: "quarantined", release: rollout.release, rollout: rollout.number, because }, because)
  lock(draft, rollout, "rollback", { because })
  return true
}
