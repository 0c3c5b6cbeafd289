import type { Duration } from "../../src/core/model/time.ts"
import { tick, type WatchedService } from "../../src/engine/history/watched-service.fixture.ts"
import { day } from "./noise.ts"

const hour: Duration = 3_600_000

/** How often one instance of an application crashes, in every release. */
export const habits = [
  { name: "no crash", every: Number.POSITIVE_INFINITY },
  { name: "a crash a day", every: day },
  { name: "a crash an hour", every: hour },
  { name: "a crash on the hour", every: hour, isRegular: true },
] as const

export type Habit = { readonly every: Duration; readonly isRegular?: boolean }

/**
 * Ends the instances that crash in this tick. Every instance with traffic crashes as long as its external database is
 * away, and the server runs out of memory once a month. A pool without traffic survives everything, and so gives no hint.
 */
export function crash(service: WatchedService, habit: Habit, isOutage: boolean, random: () => number): void {
  const { world, region } = service
  const serving = Object.values(region.instances).filter(
    ({ pool, state, retired }) => region.weights[pool] && state === "ready" && !retired,
  )
  const isDue = habit.isRegular ? world.now % habit.every < tick : random() < tick / habit.every
  const index = Math.floor(random() * serving.length)
  const ended =
    isOutage || random() < tick / (30 * day) ? serving : isDue ? serving.slice(index, index + 1) : []
  for (const { id } of ended) world.crash(id)
  if (ended.length > 0) world.observe()
}
