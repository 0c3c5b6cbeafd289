import type { Bridge } from "./bridge.ts"
import type { RegionName, ReleaseId, RolloutNumber } from "./ids.ts"
import type { Duration, Instant } from "./time.ts"

/**
 * `pause`: requests cannot wait until it is over. Without a snapshot, `snapshot`: data would be destroyed, and
 * `unprotected`: the trial was incomplete too.
 */
export const migrationRules = [
  "failure",
  "data",
  "lock",
  "breaks",
  "replay",
  "pause",
  "snapshot",
  "unprotected",
] as const
export type MigrationRule = (typeof migrationRules)[number]

/** Accepted for a release, it skips the trial and the snapshot. */
export const untriedEntry = "migration untried"

/** `entry` accepts it, as in `migration data orders.note`. `because` continues "its migration", and holds no value. */
export type MigrationFinding = {
  readonly rule: MigrationRule
  readonly entry: string
  readonly because: string
  /** A sentence on how to avoid it, where there is a better one than for its rule in general. */
  readonly edit?: string | undefined
}

/** Whether the previous release works with the migrated data. */
export type Compatibility = "unchanged" | "compatible" | "incompatible" | "unknown"

/** The harm that the previous release does when it is started on the migrated data. */
export type UnsafeStart = "fails" | "changes-schema"

export type MigrationSummary = {
  readonly findings: readonly MigrationFinding[]
  readonly compatibility: Compatibility
  /** Clauses such as "adds orders.total". */
  readonly changes: readonly string[]
  /** The parts that were not checked, as clauses. */
  readonly gaps: readonly string[]
  /** The databases that the command leaves as they are, and that need no snapshot. */
  readonly untouched: readonly string[]
  /** The live databases that were copied. Older agents do not report them. */
  readonly databases?: readonly DatabaseScope[] | undefined
  /** How long the command ran. Older agents do not report it. */
  readonly duration?: Duration | undefined
  /** The findings and the compatibility hold only if the real migration gets these too. */
  readonly bridges?: readonly Bridge[] | undefined
  /** The compatibility then holds only for instances of the previous release that are already running. */
  readonly unsafeStart?: UnsafeStart | undefined
}

/** `name`: the path of a file among the data folders, or the name of a database. It is unique in its region. */
export type DatabaseScope = {
  readonly engine: "sqlite" | "postgresql"
  readonly name: string
  /** Absent for SQLite, and in the snapshots of release 0.3.0. */
  readonly location?: DatabaseLocation | undefined
}

/** Where a PostgreSQL database is, and which part of it belongs to the application. */
export type DatabaseLocation = {
  /** The variable that holds its address. */
  readonly variable: string
  /** The host and the port. */
  readonly server: string
  /** The server's system identifier, which its standbys and clones have too. */
  readonly serverId: string
  readonly database: string
  readonly schemas: readonly string[]
  /** The other schemas with tables, which a restore in place leaves as they are. */
  readonly otherSchemas: readonly string[]
}

/** `because` continues "not tried, because". `isEmpty`: no database has a table. */
export type MigrationTrialResult =
  | ({ readonly kind: "tried" } & MigrationSummary)
  | {
      readonly kind: "skipped"
      readonly because: string
      readonly lacksMemory?: true
      readonly isEmpty?: true
    }

export const hasNothingToMigrate = (result: MigrationTrialResult | undefined): boolean =>
  result?.kind === "tried" && result.compatibility === "unchanged"

export const needsNoSnapshot = (result: MigrationTrialResult | undefined): boolean =>
  hasNothingToMigrate(result) || (result?.kind === "skipped" && result.isEmpty === true)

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
  readonly databases: readonly DatabaseScope[]
  /** Set if no trial has shown that the migration changes anything: a hash of the content. */
  readonly untriedContent?: string | undefined
}

/** `copy`: neither a complete trial nor a complete snapshot. `restore`: in place. `because` ends with the fix. */
export type ProtectionGap = { readonly lacks: "copy" | "trial" | "restore"; readonly because: string }

export const snapshotIdPattern = "^\\d{8}-\\d{6}$"

/** The result of taking or restoring a snapshot. `snapshots`: all that the server now keeps of the application. */
export type SnapshotResult = {
  readonly snapshots: readonly Snapshot[]
  /** The ID of the new one. */
  readonly taken?: string | undefined
  /** The databases that now hold the snapshot's content. */
  readonly restored?: readonly string[] | undefined
  readonly failure?: string | undefined
  /** The restore that failed is known to have changed no live database. */
  readonly isUnchanged?: boolean | undefined
}
