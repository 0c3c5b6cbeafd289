import type { UsageRecord } from "../core/judge/usage/usage-record.ts"
import type { ProcessPoint, TrafficPoint } from "../core/model/history.ts"
import type { AppName, RegionName } from "../core/model/ids.ts"
import type { Duration } from "../core/model/time.ts"

export const trafficRetention: Duration = 24 * 3_600_000
export const trafficResolution: Duration = 60_000

/** The recent past of regions, for charts and as the reference for a release. Backups omit it. */
export interface TrafficHistory {
  /** Saves the points of several applications in one write. */
  add(points: ReadonlyMap<AppName, readonly TrafficPoint[]>): Promise<void>
  /** The points within the retention period, oldest first. */
  read(app: AppName): Promise<readonly TrafficPoint[]>
  addProcesses(app: AppName, points: readonly ProcessPoint[]): Promise<void>
  readProcesses(app: AppName): Promise<readonly ProcessPoint[]>
  /** The record does not expire. Saving `undefined` deletes it. */
  saveUsage(app: AppName, region: RegionName, record: UsageRecord | undefined): Promise<void>
  readUsage(app: AppName, region: RegionName): Promise<UsageRecord | undefined>
  /** Deletes the expired points of all applications. */
  prune(): Promise<void>
}
