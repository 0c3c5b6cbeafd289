import { blockerOf } from "../conditions/blockers.ts"
import type { Draft } from "../evolve/draft.ts"
import { isLeaving } from "../instances/traffic.ts"
import type { ReleaseId } from "../model/ids.ts"
import { revertConfiguration } from "../releases/revert-configuration.ts"
import { keepsCommit } from "../state/places.ts"
import { awaitsRecovery, isOpen, isStopped, type Rollout, regionPolicy } from "../state/rollout.ts"
import { displace, sharesRoute } from "./displace.ts"
import { endBisectionTest } from "./end-bisection-test.ts"
import { cannotRollBack } from "./hold.ts"
import { fallbackPool } from "./rollback.ts"

/** Ends a rollout without a lock or a quarantine; its traffic returns to the previous release. */
export function supersede(draft: Draft, rollout: Rollout, because: string, repeatable = false): void {
  if (rollout.phase.name === "queued") {
    draft.add({ type: "rollout-cancelled", rollout: rollout.number, because }, because)
    return
  }
  draft.add(
    {
      type: "abort-started",
      rollout: rollout.number,
      because,
      to: fallbackPool(draft.state, rollout),
      then: "cancelled",
      automatic: false,
      ...(repeatable ? { repeatable } : {}),
    },
    because,
  )
}

/**
 * Cancels rollouts of withdrawn commits. A release that has all its traffic stays until another one arrives, and its
 * configuration can still be changed.
 */
export function leaveWithdrawn(draft: Draft): void {
  for (const { active } of draft.state.regions) {
    const rollout = active === undefined ? undefined : draft.rollout(active)
    if (!rollout || rollout.purpose === "restore" || !draft.state.releases[rollout.release]?.withdrawn)
      continue
    if (keepsCommit(draft.state, rollout)) continue
    // Its migration leaves no other release that could serve.
    if (rollout.pause?.purpose === "cutover" && rollout.releaseCommand) continue
    const { phase } = rollout
    if (["aborting", "rolling-back", "baking"].includes(phase.name)) continue
    if (phase.name === "holding" && (phase.hold.why === "halted" || phase.during.name === "baking")) continue
    if (
      rollout.hadTraffic &&
      (fallbackPool(draft.state, rollout) === undefined || cannotRollBack(draft, rollout))
    )
      continue
    supersede(draft, rollout, `its commit was removed from ${draft.state.source.branch}`)
  }
}

/**
 * Replaces a rollout that is stuck by the release `newer`, or else by a change of the configuration. A release that
 * cannot give its users back keeps them until the newer one takes over.
 */
export function yieldToNewer(draft: Draft, rollout: Rollout, newer?: ReleaseId): void {
  const { number, region } = rollout
  if (!isOpen(rollout)) return
  if (rollout.purpose === "bisect")
    return endBisectionTest(draft, rollout, "skipped", "superseded by a newer release")
  if (blockerOf(draft, "prepare", { region, policy: rollout.policy })) return
  const because = "superseded by a newer release"
  if (cannotRollBack(draft, rollout)) {
    if (newer === undefined || !(isStuck(rollout) || isInDoubt(rollout))) return
    if (isLeaving(rollout)) return supersede(draft, rollout, because)
    return sharesRoute(draft, rollout)
      ? displace(draft, rollout, newer)
      : keepAsStopgap(draft, rollout, because)
  }
  if (!isStuck(rollout) && !neverArrived(draft, rollout)) return
  if (isHalted(rollout)) revertConfiguration(draft, rollout, true)
  const serves = (draft.region(region)?.weights[number] ?? 0) > 0
  if (rollout.from !== undefined || !serves) return supersede(draft, rollout, because)
  keepAsStopgap(draft, rollout, because)
}

const isStuck = ({ phase }: Rollout): boolean =>
  phase.name === "holding" && (phase.hold.why === "halted" || awaitsRecovery(phase.hold))

/** Of the two decisions that such a hold asks for, one gives the release more users, and the other is a rollback. */
const isInDoubt = (rollout: Rollout): boolean =>
  isStopped(rollout) ||
  isLeaving(rollout) ||
  (rollout.phase.name === "holding" && rollout.phase.hold.why === "unsure")

/** Ends a rollout that cannot give its traffic back. Its release is not promoted, and is no rollback target. */
export function keepAsStopgap(draft: Draft, { number }: Rollout, because: string): void {
  draft.conclude(
    { type: "rollout-succeeded", rollout: number, stopgap: true },
    `${because}; it stays live until then, because no other release can serve`,
  )
}

const isHalted = ({ phase }: Rollout): boolean => phase.name === "holding" && phase.hold.why === "halted"

/** No router confirmed the weight within a whole deadline; its port may be in use. */
function neverArrived(draft: Draft, rollout: Rollout): boolean {
  const { phase, region, number } = rollout
  if (phase.name !== "shifting" || phase.reachedAt !== undefined) return false
  const has = draft.region(region)?.weights[number] ?? 0
  return has === 0 && draft.at >= phase.since + regionPolicy(rollout).deadline
}
