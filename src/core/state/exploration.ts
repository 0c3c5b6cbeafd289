import type { ExplorationResult } from "../model/exploration.ts"
import type { JobId, ReleaseId, RolloutNumber, ServerName } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"

/** `rollout`: the one for which it was started. The job is cancelled when that leaves the queue. */
export type ExplorationJob = {
  readonly id: JobId
  readonly rollout: RolloutNumber
  readonly server: ServerName
  readonly deadline: Instant
}

/** The latest exploration of a release. One that was skipped at once has no job. */
export type Exploration = {
  /** Absent for a first release. */
  readonly baseline: ReleaseId | undefined
  readonly job?: ExplorationJob | undefined
  /** Absent while it runs. */
  readonly result?: ExplorationResult | undefined
}

export type ExplorationEvent = { readonly rollout: RolloutNumber } & (
  | ({ readonly type: "exploration-started"; readonly release: ReleaseId } & Exploration)
  | {
      readonly type: "exploration-ended"
      readonly release: ReleaseId
      readonly baseline: ReleaseId | undefined
      readonly result: ExplorationResult
    }
  /** `gate`: the rollout now waits for an approval, or needs none because nothing has changed. */
  | { readonly type: "exploration-passed"; readonly gate?: "opened" | "waived" | undefined }
)
