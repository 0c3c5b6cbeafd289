import type { RolloutNumber } from "../model/ids.ts"
import type { Application, Instance, Region } from "../state/application.ts"
import { activeIn, displacedIn, stableIn, webInstances } from "../state/places.ts"
import { type Rollout, regionPolicy, underway } from "../state/rollout.ts"
import { comparisonWeights, examinedPool, isReady } from "./experiment-traffic.ts"
import { lastWeight } from "./schedule.ts"
import { swappedIn } from "./swap.ts"

/** Instances of a pool that may get traffic now: healthy, not retired, and with their step reached. */
const servingInstances = (app: Application, region: Region, pool: RolloutNumber) =>
  inRoute(app, region, pool, "ready")

/** Unhealthy instances of a pool that still run. A failed probe may only mean a slow response. */
const lastResort = (app: Application, region: Region, pool: RolloutNumber): readonly Instance[] =>
  inRoute(app, region, pool, "unready")

/** The routed instances of a pool at this weight; unhealthy ones only if it has traffic and no others. */
export function routedInstances(
  app: Application,
  region: Region,
  pool: RolloutNumber,
  weight: number,
): readonly Instance[] {
  const healthy = servingInstances(app, region, pool)
  const rollout = region.active === undefined ? undefined : app.rollouts[region.active]
  if (healthy.length === 0 && weight > 0) return lastResort(app, region, pool)
  const isHeldBack = pool === region.stable && rollout && !isLeaving(rollout) && holdsBack(rollout)
  return isHeldBack && weight < 100 ? healthy.slice(0, 1) : healthy
}

/** The healthy baseline instances that are not held back. Without them, their sessions would move twice. */
export function sessionHolders(
  app: Application,
  region: Region,
  pool: RolloutNumber,
  weight: number,
): readonly Instance[] {
  const rollout = activeIn(app, region)
  if (!rollout || !regionPolicy(rollout).sessions) return []
  const routed = routedInstances(app, region, pool, weight)
  return servingInstances(app, region, pool).filter((instance) => !routed.includes(instance))
}

function inRoute(
  app: Application,
  region: Region,
  pool: RolloutNumber,
  state: Instance["state"],
): readonly Instance[] {
  const rollout = app.rollouts[pool]
  const step = rollout ? trafficStep(rollout) : -1
  return webInstances(region).filter(
    (instance) =>
      instance.pool === pool &&
      instance.state === state &&
      instance.address !== undefined &&
      !instance.retired &&
      instance.step <= step,
  )
}

/** The step whose instances are in the route; a finished pool serves with all instances. */
export function trafficStep(rollout: Rollout): number {
  const active = underway(rollout.phase)
  if (!active) return rollout.phase.name === "queued" ? -1 : Number.POSITIVE_INFINITY
  switch (active.name) {
    case "provisioning":
    case "verifying":
      return active.step - 1
    case "mirroring":
      return -1
    default:
      return active.name === "shifting" ? active.step : Number.POSITIVE_INFINITY
  }
}

/** The desired weight in the rollout's phase, from 0 to 1, regardless of instance health. */
export function desiredWeight(rollout: Rollout): number {
  const { phase } = rollout
  if (phase.name === "holding" && phase.hold.weight === "zero") return 0
  const active = underway(phase)
  if (!active) return 0
  switch (active.name) {
    case "provisioning":
    case "verifying":
      return active.step > 0 ? (rollout.schedule[active.step - 1]?.weight ?? 0) : 0
    case "mirroring":
      return 0
    case "shifting":
      return rollout.schedule[active.step]?.weight ?? 0
    default:
      return lastWeight(rollout.schedule)
  }
}

/** Whether one baseline instance keeps receiving traffic alongside the full new pool. */
export function holdsBack({ phase, schedule }: Rollout): boolean {
  const active = underway(phase)
  const isLast =
    active?.name === "baking" || (active?.name === "shifting" && active.step === schedule.length - 1)
  return isLast && lastWeight(schedule) < 1
}

/**
 * The wanted weights in percent by pool; they sum to 100, or there are none. A weight never exceeds its pool's
 * healthy share. Without any healthy instance, the old pool gets the traffic while it runs, or else the new one.
 */
export function targetWeights(app: Application, region: Region): Readonly<Record<RolloutNumber, number>> {
  const weights = comparisonWeights(app, region) ?? withDisplaced(app, region, healthyWeights(app, region))
  const examined = examinedPool(app, region)
  if (Object.keys(weights).length > 0) return examined === undefined ? weights : { [examined]: 0, ...weights }
  const active = activeIn(app, region)
  const pools = [region.stable, active && desiredWeight(active) > 0 ? active.number : undefined]
  const alive = pools.find((pool) => pool !== undefined && lastResort(app, region, pool).length > 0)
  return alive === undefined ? {} : { [alive]: 100 }
}

/** A displaced pool keeps its share, as far as it is healthy, until its successor has traffic. */
function withDisplaced(
  app: Application,
  region: Region,
  weights: Readonly<Record<RolloutNumber, number>>,
): Readonly<Record<RolloutNumber, number>> {
  const { displaced, stable, active = 0 } = region
  const rollout = displacedIn(app, region)
  if (!displaced || !rollout || stable === undefined || (weights[active] ?? 0) > 0) return weights
  const healthy = servingInstances(app, region, displaced.pool).length
  if (healthy === 0) return weights
  const isAlone = weights[stable] === undefined && lastResort(app, region, stable).length === 0
  const share = isAlone ? 1 : Math.min(displaced.weight, healthy / provisionedSize(rollout))
  const percent = Math.round(share * 10_000) / 100
  return { [stable]: 100 - percent, [displaced.pool]: percent }
}

/** Scaling up during a step must not move traffic while the additional instances are starting. */
const provisionedSize = (rollout: Rollout): number =>
  Math.min(regionPolicy(rollout).size, rollout.stepSize ?? Number.POSITIVE_INFINITY)

function healthyWeights(app: Application, region: Region): Readonly<Record<RolloutNumber, number>> {
  const { stable, active } = region
  const rollout = active === undefined ? undefined : app.rollouts[active]
  const old = stable === undefined ? 0 : servingInstances(app, region, stable).length
  const fresh = active === undefined ? 0 : servingInstances(app, region, active).length
  if (stable === undefined)
    return active !== undefined && rollout && desiredWeight(rollout) > 0 && fresh > 0 ? { [active]: 100 } : {}
  if (active === undefined || !rollout) return old > 0 ? { [stable]: 100 } : {}
  if (isLeaving(rollout)) return leavingWeights(app, region, rollout, stable, active, old, fresh)
  const size = provisionedSize(rollout)
  let share = Math.min(desiredWeight(rollout), fresh / size)
  // Pools often miss their probes together, so recovering first earns a canary no more traffic.
  const isProven = desiredWeight(rollout) >= lastWeight(rollout.schedule)
  const mayTakeOver = isProven || lastResort(app, region, stable).length === 0
  if (old === 0 && mayTakeOver && desiredWeight(rollout) > 0) share = 1
  if (fresh === 0) share = 0
  if (share === 0 && old === 0) return {}
  const percent = Math.round(share * 10_000) / 100
  return { [stable]: 100 - percent, [active]: percent }
}

/**
 * All traffic returns once half of the old pool is healthy. Until then, the new pool keeps some to avoid a
 * full outage.
 */
function leavingWeights(
  app: Application,
  region: Region,
  rollout: Rollout,
  stable: RolloutNumber,
  active: RolloutNumber,
  old: number,
  fresh: number,
): Readonly<Record<RolloutNumber, number>> {
  // The commit may have raised `size`, which the old pool never reaches.
  const size = Math.min(provisionedSize(rollout), regionPolicy(app.rollouts[stable] ?? rollout).size)
  const had = region.weights[active] ?? 0
  if (old * 2 >= size || fresh === 0 || had === 0) return old > 0 ? { [stable]: 100, [active]: 0 } : {}
  const takers = old + lastResort(app, region, stable).length
  const percent = takers === 0 ? 100 : Math.min(had, Math.round((1 - old / size) * 100))
  return { [stable]: 100 - percent, [active]: percent }
}

/** The rollout in progress while it has traffic, or else a displaced, swapped or the stable one. */
export function latestServing(app: Application, region: Region): Rollout | undefined {
  const active = activeIn(app, region)
  if (active?.hadTraffic && !isLeaving(active)) return active
  const swapped = swappedIn(app, region)
  return swapped && isReady(region, swapped.number)
    ? swapped
    : (displacedIn(app, region) ?? stableIn(app, region))
}

/** Whether its traffic returns to the old pool: after a failure, a halt, or a hold at weight 0. */
export const isLeaving = ({ phase }: Rollout): boolean =>
  phase.name === "aborting" ||
  phase.name === "rolling-back" ||
  (phase.name === "holding" && phase.hold.weight === "zero")
