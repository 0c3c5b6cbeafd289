import type { ObservedCapacity } from "../model/capacity.ts"
import type { InstanceId, JobId, ServerName } from "../model/ids.ts"
import type { Duration, Instant } from "../model/time.ts"

/** Present limits from outside the application, as sentences; an absent one does not apply. */
export type Limits = {
  /** Why nothing new is built or started, such as a full disk. */
  readonly nothingNew?: string | undefined
  /** The servers that cannot run any release properly now. */
  readonly serverFaults?: readonly { readonly server: ServerName; readonly because: string }[] | undefined
  /** Set while the kill switch prevents rollouts from starting. Commands are still recorded. */
  readonly killed?: string | undefined
  /** Why no rollback happens automatically: the shared budget is spent. */
  readonly noAutomaticRollback?: string | undefined
  /** Why rollouts advance at half their speed: several applications have trouble at once. */
  readonly slower?: string | undefined
  /** The probability of a false alarm that a new comparison may have, where the usual one is too much. */
  readonly alpha?: number | undefined
  /** Whether a drill has a backup of the application to restore. */
  readonly hasBackup?: (() => boolean) | undefined
  /** Local time in a time zone; the core has no calendar of its own. */
  readonly local?: ((at: Instant, zone: string) => LocalTime) | undefined
  /** The time since a worker has finished starting, or 0 until then; undefined if its agent cannot tell. */
  readonly workingFor?: ((instance: InstanceId) => Duration | undefined) | undefined
  /** The jobs that no server could be asked to start. */
  readonly blockedJobs?: readonly JobId[] | undefined
  /** The servers' last reports of their free capacity. */
  readonly capacity?: ObservedCapacity | undefined
}

/** `day`: 0 for Sunday. `minute`: since midnight. */
export type LocalTime = { readonly day: number; readonly minute: number }
