import { ongoingServerFaultIn, serverFaultIn } from "../conditions/server-fault.ts"
import { autonomyOf } from "../decision/autonomy.ts"
import type { Draft } from "../evolve/draft.ts"
import { instancesOf, isRecreating, readyCount } from "../instances/pool-sizes.ts"
import { formatDuration } from "../model/durations.ts"
import type { Duration } from "../model/time.ts"
import type { Region } from "../state/application.ts"
import { unhealthySince } from "../state/places.ts"
import { web } from "../state/process-types.ts"
import { cannotStart } from "../state/restarts.ts"
import { type Hold, type Rollout, underway } from "../state/rollout.ts"
import { startProvisioning } from "./advance.ts"
import { cannotRollBack, holdRollout } from "./hold.ts"
import { rollBack } from "./rollback.ts"

/** Once one side has recovered, the other gets the longest delay between two starts, and a minute to start. */
const recoveryTime: Duration = 3 * 60_000

const outageHold: Hold = {
  why: "outage",
  because: "neither it nor the previous release has a healthy instance",
  until: undefined,
  then: "the analysis starts again when both have recovered",
  proposal: undefined,
  weight: "frozen",
}

/**
 * Suspends a rollout while both sides are down, as without their database, or while it serves alone on a faulty
 * server, so that it neither passes nor fails.
 */
export function followOutage(draft: Draft, rollout: Rollout, region: Region): void {
  const baseline = draft.rollout(rollout.from ?? 0)
  if (!baseline || !underway(rollout.phase)) return
  const hold = rollout.phase.name === "holding" ? rollout.phase.hold : undefined
  // Beside a baseline with traffic, the comparison shows whether a fault of the server affects both.
  const isAlone = !region.weights[baseline.number]
  // The analysis starts afresh after the hold, so a lost instance matters only until another one serves.
  const fault = isAlone ? serverFaultIn(draft, region.name, isUp(region, rollout) ? 0 : undefined) : undefined
  if (hold?.why === "outage") {
    if (fault !== undefined) return
    if (isRecreating(draft.state, rollout)) return resume(draft, rollout, "the server has recovered")
    return awaitRecovery(draft, region, rollout, baseline, hold)
  }
  // A release that is up has nothing to recover from if the fault was over before it served alone.
  const isOver = isUp(region, rollout) && ongoingServerFaultIn(draft, region.name) === undefined
  if (fault !== undefined && !isOver && maySuspend(draft, rollout, hold))
    return holdRollout(draft, rollout, {
      ...outageHold,
      because: fault,
      then: "the analysis starts again afterwards",
    })
  const isDown = (pool: Rollout): boolean =>
    !isUp(region, pool) && (cannotStart(pool, web) || unhealthySince(region, pool.number) !== undefined)
  if (
    isDown(rollout) &&
    isDown(baseline) &&
    !isRecreating(draft.state, rollout) &&
    maySuspend(draft, rollout, hold)
  )
    holdRollout(draft, rollout, outageHold)
}

/** A release that has never served may be broken itself, and an irreversible one could not make way for a fix. */
const maySuspend = (draft: Draft, rollout: Rollout, hold: Hold | undefined): boolean =>
  rollout.purpose === "deploy" &&
  rollout.hadTraffic &&
  !cannotRollBack(draft, rollout) &&
  autonomyOf(draft, rollout, "advance") !== "dry-run" &&
  hold?.proposal === undefined &&
  hold?.weight !== "zero"

const isUp = (region: Region, pool: Rollout): boolean => readyCount(region, pool, web) > 0

function awaitRecovery(
  draft: Draft,
  region: Region,
  rollout: Rollout,
  baseline: Rollout,
  { until }: Hold,
): void {
  // An instance that is replaced later would count as a crash in the new analysis.
  const hasRecovered = (pool: Rollout): boolean =>
    isUp(region, pool) && instancesOf(region, pool, web).every(({ state }) => state !== "unready")
  if (hasRecovered(rollout) && hasRecovered(baseline))
    return resume(draft, rollout, "both releases have recovered")
  const [isCanaryUp, isBaselineUp] = [isUp(region, rollout), isUp(region, baseline)]
  if (until === undefined) return isCanaryUp || isBaselineUp ? awaitOtherInstances(draft, rollout) : undefined
  if (draft.at < until) return
  if (isCanaryUp || !isBaselineUp) return resume(draft, rollout, "the time for a recovery has passed")
  const because = `it had no healthy instance ${formatDuration(recoveryTime)} after the previous release had recovered from an outage`
  rollBack(draft, rollout, { because, automatic: true, judged: true })
}

function awaitOtherInstances(draft: Draft, rollout: Rollout): void {
  const because = "the instances of both releases are still recovering from an outage"
  const then = "the release is rolled back if it is still down, and otherwise analyzed again"
  const hold = { ...outageHold, because, until: draft.at + recoveryTime, then }
  draft.conclude({ type: "hold-ended", rollout: rollout.number, because }, because)
  draft.conclude({ type: "held", rollout: rollout.number, hold }, because)
}

function resume(draft: Draft, rollout: Rollout, because: string): void {
  draft.conclude({ type: "hold-ended", rollout: rollout.number, because, afresh: true }, because)
  const phase = underway(rollout.phase)
  if (phase?.name === "provisioning") startProvisioning(draft, rollout, phase.step)
}
