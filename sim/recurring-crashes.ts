import { isWorker, type SimInstance } from "./instance.ts"
import type { Nature } from "./scenario.ts"
import type { World } from "./world.ts"

/** A release stops crashing after these, so that a world in which it must stay comes to rest. */
const rounds = 6

export const crashesLater = (nature: Nature): boolean =>
  nature === "crashes-later" || nature === "worker-crashes-later"

const periodOf = ({ scenario }: World): number => scenario.apps[0]?.history?.crashesAfter ?? 120_000

/** Ends the instances of such releases whenever they have run for a while. */
export function scheduleRecurringCrashes(world: World): void {
  const { scenario, server, timeline } = world
  if (!scenario.apps.some(({ releases }) => releases.some(({ nature }) => crashesLater(nature)))) return
  const period = periodOf(world)
  const crash = (): boolean => {
    const due = [...server.instances.values()].filter(
      (one) => isCrashing(world, one) && timeline.now >= one.readyAt + (one.restarts + 1) * period,
    )
    for (const instance of due) {
      if (instance.group) instance.restarts++
      else instance.endedAt = timeline.now
    }
    timeline.in(1_000, crash)
    return due.length > 0
  }
  timeline.in(1_000, crash)
}

/** Whether an instance has a crash ahead of it. */
export function isCrashing(world: World, instance: SimInstance): boolean {
  const { nature, spec, stopped, endedAt } = instance
  if (!crashesLater(nature) || stopped || endedAt !== undefined) return false
  if (isWorker(spec) !== (nature === "worker-crashes-later")) return false
  const first = [...world.server.instances.values()].find(
    (one) => one.spec.release === spec.release && one.spec.region === spec.region,
  )
  return world.timeline.now < (first?.startedAt ?? 0) + (rounds + 0.5) * periodOf(world)
}
