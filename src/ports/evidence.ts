import type { AppName, RolloutNumber } from "../core/model/ids.ts"
import type { Measurement } from "../core/model/measurement.ts"
import type { Stage } from "../core/state/rollout.ts"

/**
 * The measurements of one closed interval of a rollout. Stored as rows with a retention time, not as events.
 */
export type Interval = {
  readonly stage: Stage
  readonly step: number
  readonly from: number
  readonly to: number
  /** False during the warm-up, which the judge does not count. */
  readonly judged: boolean
  readonly measurements: readonly Measurement[]
}

/** The holder of an application, with the epoch of its lease. */
export type Writer = { readonly app: AppName; readonly epoch: number }

/** Stores the evidence for decisions. Writes without a valid lease are refused with "fenced". */
export interface Evidence {
  /** Repeatable: the same interval is stored once. */
  addInterval(by: Writer, rollout: RolloutNumber, interval: Interval): Promise<"kept" | "fenced">
  /** In the order in which they were added. */
  intervals(app: AppName, rollout: RolloutNumber, stage?: Stage): Promise<readonly Interval[]>
  /**
   * Stores a bundle under the sha256 of its canonical JSON and returns that hash (64 hex digits). Repeatable.
   */
  put(by: Writer, bundle: unknown): Promise<{ readonly hash: string } | "fenced">
  /** Undefined when there is no bundle with that hash. */
  get(hash: string): Promise<unknown>
}
