import { type Moment, serverFaultIn } from "../../core/conditions/server-fault.ts"
import { withLoggedErrors } from "../../core/judge/usage/update-record.ts"
import type { UsageRecord } from "../../core/judge/usage/usage-record.ts"
import { signatureOf } from "../../core/learning/log-errors.ts"
import type { RegionName } from "../../core/model/ids.ts"
import { stableIn } from "../../core/state/places.ts"
import { web } from "../../core/state/process-types.ts"
import { recordsErrors } from "../../core/watch/new-errors.ts"
import type { LogReading } from "./process-recorder.ts"

/** Adds a region's logged errors to its record, and the latest crash of each process of its live release. */
export function withProcessErrors(
  before: UsageRecord,
  moment: Moment,
  name: RegionName,
  readings: readonly LogReading[],
): UsageRecord {
  const app = moment.state
  const region = app.regions.find((known) => known.name === name)
  // Dependencies are often down during maintenance, and a fault of the server has errors of its own.
  if (!region || region.maintenance || serverFaultIn(moment, name)) return before
  let record = before
  for (const { pool, process, errors, at } of readings.filter((one) => one.region === name))
    record = withLoggedErrors(record, pool, errors, at, process === web ? {} : { process })
  const live = stableIn(app, region)
  if (live?.phase.name !== "succeeded" || !recordsErrors(live)) return record
  for (const [process, { latest }] of Object.entries(live.crashes ?? {})) {
    const { at, because, blame } = latest
    if (at < live.phase.at || blame === "server") continue
    const crash = { [`${process} crashed: ${signatureOf(because)}`]: 1 }
    record = withLoggedErrors(record, live.number, crash, at, {
      isCrash: true,
      ...(process !== web && { process }),
    })
  }
  return record
}
