import { evolve } from "../core/evolve.ts"
import type { Application } from "../core/state/application.ts"
import { emptyApplication } from "../core/state/empty-application.ts"
import { type Rollout, terminal } from "../core/state/rollout.ts"
import { type ComparisonLine, exportComparison, hasIntervals } from "../engine/analysis/comparison-export.ts"
import type { ApiParts } from "./parts.ts"

export type PastComparison = { readonly region: string; readonly lines: readonly ComparisonLine[] }

/** The comparison of each ended rollout with measurements, as it was written out at its first end. */
export async function* pastComparisons(
  { journal, evidence }: Pick<ApiParts, "journal" | "evidence">,
  app: string,
): AsyncGenerator<PastComparison> {
  let state = emptyApplication(app)
  // A rollout that has succeeded ends again if it is rolled back.
  const seen = new Set<number>()
  for (const event of await journal.read(app, 0)) {
    const next = evolve(state, event)
    for (const rollout of endedBetween(state, next)) {
      if (seen.has(rollout.number)) continue
      seen.add(rollout.number)
      const lines = await exportComparison(evidence, next, rollout, "shifting")
      if (hasIntervals(lines)) yield { region: rollout.region, lines }
    }
    state = next
  }
}

const endedBetween = (before: Application, after: Application): readonly Rollout[] =>
  before.rollouts === after.rollouts
    ? []
    : Object.values(after.rollouts).filter((rollout) => {
        const was = before.rollouts[rollout.number]
        return was !== rollout && terminal(rollout.phase) && was !== undefined && !terminal(was.phase)
      })
