import { describeCut, describeExploration } from "../exploration/describe.ts"
import { type QueuedFinding, queuedFinding } from "../model/queued-checks.ts"
import type { Application } from "../state/application.ts"
import type { Exploration } from "../state/exploration.ts"
import type { Rollout } from "../state/rollout.ts"
import { acceptedChanges } from "./intended-changes.ts"

/** The exploration that a rollout's release has had; none for a rollback or a bisection. */
export const explorationOf = (app: Application, { release, purpose }: Rollout): Exploration | undefined =>
  purpose === "deploy" ? app.releases[release]?.exploration : undefined

/** Its result as a clause; undefined while there is none. */
export function explorationClause(app: Application, rollout: Rollout): string | undefined {
  const result = explorationOf(app, rollout)?.result
  return result && describeExploration(result)
}

export function explorationFindings(app: Application, rollout: Rollout): readonly QueuedFinding[] {
  const result = explorationOf(app, rollout)?.result
  if (result?.kind !== "explored") return []
  const accepted = acceptedChanges(app, rollout)
  return result.findings.map(({ entry, because }) => queuedFinding(entry, because, accepted.includes(entry)))
}

export function explorationGaps(app: Application, rollout: Rollout): readonly string[] {
  const result = explorationOf(app, rollout)?.result
  if (result?.kind === "skipped") return [describeExploration(result)]
  return result?.cutShort ? [`only partly explored, because ${describeCut(result.cutShort)}`] : []
}
