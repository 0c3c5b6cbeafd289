import { blockerOf } from "./conditions/blockers.ts"
import { rehearse } from "./drills/drill.ts"
import { planFailures } from "./drills/planned-failures.ts"
import type { Draft } from "./evolve/draft.ts"
import { hooksAfter } from "./hooks/hooks.ts"
import { freeMemoryForJobs, hasCapacity } from "./instances/capacity.ts"
import { endCostlyPools } from "./instances/cost-budget.ts"
import { excuseCrashes } from "./instances/crash-blame.ts"
import { replaceHungInstances } from "./instances/hung-instances.ts"
import { keepInstances } from "./instances/instances.ts"
import { expireKeptPools } from "./instances/kept-pools.ts"
import { bisect } from "./operations/bisect.ts"
import {
  applyAcceptedLosses,
  endAbandonedRollout,
  prepareHaltedServices,
} from "./operations/follow-losses.ts"
import { awaitsRegionMove, followRegionMove } from "./operations/move-region.ts"
import { endPreview } from "./operations/preview.ts"
import { chooseCommit, queueRollouts } from "./operations/promotion.ts"
import { recoverArtifacts } from "./operations/recover-artifacts.ts"
import { finishRemoval } from "./operations/remove.ts"
import { beginRestore, restoreWhileStopped } from "./operations/restore.ts"
import { followSnapshotRestore } from "./operations/restore-snapshot.ts"
import { prepareServices, retireUnstartedServices } from "./operations/services.ts"
import { followDataSwitch } from "./operations/switch-data.ts"
import { mayContract, reportContractWait } from "./releases/migrations.ts"
import { progress, startProvisioning } from "./rollout/advance.ts"
import { reinstateDisplaced } from "./rollout/displace.ts"
import { followMaintenance } from "./rollout/maintenance.ts"
import { followOutage } from "./rollout/outage-hold.ts"
import { pauseAtStart, planPause } from "./rollout/pause.ts"
import { queuedChecks } from "./rollout/queued-checks.ts"
import { cancelBlockedRecreate, mayRecreate } from "./rollout/recreate.ts"
import { stopUncheckable } from "./rollout/stand-ins.ts"
import { leaveWithdrawn } from "./rollout/supersede.ts"
import type { Region } from "./state/application.ts"
import { isReplacingData, mustNotWrite } from "./state/data-jobs.ts"
import { awaitedPassword } from "./state/passwords.ts"
import { activeIn } from "./state/places.ts"
import { type Rollout, regionPolicy } from "./state/rollout.ts"
import { blockOf } from "./state/soundness.ts"
import { limitSuspicions } from "./watch/follow-watch.ts"
import { watchCrashes } from "./watch/recurring-crashes.ts"
import { followRepeats } from "./watch/repeats.ts"
import { followFault } from "./watch/shared-harm.ts"
import { followSwapByHealth } from "./watch/swap-health.ts"

/** More rounds than any real state needs; past this, a loop between rules is reported as an error. */
const enoughRounds = 200

type RegionRule = (draft: Draft, region: Region) => void

const onActive =
  (rule: (draft: Draft, rollout: Rollout, region: Region) => void): RegionRule =>
  (draft, region) => {
    const rollout = activeIn(draft.state, region)
    if (rollout) rule(draft, rollout, region)
  }

const regionRules: readonly RegionRule[] = [
  beginRestore,
  restoreWhileStopped,
  followSwapByHealth,
  limitSuspicions,
  excuseCrashes,
  followRepeats,
  onActive(followFault),
  stopUncheckable,
  ...[gates, followMaintenance, followOutage].map(onActive),
  watchCrashes,
  ...[cancelBlockedRecreate, progress].map(onActive),
  endCostlyPools,
  expireKeptPools,
  freeMemoryForJobs,
  keepInstances,
  replaceHungInstances,
]

/** Applies every due rule until no event follows. Rules read only the state, so their order is irrelevant. */
export function settle(draft: Draft): void {
  for (let round = 0; round < enoughRounds; round++) {
    const before = draft.events.length
    if (draft.state.removed) {
      if (draft.state.removed.clearedAt === undefined) finishRemoval(draft)
      if (draft.events.length === before) return
      continue
    }
    endPreview(draft)
    chooseCommit(draft)
    leaveWithdrawn(draft)
    queueRollouts(draft)
    for (const { name } of draft.state.regions)
      for (const rule of regionRules) {
        const region = draft.region(name)
        if (region) rule(draft, region)
      }
    followSnapshotRestore(draft)
    followDataSwitch(draft)
    followRegionMove(draft)
    recoverArtifacts(draft)
    retireUnstartedServices(draft)
    hooksAfter(draft)
    bisect(draft)
    if (draft.events.length === before) queueRollouts(draft, true)
    if (draft.events.length === before) reinstateDisplaced(draft)
    if (draft.events.length === before) rehearse(draft)
    if (draft.events.length === before) planFailures(draft)
    if (draft.events.length === before) return
  }
  throw new Error(`${draft.state.app}: the rules did not settle after ${enoughRounds} rounds`)
}

/** Starts a queued rollout when it is approved and nothing blocks it. */
function gates(draft: Draft, rollout: Rollout, region: Region): void {
  if (rollout.phase.name !== "queued") return
  const { gate } = rollout.phase
  if (rollout.purpose !== "restore" && draft.state.releases[rollout.release]?.reverted) {
    const because = "its configuration was reverted"
    return draft.conclude({ type: "rollout-cancelled", rollout: rollout.number, because }, because)
  }
  if (endAbandonedRollout(draft, rollout, region)) return
  if (queuedChecks.some(({ follow }) => follow(draft, rollout, region)))
    return prepareHaltedServices(draft, rollout, region)
  const contract = reportContractWait(draft, rollout)
  if (gate && !rollout.approval) {
    if (draft.at >= gate.expiresAt) {
      draft.conclude(
        { type: "gate-expired", rollout: rollout.number },
        "the approval request expired; nothing is deployed",
      )
    }
    return
  }
  if (blockerOf(draft, "start", rollout)) return
  if (mustNotWrite(draft.state, region.name)) return
  if (rollout.purpose !== "restore" && isReplacingData(draft.state)) return
  const release = draft.state.releases[rollout.release]
  if (release && rollout.purpose !== "restore" && blockOf(draft.state, release)) {
    draft.conclude(
      { type: "rollout-cancelled", rollout: rollout.number, because: "its release is quarantined" },
      "its release failed in another region",
    )
    return
  }
  if (awaitsRegionMove(draft, rollout)) return
  if (awaitedPassword(draft.state, rollout) !== undefined) return
  if (!prepareServices(draft, rollout)) return
  if (!mayContract(draft, contract)) return
  const pause = pauseAtStart(draft.state, rollout)
  const replacesAtOnce = rollout.strategy === "recreate" || pause?.purpose === "cutover"
  if (!(replacesAtOnce ? mayRecreate(draft, rollout) : hasCapacity(draft, rollout, region))) return
  if (!queuedChecks.every(({ beforeStart }) => beforeStart?.(draft, rollout) ?? true)) return
  if (pause && !planPause(draft, rollout, pause)) return
  draft.conclude(
    {
      type: "rollout-started",
      rollout: rollout.number,
      ...(draft.limits.alpha === undefined ? {} : { alpha: draft.limits.alpha }),
    },
    rollout.approval
      ? `approved by ${rollout.approval.by}: ${rollout.approval.reason}`
      : `${regionPolicy(rollout).name} requires no approval`,
  )
  applyAcceptedLosses(draft, rollout, region)
  startProvisioning(draft, draft.rollout(rollout.number) ?? rollout, 0)
}
