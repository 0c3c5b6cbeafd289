import { autonomyOf } from "../decision/autonomy.ts"
import type { Draft } from "../evolve/draft.ts"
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
