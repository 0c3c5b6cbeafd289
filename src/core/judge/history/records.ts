import { sumOf } from "../../model/counts.ts"
import { type ProcessPoint, type Resource, resourceNames } from "../../model/history.ts"
import type { Counts } from "../../model/signals.ts"
import type { Instant } from "../../model/time.ts"
import { speedOf, steadyGrowth } from "../leaks/lasting-growth.ts"

/** How one process type of a release behaved. Its size does not depend on how long the release has run. */
export type ProcessRecord = {
  readonly process: string
  /** Its usual error lines per minute, or those of its last minute if they are more. */
  readonly errorsPerMinute: number
  /** `speed`: its steady growth per millisecond, or 0. */
  readonly resources: { readonly [name in Resource]?: { readonly peak: number; readonly speed: number } }
}

/** The processes of a release, oldest point first, and the record of its predecessor. */
export type Records = {
  readonly current: readonly ProcessPoint[]
  readonly previous: readonly ProcessRecord[]
}

/** The record of a pool up to the start of its successor's rollout, or its first reading if that came later. */
export function recordOf(all: readonly ProcessPoint[], until: Instant): readonly ProcessRecord[] {
  return [...Map.groupBy(all, ({ process }) => process)].map(([process, own]) => {
    const points = own.filter(({ at }, i) => at <= until || i === 0)
    const lines = sumOf(points, ({ errors }) => linesIn(errors))
    const latest = points.findLast(({ at }) => at > until - 2 * 60_000)
    const resources = resourceNames.flatMap((name) => {
      const values = points.flatMap((point) => point[name] ?? [])
      const speed = speedOf(steadyGrowth(points, name))
      return values.length === 0 ? [] : [[name, { peak: Math.max(...values), speed }] as const]
    })
    return {
      process,
      errorsPerMinute: Math.max(
        lines / Math.max(1, (until - (points[0]?.at ?? until)) / 60_000),
        linesIn(latest?.errors),
      ),
      resources: Object.fromEntries(resources),
    }
  })
}

export const linesIn = (errors: Counts = {}): number => sumOf(Object.values(errors), (count) => count)

const maxPoints = 120

/** Drops every other point of the older half of a long series, which still shows its growth. */
export const thinned = (all: readonly ProcessPoint[]): readonly ProcessPoint[] =>
  [...Map.groupBy(all, ({ process }) => process).values()].flatMap((own) => {
    let points = own
    while (points.length > maxPoints)
      points = points.filter((_, i, { length }) => i % 2 === 0 || i > length / 2)
    return points
  })
