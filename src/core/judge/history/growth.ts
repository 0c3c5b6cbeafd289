import { sumOf } from "../../model/counts.ts"
import type { ProcessPoint, Resource } from "../../model/history.ts"
import type { Duration, Instant } from "../../model/time.ts"

/** Start-up work is over by then. */
const warmUp: Duration = 2 * 60_000

/** Growth must be steady for this long; caches and pools fill sooner, or slow down. */
const minDuration: Duration = 10 * 60_000

/** Finds a leak that begins late in the life of an instance. */
const lateWindow: Duration = 30 * 60_000

type Growth = { readonly from: Instant; readonly to: Instant; readonly start: number; readonly end: number }

export const amountOf = (lives: readonly Growth[]): number => sumOf(lives, ({ start, end }) => end - start)

export const speedOf = (lives: readonly Growth[]): number =>
  amountOf(lives) /
  Math.max(
    1,
    sumOf(lives, ({ from, to }) => to - from),
  )

/** For each life of the process, its steady growth: since the warm-up, or else of late. */
export function steadyGrowth(points: readonly ProcessPoint[], resource: Resource): readonly Growth[] {
  return [...Map.groupBy(points, ({ startedAt }) => startedAt)].flatMap(([startedAt, life]) => {
    const to = life.at(-1)?.at ?? 0
    const from = Math.max(startedAt + warmUp, life[0]?.at ?? 0)
    const starts = [from, Math.max(from, to - lateWindow)]
    return starts.flatMap((start) => growthBetween(life, resource, start, to) ?? []).slice(0, 1)
  })
}

function growthBetween(
  life: readonly ProcessPoint[],
  resource: Resource,
  from: Instant,
  to: Instant,
): Growth | undefined {
  if (to - from < minDuration) return undefined
  const fifth = (to - from) / 5
  // The lowest value of each part is what garbage collection could not free.
  const floors = [0, 1, 2, 3, 4].map((i) => lowest(life, resource, from + i * fifth, from + (i + 1) * fifth))
  const steps = floors.slice(1).map((floor, i) => floor - (floors[i] ?? 0))
  const [start = 0, [first = 0, second = 0, third = 0, fourth = 0]] = [floors[0], steps]
  const grown = first + second + third + fourth
  const isLevellingOff = third + fourth < 0.75 * (first + second)
  if (grown <= 0 || isLevellingOff || steps.some((step) => step < grown / 10)) return undefined
  return { from, to, start, end: Math.min(life.at(-1)?.[resource] ?? 0, start + 1.25 * grown) }
}

function lowest(life: readonly ProcessPoint[], resource: Resource, from: Instant, to: Instant): number {
  const first = Math.max(
    0,
    life.findLastIndex(({ at }) => at <= from),
  )
  return Math.min(...life.slice(first).flatMap((point) => (point.at < to ? [point[resource] ?? 0] : [])))
}
