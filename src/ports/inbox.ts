import type { AppName, InstanceId } from "../core/model/ids.ts"
import type { Instant } from "../core/model/time.ts"

/** A value of one metric that an instance pushed. */
export type Pushed = {
  readonly instance: InstanceId
  readonly metric: string
  /** When it was measured; undefined: the time of arrival counts. */
  readonly at: Instant | undefined
  readonly pushed: PushedValue
}

export type PushedValue =
  /** The present level. */
  | { readonly kind: "gauge"; readonly value: number }
  /** Events since this instance's last push of this metric. */
  | { readonly kind: "events"; readonly events: number }
  /** Requests since the last push, and how many of them failed. */
  | { readonly kind: "proportion"; readonly total: number; readonly bad: number }
  /** Latencies of the requests since the last push, in milliseconds. */
  | { readonly kind: "latencies"; readonly latencies: readonly number[] }

/**
 * Keeps pushed values in memory, for minutes, until the judge reads them. Lost values are absent, not zero.
 */
export interface Inbox {
  /** `kept`: how many were new. A value no later than the last one is not counted again. */
  accept(app: AppName, pushed: readonly Pushed[], now: Instant): { readonly kept: number } | "full"
}
