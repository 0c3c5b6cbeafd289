import type { RegionName, ReleaseId, RolloutNumber } from "./ids.ts"
import type { Instant } from "./time.ts"

/** `snapshot`: data would be destroyed, and no snapshot could be taken. */
export const migrationRules = ["failure", "data", "lock", "breaks", "replay", "snapshot"] as const
export type MigrationRule = (typeof migrationRules)[number]

/** Accepted for a release, it skips the trial and the snapshot. */
export const untriedEntry = "migration untried"

/** `entry` accepts it, as in `migration data orders.note`. `because` continues "its migration", and holds no value. */
export type MigrationFinding = {
  readonly rule: MigrationRule
  readonly entry: string
  readonly because: string
}

/** Whether the previous release works with the migrated data. */
export type Compatibility = "unchanged" | "compatible" | "incompatible" | "unknown"

export type MigrationSummary = {
  readonly findings: readonly MigrationFinding[]
  readonly compatibility: Compatibility
  /** Clauses such as "adds orders.total". */
  readonly changes: readonly string[]
  /** The parts that were not checked, as clauses. */
  readonly gaps: readonly string[]
  /** The databases that the command leaves as they are, and that need no snapshot. */
  readonly untouched: readonly string[]
}

/** `because` continues "not tried, because". */
export type MigrationTrialResult =
  | ({ readonly kind: "tried" } & MigrationSummary)
  | { readonly kind: "skipped"; readonly because: string }

/** `rollout`: the first whose migration the data does not have. `release`: the one that was serving. */
export type SnapshotOrigin = {
  readonly before: "migration" | "restore"
  readonly rollout: RolloutNumber
  readonly release?: ReleaseId | undefined
}

/** A copy of a region's databases, which the agent keeps beside this description. */
export type Snapshot = SnapshotOrigin & {
  readonly id: string
  readonly region: RegionName
  readonly takenAt: Instant
  readonly expiresAt: Instant
  readonly bytes: number
  /** `name`: the path of a file among the data folders, or the name of a database on its server. */
  readonly databases: readonly { readonly engine: "sqlite" | "postgresql"; readonly name: string }[]
}

export const snapshotIdPattern = "^\\d{8}-\\d{6}$"

/** The result of taking or restoring a snapshot. `snapshots`: all that the server now keeps of the application. */
export type SnapshotResult = {
  readonly snapshots: readonly Snapshot[]
  /** The ID of the new one. */
  readonly taken?: string | undefined
  /** The databases that now hold the snapshot's content. */
  readonly restored?: readonly string[] | undefined
  readonly failure?: string | undefined
}
