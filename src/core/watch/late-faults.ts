import type { Draft } from "../evolve/draft.ts"
import { readyCount } from "../instances/pool-sizes.ts"
import type { Assessment, Symptom, Trend } from "../model/symptom.ts"
import type { Duration } from "../model/time.ts"
import { crashesOf } from "../state/crashes.ts"
import { web } from "../state/process-types.ts"
import type { Rollout } from "../state/rollout.ts"
import { regionSuspicionOf } from "../state/suspicion.ts"
import { blameLate } from "./blame.ts"
import { beginTurns, followTurn, isInTurn, obstacleToSwap, swap } from "./in-turn.ts"
import { obstacleToRollback } from "./obstacles.ts"
import { endSuspicion, obstacleToExperiment, reportHarm, startExperiment } from "./suspicions.ts"
import { isUnhealthy } from "./watch.ts"

/** A crash this recent happened while the kept release was serving well. */
const recentCrash: Duration = 25_000

/** Acts on the state of a region after its latest rollout has succeeded. */
export function handleLateFault(draft: Draft, rollout: Rollout, { symptom: found, trend }: Assessment): void {
  const suspicion = regionSuspicionOf(rollout)
  const symptom = found && !rollout.dismissed?.includes(found.kind) ? found : undefined
  if (!suspicion) return symptom && suspect(draft, rollout, symptom)
  if (suspicion.step === "comparison")
    return followComparison(draft, rollout, suspicion.symptom, symptom, trend)
  if (suspicion.step !== "reported") {
    const seen = trend === "worse" ? "fails" : trend === "normal" ? "works" : undefined
    const isSeen =
      seen !== undefined && !isDown(suspicion.symptom) && isInTurn(draft, rollout, suspicion.symptom)
    return isSeen ? followTurn(draft, rollout, suspicion.step, suspicion.symptom, seen) : undefined
  }
  if (symptom && isGraver(symptom, suspicion.symptom)) return suspect(draft, rollout, symptom)
  if (suspicion.symptom.kind === "crashes") return
  // Without users, only the instances can show that their outage is over.
  const isOver =
    trend === "normal" ||
    (trend !== "worse" && isDown(suspicion.symptom) && hasHealthyInstance(draft, rollout))
  if (isOver && !isDown(symptom)) return endSuspicion(draft, rollout, "the region has recovered")
  // The obstacle may have gone, as when the kill switch is lifted.
  const wasPrevented = suspicion.cause === "unknown" || suspicion.cause === "release"
  if (wasPrevented && trend === "worse" && obstacleTo(draft, rollout, suspicion.symptom) === undefined)
    suspect(draft, rollout, suspicion.symptom)
}

const isDown = (symptom: Symptom | undefined): boolean =>
  symptom?.kind === "errors" && symptom.isDown === true

function hasHealthyInstance(draft: Draft, rollout: Rollout): boolean {
  const region = draft.region(rollout.region)
  return region !== undefined && readyCount(region, rollout, web) > 0
}

/** An open report about a milder problem must not hide an outage. */
const isGraver = (symptom: Symptom, known: Symptom): boolean =>
  symptom.kind === "errors" && (known.kind !== "errors" || symptom.rate >= 0.1 + 2 * known.rate)

function suspect(draft: Draft, rollout: Rollout, symptom: Symptom): void {
  if (symptom.kind === "leak") return blameLate(draft, rollout, symptom, symptom.because)
  const obstacle = obstacleTo(draft, rollout, symptom)
  if (obstacle === undefined && isInTurn(draft, rollout, symptom))
    // Instances that crash or hang have been replaced already.
    return isDown(symptom) ? swap(draft, rollout, symptom) : beginTurns(draft, rollout, symptom)
  if (obstacle === undefined) {
    const because = `${symptom.because}, so the previous release gets part of the traffic again for a comparison`
    return startExperiment(draft, rollout, "comparison", symptom, because)
  }
  const because = `${symptom.because}. It was not compared with the previous release, because ${obstacle}`
  reportHarm(draft, rollout, symptom, { cause: "unknown", because })
}

/** Why the symptom cannot lead to an automatic rollback now. */
function obstacleTo(draft: Draft, rollout: Rollout, symptom: Symptom): string | undefined {
  if (symptom.kind === "leak") return obstacleToRollback(draft, rollout)
  const obstacle = obstacleToRollback(draft, rollout) ?? obstacleToExperiment(draft, rollout)
  if (obstacle !== undefined || !isInTurn(draft, rollout, symptom)) return obstacle
  return obstacleToSwap(draft, rollout, symptom)
}

/** The judge cannot compare a pool that is down, so that case is decided by the kept release serving well. */
function followComparison(
  draft: Draft,
  rollout: Rollout,
  suspected: Symptom,
  present: Symptom | undefined,
  trend: Trend | undefined,
): void {
  if (trend !== "normal") return
  const region = draft.region(rollout.region)
  // While the stable pool is out of the route, the region's recovery is only the kept release's.
  const isServing = (region?.weights[rollout.number] ?? 0) > 0
  if (!present || !isDown(present))
    return isServing ? endSuspicion(draft, rollout, "the region has recovered") : undefined
  const hasJustCrashed = draft.at - (crashesOf(rollout)?.latest.at ?? 0) < recentCrash
  if (hasJustCrashed || (region && isUnhealthy(rollout, region, draft.at)))
    blameLate(draft, rollout, suspected, `${present.because}, while the previous release served normally`)
}
