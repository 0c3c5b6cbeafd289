import { fractionOf } from "../model/chance.ts"
import type { AppName, JobId, RegionName, ReleaseId, ServerName } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"

/**
 * The durable part of a scheduled command in one region. Single runs are known only to the server's agent, so that
 * a frequent command does not fill the journal.
 */
export type ScheduleState = {
  readonly region: RegionName
  readonly name: string
  /** The only server that may run it. */
  readonly server: ServerName
  /** Its expression and zone; a change starts the schedule afresh. */
  readonly when: string
  /** No run is started for a due time up to this one. */
  readonly through: Instant
  /** Until then, a run may still be in progress on a lost server. */
  readonly notBefore?: Instant | undefined
  /** When runs were last written to the journal. */
  readonly recordedAt?: Instant | undefined
  /** Set while its latest recorded run has failed. */
  readonly failure?: ScheduleFailure | undefined
}

/** `job` is absent if no run is known to have started. */
export type ScheduleFailure = {
  readonly due: Instant
  readonly because: string
  readonly job?: JobId | undefined
  readonly release?: ReleaseId | undefined
}

type Named = Pick<ScheduleState, "region" | "name">

export const isSameSchedule = (a: Named, b: Named): boolean => a.region === b.region && a.name === b.name

/** The start of the IDs of all its runs. The hash tells apart names that differ only in case or punctuation. */
export function seriesOf(app: AppName, { region, name }: Named): string {
  const hash = Math.floor(fractionOf(`${app}/${region}/${name}`) * 0x10000)
  return `${app}-${region}-${name.toLowerCase().replaceAll("_", "-")}-${hash.toString(16).padStart(4, "0")}`
}

/** A due time has one ID, such as `shop-prod-report-3f2a-202612240300`, so an agent runs it at most once. */
export const runIdOf = (series: string, due: Instant): JobId =>
  // biome-ignore lint/style/noRestrictedGlobals: it formats the given time, and reads no clock.
  `${series}-${new Date(due).toISOString().slice(0, 16).replaceAll(/\D/g, "")}`

/** Undefined for any other job. */
export function readRunId(id: JobId): { readonly series: string; readonly due: Instant } | undefined {
  const [, series, ...digits] = /^(.+-[0-9a-f]{4})-(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)$/.exec(id) ?? []
  const [year = 0, month = 0, day, hour, minute] = digits.map(Number)
  // biome-ignore lint/style/noRestrictedGlobals: it asks the calendar, not the time of day.
  return series === undefined ? undefined : { series, due: Date.UTC(year, month - 1, day, hour, minute) }
}
