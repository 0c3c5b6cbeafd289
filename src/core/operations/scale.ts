import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import { retireSurplus } from "../instances/instances.ts"
import { maxima } from "../model/maxima.ts"
import type { Command } from "../state/input.ts"
import { activeIn, stableIn } from "../state/places.ts"
import { declaredSize, typesOf, web } from "../state/process-types.ts"
import { chosenRegions } from "./chosen-regions.ts"

/** Resizes running pools. Locks and freezes do not apply, because the release stays the same. */
export function scale(
  draft: Draft,
  { region: name, sizes, reason }: Extract<Command, { type: "scale" }>,
): Refusal | undefined {
  const regions = chosenRegions(draft.state, name)
  if ("code" in regions) return regions
  for (const region of regions) {
    const policies = [activeIn(draft.state, region), stableIn(draft.state, region)].flatMap(
      (rollout) => rollout?.policy ?? [],
    )
    for (const [process, size] of Object.entries(sizes)) {
      const [declared] = policies.flatMap((policy) => declaredSize(policy, region.name, process) ?? [])
      if (declared === undefined)
        return refuse(
          "unknown",
          `${region.name} has no process type "${process}"; use one of ${[...new Set(policies.flatMap(typesOf))].join(", ")}`,
        )
      const problem = sizeProblem(process, size)
      if (problem) return refuse("bad-request", `${process}=${size}: ${problem}`)
      draft.add({ type: "scaled", region: region.name, process, size, declared }, reason)
      retireSurplus(draft, draft.region(region.name) ?? region, `${process} was scaled to ${size}`, process)
    }
  }
  return undefined
}

function sizeProblem(process: string, size: number): string | undefined {
  if (!Number.isInteger(size) || size < 0 || size > maxima.instances)
    return `use a whole number of instances, up to ${maxima.instances}`
  if (size === 0 && process === web)
    return "web needs at least 1 instance; to stop traffic, use immunity maintenance on"
  return undefined
}
