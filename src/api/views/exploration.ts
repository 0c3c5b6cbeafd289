import { shortCommit } from "../../core/model/ids.ts"
import { explorationClause, explorationOf } from "../../core/releases/exploration.ts"
import type { Application } from "../../core/state/application.ts"
import type { Rollout } from "../../core/state/rollout.ts"
import type { ExplorationView } from "../contract/views.ts"

export function explorationView(app: Application, rollout: Rollout): ExplorationView | undefined {
  const exploration = explorationOf(app, rollout)
  if (!exploration) return undefined
  const { baseline, job, result } = exploration
  const unfinished =
    rollout.endedAt === undefined ? "being explored" : "not explored, because its rollout ended first"
  return {
    state: result?.kind ?? (rollout.endedAt === undefined ? "running" : "skipped"),
    sentence: explorationClause(app, rollout) ?? unfinished,
    baseline: baseline && shortCommit(baseline),
    job: job?.id,
  }
}
