import { sumOf } from "../../model/counts.ts"
import type { ProcessPoint, Resource } from "../../model/history.ts"
import { thresholds } from "../../model/thresholds.ts"
import type { Duration, Instant } from "../../model/time.ts"
import { isSteady, stepsOf } from "./leak.ts"

/** Finds a leak that begins late in the life of an instance. */
const lateWindow: Duration = 30 * 60_000

/** The steady growth in one life of a process. */
type Life = { readonly from: Instant; readonly to: Instant; readonly start: number; readonly end: number }

export const amountOf = (lives: readonly Life[]): number => sumOf(lives, ({ start, end }) => end - start)

export const speedOf = (lives: readonly Life[]): number =>
  amountOf(lives) /
  Math.max(
    1,
    sumOf(lives, ({ from, to }) => to - from),
  )

/** For each life of the process, its steady growth: since the warm-up, or else of late. */
export function steadyGrowth(points: readonly ProcessPoint[], resource: Resource): readonly Life[] {
  return [...Map.groupBy(points, ({ startedAt }) => startedAt)].flatMap(([startedAt, life]) => {
    const to = life.at(-1)?.at ?? 0
    const from = Math.max(startedAt + thresholds.warmth.time, life[0]?.at ?? 0)
    const starts = [from, Math.max(from, to - lateWindow)]
    return starts.flatMap((start) => growthBetween(life, resource, start, to) ?? []).slice(0, 1)
  })
}

function growthBetween(
  life: readonly ProcessPoint[],
  resource: Resource,
  from: Instant,
  to: Instant,
): Life | undefined {
  if (to - from < thresholds.resources.lasting) return undefined
  const fifth = (to - from) / 5
  const floors = [0, 1, 2, 3, 4].map((i) => lowest(life, resource, from + i * fifth, from + (i + 1) * fifth))
  const [start = 0, [first = 0, second = 0, third = 0, fourth = 0]] = [floors[0], stepsOf(floors)]
  const grown = first + second + third + fourth
  const isLevellingOff = third + fourth < 0.75 * (first + second)
  if (isLevellingOff || !isSteady({ amount: grown, floors })) return undefined
  return { from, to, start, end: Math.min(life.at(-1)?.[resource] ?? 0, start + 1.25 * grown) }
}

function lowest(life: readonly ProcessPoint[], resource: Resource, from: Instant, to: Instant): number {
  const first = Math.max(
    0,
    life.findLastIndex(({ at }) => at <= from),
  )
  return Math.min(...life.slice(first).flatMap((point) => (point.at < to ? [point[resource] ?? 0] : [])))
}
