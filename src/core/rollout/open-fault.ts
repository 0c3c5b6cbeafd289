import { autonomyOf } from "../decision/autonomy.ts"
import type { Draft } from "../evolve/draft.ts"
import { servesInTurn } from "../instances/swap.ts"
import { commitOf } from "../model/configuration.ts"
import type { Rollout } from "../state/rollout.ts"
import { isHotfix } from "../state/soundness.ts"
import { isAboutFailures, isExperimenting } from "../state/suspicion.ts"

/** Whether requests or jobs fail with this release, and nothing has shown yet that the cause lies elsewhere. */
export function hasOpenFault(draft: Draft, rollout: Rollout): boolean {
  const { suspicion, release, region, from = 0 } = rollout
  if (!suspicion || !(isAboutFailures(suspicion.symptom) || isExperimenting(rollout))) return false
  if (suspicion.step === "reported" && suspicion.cause === "external") return false
  // A hotfix must still take all traffic from the release that it closes.
  const isClosing = isHotfix(draft.state, commitOf(release)) && Boolean(draft.region(region)?.weights[from])
  return !isClosing && autonomyOf(draft, rollout, "advance") !== "dry-run"
}

/**
 * Whether the analysis of a rollout waits for an experiment, or for the end of the outage that one has found. A release
 * that serves alone has no baseline, so its analysis would blame it for any outage.
 */
export function suspendsAnalysis(draft: Draft, rollout: Rollout): boolean {
  const { suspicion } = rollout
  if (!suspicion || !servesInTurn(draft.state, rollout)) return false
  const isExplained = suspicion.step !== "reported" || suspicion.cause === "external"
  return isExplained && autonomyOf(draft, rollout, "advance") !== "dry-run"
}
