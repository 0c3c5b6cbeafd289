import type { InstanceId } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"

/**
 * The crashes of one process type of a pool that may be its release's fault. Exits on purpose are left out, and so are
 * crashes that the failure of a dependency explains.
 */
export type CrashRecord = {
  /**
   * The starts of its latest rounds, oldest first. A round lasts until an instance crashes that was started during it
   * and has worked, so one incident is one round, however many instances it ends.
   */
  readonly rounds: readonly Instant[]
  /** The start of the latest round, also if it was explained. */
  readonly latestRound?: Instant | undefined
  /** The latest three crashes, including failed starts. Instances that crash together count once. */
  readonly recent: readonly Instant[]
  /** An instance has worked for a while before it crashed, so crashes right after a start continue an incident. */
  readonly hasWorked: boolean
  /** The latest crash that began a round. */
  readonly example?: { readonly instance: InstanceId; readonly because: string } | undefined
}

export const noCrashes: CrashRecord = { rounds: [], recent: [], hasWorked: false }

/** Enough for a significant comparison with any record. */
export const keptRounds = 48
