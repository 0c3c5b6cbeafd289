import type { Draft } from "../evolve/draft.ts"
import type { Duration } from "../model/time.ts"
import type { Region } from "../state/application.ts"
import { crashesOf, stableAfter } from "../state/crashes.ts"
import { activeIn, stableIn } from "../state/places.ts"
import { web } from "../state/process-types.ts"
import { cannotStart } from "../state/restarts.ts"
import type { Rollout } from "../state/rollout.ts"
import { type AnySymptom, processOfSymptom, regionSuspicionOf, type Suspicion } from "../state/suspicion.ts"
import { testedSince } from "./fresh-instances.ts"
import { followTurn, type Seen } from "./in-turn.ts"
import { isUnhealthy } from "./watch.ts"

/** A release that returns must stay up for longer than the previous one, because its return ends the suspicion. */
const recheckTime: Duration = 3 * stableAfter

/** Whether the instances themselves show the symptom, so that an experiment needs no requests. */
export const showsInHealth = (symptom: AnySymptom): boolean =>
  symptom.kind === "crashes" || (symptom.kind === "errors" && symptom.isDown === true)

/** Follows the swap of a release that kept crashing or was unhealthy. */
export function followSwapByHealth(draft: Draft, region: Region): void {
  for (const rollout of [stableIn(draft.state, region), activeIn(draft.state, region)]) {
    const suspicion = rollout && regionSuspicionOf(rollout)
    if (!rollout || !suspicion || !showsInHealth(suspicion.symptom)) continue
    if (suspicion.step !== "swap" && suspicion.step !== "recheck") continue
    const seen = seenIn(draft, region, rollout, suspicion)
    if (seen) followTurn(draft, rollout, suspicion.step, suspicion.symptom, seen)
  }
}

function seenIn(draft: Draft, region: Region, rollout: Rollout, suspicion: Suspicion): Seen | undefined {
  const { step, since, symptom } = suspicion
  const pool = step === "swap" ? draft.rollout(rollout.from ?? 0) : rollout
  if (!pool) return undefined
  const hasCrashed = (type: string): boolean => {
    const record = crashesOf(pool, type)
    if (!record || record.latest.at <= since) return false
    // The previous worker may crash once on a job that it does not know.
    return step === "swap"
      ? record.consecutive > 1 || cannotStart(pool, type)
      : record.latest.blame !== "server"
  }
  if (hasCrashed(web) || hasCrashed(processOfSymptom(symptom)) || isUnhealthy(pool, region, draft.at))
    return "fails"
  const uptime = draft.at - (testedSince(draft.state, region, rollout) ?? draft.at)
  return uptime >= (step === "swap" ? stableAfter : recheckTime) ? "works" : undefined
}
