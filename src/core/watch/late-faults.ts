import { serverFaultIn } from "../conditions/server-fault.ts"
import { autonomyOf } from "../decision/autonomy.ts"
import type { Draft } from "../evolve/draft.ts"
import { readyCount } from "../instances/pool-sizes.ts"
import type { Assessment, Symptom, Trend } from "../model/symptom.ts"
import type { Duration } from "../model/time.ts"
import { fallbackPool, obstacleToRestore, rollBack, rollBackByRestore } from "../rollout/rollback.ts"
import { crashesOf } from "../state/crashes.ts"
import { web } from "../state/process-types.ts"
import { type Rollout, regionPolicy } from "../state/rollout.ts"
import { type AnySymptom, regionSuspicionOf } from "../state/suspicion.ts"
import { actionForHarm } from "./history-findings.ts"
import {
  endSuspicion,
  obstacleToExperiment,
  reportHarm,
  startExperiment,
  whyPreviousCannotServe,
} from "./suspicions.ts"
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
  if (suspicion.step !== "reported") return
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
  if (obstacle === undefined) {
    const because = `${symptom.because}, so the previous release gets part of the traffic again for a comparison`
    return startExperiment(draft, rollout, "comparison", symptom, because)
  }
  const because = `${symptom.because}. It was not compared with the previous release, because ${obstacle}`
  reportHarm(draft, rollout, symptom, { cause: "unknown", because })
}

/** Why the symptom cannot lead to an automatic rollback now. */
function obstacleTo(draft: Draft, rollout: Rollout, symptom: Symptom): string | undefined {
  const { kind } = symptom
  if (kind === "leak") return obstacleToRollback(draft, rollout, symptom)
  if (kind === "worker-errors") return "its workers cannot share jobs with older ones"
  if (regionPolicy(rollout).holdRequests) return "two releases may not serve at once (holdRequests)"
  return obstacleToRollback(draft, rollout, symptom) ?? obstacleToExperiment(draft, rollout)
}

/** Only crashes are certain and harmful enough to start the previous release again, which may interrupt the service. */
export const obstacleToRollback = (
  draft: Draft,
  rollout: Rollout,
  { kind }: AnySymptom,
): string | undefined =>
  obstacleToLateAction(draft, rollout) ??
  (kind === "crashes" && fallbackPool(draft.state, rollout) === undefined
    ? (draft.limits.killed ?? obstacleToRestore(draft, rollout))
    : whyPreviousCannotServe(draft, rollout))

/** Why Immunity may not roll a live release back automatically, regardless of whether the previous one runs. */
export function obstacleToLateAction(draft: Draft, rollout: Rollout): string | undefined {
  if (actionForHarm(rollout) !== "rollback") return "the decision table does not roll back for `history`"
  if (autonomyOf(draft, rollout, "rollback") !== "auto") return "autonomy.rollback is not auto"
  if (draft.state.releaseJob) return "a release command is running"
  return serverFaultIn(draft, rollout.region) ?? draft.limits.noAutomaticRollback
}

/** The release is the cause: it is rolled back, or else an operator is asked to. */
export function blameLate(
  draft: Draft,
  rollout: Rollout,
  symptom: AnySymptom,
  finding: string,
  evidence?: string,
): void {
  const because = `a fault appeared after its rollout: ${finding}`
  const obstacle = obstacleToRollback(draft, rollout, symptom)
  if (obstacle !== undefined)
    return reportHarm(draft, rollout, symptom, {
      cause: "release",
      because: `${because}. It was not rolled back, because ${obstacle}`,
    })
  // A superseded rollout is queued again when the region is free.
  const queued = draft.region(rollout.region)?.active
  const supersededBy = draft.rollout(rollout.from ?? 0)?.release
  if (queued !== undefined && supersededBy !== undefined)
    draft.conclude(
      { type: "rollout-superseded", rollout: queued, supersededBy },
      "the region is rolled back first",
    )
  const retreat = fallbackPool(draft.state, rollout) === undefined ? rollBackByRestore : rollBack
  retreat(draft, rollout, { because, automatic: true, judged: true, evidence })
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
