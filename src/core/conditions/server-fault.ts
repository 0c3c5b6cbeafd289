import type { RegionName } from "../model/ids.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Application } from "../state/application.ts"
import type { Limits } from "../state/limits.ts"

/** A `Draft` is one. */
type Moment = { readonly state: Application; readonly at: Instant; readonly limits?: Limits }

/**
 * The fault of a server or a service that explains failures in a region now, as a clause that can follow "because".
 * A fault still explains them for the time `after` its end, in which the application reconnects.
 */
export function serverFaultIn(
  { state, at }: Moment,
  region: RegionName,
  after: Duration = thresholds.crashes.coincidence,
): string | undefined {
  for (const { name, region: own, isRetired, hasData, report } of state.services ?? []) {
    // A service without data has never run, so no release has depended on it yet.
    if (own !== region || isRetired || !hasData || !report) continue
    if (report.state !== "ready") return `the service ${name} is down`
    if (at - report.at < after) return `the service ${name} has only just started`
  }
  return undefined
}
