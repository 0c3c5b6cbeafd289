import type { RouteSpec } from "../src/core/state/effects.ts"
import { isReleaseCommand } from "./job.ts"
import type { World } from "./world.ts"

/** The time after which operators have repaired the data that a migration broke. */
const repairedAfter = 8 * 60_000

/** Lets releases harm all pools of their region, according to their nature. */
export function scheduleSharedHarm(world: World): void {
  const { scenario, server, timeline } = world
  const { traffic } = server
  traffic.sharedErrorRate = scenario.apps[0]?.history?.errorRate ?? traffic.sharedErrorRate
  const init = scenario.apps[0]?.init
  if (init) traffic.rate = init.requestsPerSecond / 1_000
  traffic.isHarmed = (route) => isHarmedByInstances(world, route) || isHarmedByMigration(world, route.route)
  // Harm also begins and ends between two routing tables.
  const advance = (): boolean => {
    traffic.advance(timeline.now)
    timeline.in(1_000, advance)
    return false
  }
  timeline.in(1_000, advance)
}

function isHarmedByInstances({ server, timeline }: World, { route }: RouteSpec): boolean {
  for (const { app, spec, nature, readyAt, endedAt } of server.instances.values()) {
    if (endedAt !== undefined || timeline.now < readyAt || route !== `${app}/${spec.region}`) continue
    if (nature === "harms-while-running") return true
    if (nature === "harms-with-traffic" && server.weightOn(spec.id) > 0) return true
  }
  return false
}

export function isHarmedByMigration(
  { server, source, timeline }: World,
  route: string,
  at = timeline.now,
): boolean {
  for (const { app, job, endsAt } of server.jobs.values()) {
    if (!isReleaseCommand(job) || route !== `${app}/${job.instance.region}`) continue
    const isBroken = endsAt <= at && at < endsAt + repairedAfter
    if (isBroken && source.natureOf(job.instance.release) === "harmful-migration") return true
  }
  return false
}
