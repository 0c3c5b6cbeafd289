import type { Policy } from "../core/model/policy.ts"
import type { File } from "./schema.ts"
import { durationOf } from "./units.ts"

/** The budget of one release for additional instances; absent: unlimited. */
export function surgePolicy(file: File["surge"]): Pick<Policy, "surge"> {
  if (!file) return {}
  return { surge: { budget: durationOf(file.budget), then: file.then === "approve" ? "approve" : "release" } }
}

/** Warns about a budget without an effect, and about one that is spent before a rollout can end. */
export function surgeWarnings({ surge, run, regions }: Policy): readonly string[] {
  if (!surge) return []
  const warnings: string[] = []
  if (surge.then === "release" && run.keep === 0)
    warnings.push("surge has no kept pool to stop because run.keep is 0; set then: approve")
  if (surge.then === "approve" && regions.length === 1)
    warnings.push("surge cannot wait for approval because there is no later region; set then: release")
  const least = regions.reduce((sum, { size, bake }) => sum + size * bake, 0)
  if (surge.budget < least)
    warnings.push(
      `baking alone uses ${Math.round(least / 60_000)} instance-minutes (instances times bake, summed over regions), which exceeds surge.budget; use ${Math.ceil(least / 60_000)}m or more`,
    )
  return warnings
}
