import type { Draft } from "../evolve/draft.ts"
import type { Instant } from "../model/time.ts"
import type { Application, Region } from "../state/application.ts"
import { stableIn } from "../state/places.ts"

/** When `run.keepFor` ends for the region's previous pools, which also hold back contract steps; undefined: never. */
export function keptUntil(app: Application, region: Region): Instant | undefined {
  const { endedAt, policy } = stableIn(app, region) ?? {}
  return region.kept.length > 0 && endedAt !== undefined && policy?.keepFor !== undefined
    ? endedAt + Math.max(policy.keepFor, policy.migrations?.window ?? 0)
    : undefined
}

export function expireKeptPools(draft: Draft, region: Region): void {
  if (draft.at >= (keptUntil(draft.state, region) ?? Number.POSITIVE_INFINITY))
    draft.conclude(
      { type: "pools-released", region: region.name },
      "run.keepFor has passed; a rollback now starts from the stored artifact",
    )
}
