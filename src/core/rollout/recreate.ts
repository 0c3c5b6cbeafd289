import { blockerOf, isOverridden } from "../conditions/blockers.ts"
import type { Draft } from "../evolve/draft.ts"
import { hooksPass, ofRollout } from "../hooks/hooks.ts"
import { isRecreating } from "../instances/pool-sizes.ts"
import { hasCutOver, isPausing } from "../state/pause.ts"
import type { Rollout } from "../state/rollout.ts"
import { rollBack } from "./rollback.ts"
import { supersede } from "./supersede.ts"

/** Calls the webhooks that may delay traffic while the previous release is still serving. */
export function mayRecreate(draft: Draft, rollout: Rollout): boolean {
  const policy = { ...rollout.policy, hooks: rollout.policy.hooks?.filter((hook) => "webhook" in hook) }
  return hooksPass(draft, { ...ofRollout(rollout), policy }, "before-traffic")
}

/** Nothing serves between the two releases, so a rollout that would have to wait there is cancelled instead. */
export function cancelBlockedRecreate(draft: Draft, rollout: Rollout): void {
  const { state, at } = draft
  const { phase, hadTraffic, from, number } = rollout
  const isPaused = isPausing(state, rollout) && state.releaseJob?.rollout !== number
  if (hadTraffic || from === undefined || !(isPaused || isRecreating(state, rollout))) return
  const hooks = isOverridden(state, rollout.region, at) ? [] : state.hooks
  const hook = hooks?.find((run) => run.rollout === number && run.answer?.passed === false)
  const failedHook = hook && `hook ${hook.hook} failed: ${hook.answer?.because}`
  if (hasCutOver(state, rollout)) {
    if (failedHook) rollBack(draft, rollout, { because: failedHook, automatic: true, judged: false })
    return
  }
  const blocker = blockerOf(draft, "advance", rollout)
  const obstacle = (phase.name === "holding" ? phase.hold : blocker)?.because ?? failedHook
  if (obstacle)
    supersede(
      draft,
      rollout,
      `${obstacle}; ${isPaused ? "a paused region" : "strategy: recreate"} cannot wait, so the previous release serves again`,
      // A freeze, pause or lock says nothing about the release, so it waits in the queue until that ends.
      blocker !== undefined && phase.name !== "holding" && !hook,
    )
}
