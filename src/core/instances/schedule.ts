import type { RegionPolicy } from "../model/policy.ts"
import { unreachable } from "../model/unreachable.ts"
import { allTraffic, type Step } from "../state/rollout.ts"

/**
 * The steps of a strategy: the new pool's capacity and its share of the traffic. The last step has
 * everything, except the share that a held-back instance keeps.
 */
export function scheduleFor(region: RegionPolicy, hasStable: boolean, isMajor = false): readonly Step[] {
  if (!hasStable) return [allTraffic]
  const usual = stepsOf(region)
  const [first] = usual
  const isSlower = isMajor && region.major === "slower" && first?.analysis && first.weight > carefully
  const steps = isSlower ? [{ ...first, weight: carefully }, ...usual] : usual
  const kept = 1 / (region.size + 1)
  const before = steps.at(-2)?.weight ?? 0
  if (!region.holdback || region.size === 1 || before > 1 - kept) return steps
  return [...steps.slice(0, -1), { ...allTraffic, weight: 1 - kept }]
}

/** The first weight of a major change with `major: slower`. */
const carefully = 0.05

function stepsOf(region: RegionPolicy): readonly Step[] {
  switch (region.strategy) {
    case "blue-green":
    case "recreate":
      return [allTraffic]
    case "immutable":
      return [{ capacity: 1, weight: 0.5, analysis: true }, allTraffic]
    case "one-at-a-time":
      return [...oneAtATime(region.size), allTraffic]
    case "canary":
      return region.weights.map((weight) => ({
        capacity: Math.max(weight, 1 / region.size),
        weight,
        analysis: weight < 1,
      }))
    default:
      return unreachable(region.strategy)
  }
}

/** The weight during the bake, 0 to 1; below 1 where an old instance keeps its share. */
export const lastWeight = (schedule: readonly Step[]): number => schedule.at(-1)?.weight ?? 1

/** More traffic would not reveal a regression sooner: the baseline needs requests too. */
const firstWeight = 0.25

/** One step per instance; a single instance first shares the route with the old one. */
function oneAtATime(size: number): readonly Step[] {
  return Array.from({ length: Math.max(1, size - 1) }, (_, i) => ({
    capacity: (i + 1) / size,
    weight: i === 0 ? Math.min(firstWeight, 1 / size) : (i + 1) / size,
    analysis: true,
  }))
}

/** Instances that a step needs of a pool of `size`; shares round up, at least one. */
export const instancesFor = (step: Step, size: number): number =>
  Math.max(1, Math.min(size, Math.ceil(step.capacity * size - 1e-9)))
