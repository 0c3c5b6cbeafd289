import type { RegionName, ServerName } from "../model/ids.ts"
import type { DatabaseScope, ProtectionGap } from "../model/migration-trial.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { InstanceSpec } from "./effects.ts"

/** `command` and `saves` repeat what has failed in a real run, to see whether it still does. */
export type ProtectionCheck = {
  readonly instance: InstanceSpec
  readonly maxSize: number
  readonly command?: (Pick<InstanceSpec, "digest" | "run"> & { readonly timeout: Duration }) | undefined
  readonly saves?: boolean | undefined
}

/** The checks of one region so far. It is kept in memory, and is no part of the journal. */
export type ProtectionRecord = {
  /** Everything that the latest attempt depended on; see `ProtectionTarget`. */
  readonly basis: string
  readonly startedAt: Instant
  /** The time of the next check while something is missing or not checked. */
  readonly retryAt: Instant
  readonly result?: ProtectionResult | undefined
  /** Why the latest attempt has no result. */
  readonly notChecked?: string | undefined
  /** The agent is too old to check. */
  readonly isUnsupported?: true | undefined
  readonly unreachableSince?: Instant | undefined
  /** The `failures` of a target that have since worked, and are therefore not tried again. */
  readonly overcome?: readonly string[] | undefined
}

export type ProtectionResult = {
  readonly at: Instant
  readonly server: ServerName
  readonly gaps: readonly ProtectionGap[]
  readonly databases: readonly DatabaseScope[]
}

export type ProtectionRecords = ReadonlyMap<RegionName, ProtectionRecord>
