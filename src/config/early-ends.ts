import type { Policy, RegionPolicy } from "../core/model/policy.ts"
import type { File, RegionFile } from "./schema.ts"

/** Marks the windows that may end as soon as the evidence suffices: those whose length the file leaves open. */
export const withEarlyEnds = (policy: Policy, file: File): Policy => ({
  ...policy,
  regions: policy.regions.map((region, i) => {
    const endsEarly = earlyEndsIn(region, file.regions[i], policy)
    return endsEarly.length > 0 ? { ...region, endsEarly } : region
  }),
})

function earlyEndsIn(
  region: RegionPolicy,
  { compare, bake }: Partial<RegionFile> = {},
  { judge, run, signals }: Policy,
): NonNullable<RegionPolicy["endsEarly"]> {
  // Kayenta's judge needs its fixed number of samples, and the work of a worker cannot be counted.
  if (judge || run.health.runs) return []
  const isFixed = typeof compare === "object" && (compare.for ?? compare.minSamples) !== undefined
  // A short bake leaves the faults that need time to the watch.
  const isWatched = region.watch !== undefined && signals?.history === true
  return [
    ...(region.compare && !isFixed ? (["shifting"] as const) : []),
    ...(region.bake > 0 && bake === undefined && isWatched ? (["baking"] as const) : []),
  ]
}
