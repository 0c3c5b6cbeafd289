import type { Application, Instance, Region } from "../state/application.ts"
import { isReplacingData, mustNotWrite } from "../state/data-jobs.ts"
import { isPausing } from "../state/pause.ts"
import { activeIn, awaitsReleaseCommand, runningIn, stableIn } from "../state/places.ts"
import { isSingleton, processOf, sizeOf, typeOf, web } from "../state/process-types.ts"
import { type Rollout, type Underway, underway } from "../state/rollout.ts"
import { isShutDown, isSwapped } from "../state/suspicion.ts"
import { instancesFor } from "./schedule.ts"
import { waitsForItsServer } from "./servers.ts"
import { runsAlone } from "./swap.ts"
import { isLeaving, latestServing, trafficStep } from "./traffic.ts"

export const instancesOf = ({ instances }: Region, { number }: Rollout, type: string): readonly Instance[] =>
  Object.values(instances).filter((instance) => instance.pool === number && typeOf(instance) === type)

export const readyCount = (region: Region, rollout: Rollout, type: string): number =>
  instancesOf(region, rollout, type).filter(({ state, retired }) => state === "ready" && !retired).length

/** How many instances of a process type a pool should have; undefined: leave them as they are. */
export const wantedCount = (
  app: Application,
  region: Region,
  rollout: Rollout,
  type: string,
): number | undefined =>
  isStoppedForRestore(app, region, rollout) || isStoppedForPause(app, region, rollout, type)
    ? 0
    : type === web
      ? wantedWeb(app, region, rollout)
      : wantedWorkers(app, region, rollout, type)

/** Nothing runs while a snapshot replaces the data, and afterwards only the release that the region returns to. */
function isStoppedForRestore(app: Application, region: Region, { number }: Rollout): boolean {
  if (mustNotWrite(app, region.name)) return true
  const isReturning = region.restore !== undefined || activeIn(app, region)?.purpose === "restore"
  return isReplacingData(app, region.name) && isReturning && number !== region.active
}

/** Workers may take long to finish their jobs, so they stop first, while the region still serves. */
function isStoppedForPause(app: Application, region: Region, { number }: Rollout, type: string): boolean {
  const active = activeIn(app, region)
  if (active?.pause?.step !== "started" || active.number === number || !isPausing(app, active)) return false
  const isFinishing = (one: Instance): boolean =>
    typeOf(one) !== web && one.pool !== active.number && !waitsForItsServer(app, one)
  return type !== web || !Object.values(region.instances).some(isFinishing)
}

function wantedWeb(app: Application, region: Region, rollout: Rollout): number | undefined {
  const size = sizeOf(rollout, web)
  const active = activeIn(app, region)
  if (active?.number !== rollout.number) {
    if ((active && isRecreating(app, active)) || awaitsItsTurn(app, region, rollout)) return 0
    if (region.displaced?.pool === rollout.number) return sizeDuring(rollout, region.displaced.phase.during)
    // After a rollback, the restored pool must match the one it replaces, because traffic may have grown.
    const takesOver = active?.phase.name === "aborting" && active.phase.to === rollout.number
    return takesOver ? Math.max(size, sizeOf(active, web)) : size
  }
  if ((isSingleton(rollout, web) && isLeaving(rollout)) || isShutDown(rollout)) return 0
  const current = underway(rollout.phase)
  return !current || awaitsReleaseCommand(app, rollout) ? undefined : sizeDuring(rollout, current)
}

/** Where only one of them may run, an experiment stops one release before it starts the other. */
function awaitsItsTurn(app: Application, region: Region, { number }: Rollout): boolean {
  const stable = stableIn(app, region)
  if (!stable?.hasRestartedPrevious || !runsAlone(app, stable)) return false
  const wanted = isSwapped(stable) ? stable.from : stable.number
  const other = isSwapped(stable) ? stable.number : stable.from
  if (number !== wanted) return number === other
  return runningIn(region).some((one) => one.pool === other && typeOf(one) === web)
}

function sizeDuring(rollout: Rollout, current: Underway): number | undefined {
  const size = sizeOf(rollout, web)
  if (current.name === "baking") return size
  const step = rollout.schedule[current.name === "mirroring" ? 0 : current.step]
  return step && instancesFor(step, size)
}

/** Whether a rollout with the `recreate` strategy needs the previous release to be stopped now. */
export const isRecreating = (app: Application, rollout: Rollout): boolean =>
  isSingleton(rollout, web) &&
  underway(rollout.phase) !== undefined &&
  !isLeaving(rollout) &&
  !awaitsReleaseCommand(app, rollout)

/** A release's workers run while it has traffic, because its requests may enqueue jobs that only they understand. */
function wantedWorkers(app: Application, region: Region, rollout: Rollout, type: string): number | undefined {
  // Its jobs wait in their queue until the previous release has the traffic.
  if (isSwapped(rollout)) return 0
  const owner = latestServing(app, region)
  if (owner?.number === rollout.number) return sizeOf(rollout, type)
  if (!owner || rollout.number !== region.stable || isSingleton(owner, type) || isSingleton(rollout, type))
    return 0
  const awaitsSuccessors =
    processOf(owner.policy, type) && readyCount(region, owner, type) < sizeOf(owner, type)
  return awaitsSuccessors ? undefined : 0
}

/**
 * The step that a new instance belongs to: the one being provisioned, or for a replacement the one reached.
 */
export function stepOf(rollout: Rollout): number {
  const active = underway(rollout.phase)
  if (active?.name === "provisioning" || active?.name === "verifying") return active.step
  if (active?.name === "mirroring") return 0
  const step = trafficStep(rollout)
  return Number.isFinite(step) ? Math.max(0, step) : rollout.schedule.length - 1
}

/** Sorts unhealthy instances first, then the newest. */
export const leastUsefulFirst = (a: Instance, b: Instance): number =>
  Number(a.state === "ready") - Number(b.state === "ready") || b.requestedAt - a.requestedAt
