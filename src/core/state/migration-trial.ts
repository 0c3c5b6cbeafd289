import type { JobId, RegionName, RolloutNumber, ServerName } from "../model/ids.ts"
import type { MigrationTrialResult, Snapshot, SnapshotResult } from "../model/migration-trial.ts"
import type { Instant } from "../model/time.ts"

/** A job that reads or writes a region's databases. */
export type DataJob = { readonly id: JobId; readonly server: ServerName; readonly deadline: Instant }

/** The run of a rollout's release command on a copy of the data. `result` is absent while it runs. */
export type MigrationTrial = {
  readonly job?: DataJob | undefined
  readonly result?: MigrationTrialResult | undefined
}

/**
 * The time in which a region serves no request, because nothing may write during its migration. After a `cutover`
 * only the new release starts, and after a `bridge` the previous one does too. It is `planned` until the region's
 * scheduled commands have ended.
 */
export type Pause = { readonly purpose: "cutover" | "bridge"; readonly step: "planned" | "started" }

/** The job that precedes or follows a release command. `failure` is that of the command. */
export type BridgeJob = {
  readonly id: JobId
  readonly step: "before" | "after"
  readonly failure?: string | undefined
}

/** A rollout's latest attempt to take a snapshot. It has ended with either `taken` or `failure`. */
export type SnapshotAttempt = Pick<SnapshotResult, "taken" | "failure"> & {
  readonly job: DataJob
  readonly attempt: number
  readonly endedAt?: Instant | undefined
}

export type KeptSnapshot = Snapshot & { readonly server: ServerName }

/** An administrator's latest request to restore a snapshot. */
export type SnapshotRestore = {
  readonly job: DataJob
  readonly snapshot: KeptSnapshot
  readonly region: RegionName
  /** The rollout whose configuration leads to the databases. */
  readonly pool: RolloutNumber
  readonly inPlace: boolean
  /** The region's maintenance mode began with this restore, or with one whose outcome is unknown. */
  readonly endsMaintenance: boolean
  /** Set if the restore begins with a check: the reason for the maintenance mode that follows that. */
  readonly reason?: string | undefined
  readonly step: "checking" | "stopping" | "writing" | "restarting" | "ended"
  readonly result?: Omit<SnapshotResult, "snapshots"> | undefined
}

/** A restore in place that failed and may have written. `undo`: the snapshot of the data from before it. */
export type UncertainRestore = {
  readonly snapshot: string
  readonly failure: string
  readonly undo: string | undefined
  readonly endsMaintenance: boolean
}

/** `snapshots` is absent if the server did not report them. */
type Reported = Omit<SnapshotResult, "snapshots"> & { readonly snapshots?: readonly Snapshot[] | undefined }

/** `ahead`: the later region whose data is copied, instead of that of the rollout's own. */
type Ahead = { readonly ahead?: RegionName | undefined }

export type MigrationStepEvent = { readonly rollout: RolloutNumber } & (
  | { readonly type: "pause-planned"; readonly purpose: Pause["purpose"] }
  | { readonly type: "pause-started" }
  | { readonly type: "bridge-started"; readonly bridging: BridgeJob }
  | { readonly type: "bridge-ended"; readonly step: BridgeJob["step"]; readonly failure?: string | undefined }
)

export type MigrationTrialEvent = { readonly rollout: RolloutNumber } & (
  | ({ readonly type: "migration-trial-started"; readonly job: DataJob } & Ahead)
  | ({ readonly type: "migration-trial-ended"; readonly result: MigrationTrialResult } & Ahead)
  | { readonly type: "snapshot-started"; readonly job: DataJob; readonly attempt: number }
  | ({ readonly type: "snapshot-ended" } & Reported)
)

export type SnapshotRestoreEvent =
  | ({ readonly type: "snapshot-restore-requested" } & Omit<SnapshotRestore, "step" | "result">)
  /** `job` replaces the data. */
  | ({ readonly type: "snapshot-restore-checked" } & Pick<SnapshotRestore, "job" | "endsMaintenance">)
  | { readonly type: "writers-stopped"; readonly region: RegionName }
  /** `deadline`: for the region's instances to start again. `isUncertain`: it failed, and may have written. */
  | ({
      readonly type: "snapshot-restore-ended"
      readonly deadline: Instant
      readonly isUncertain?: true | undefined
    } & Reported)
  | { readonly type: "writers-restarted"; readonly region: RegionName }
