import type { Duration, Instant } from "./time.ts"
import { offsetIn } from "./wall-clock.ts"

/** A cron expression in a time zone. Each list is sorted; an absent one allows every value. */
export type Cron = {
  /** As written. */
  readonly expression: string
  readonly zone: string
  readonly minutes?: readonly number[] | undefined
  readonly hours?: readonly number[] | undefined
  /** Days of the month. If `weekdays` is present too, a match of either is enough, unless `needsBoth`. */
  readonly days?: readonly number[] | undefined
  /** From 0 for January. */
  readonly months?: readonly number[] | undefined
  /** From 0 for Sunday. */
  readonly weekdays?: readonly number[] | undefined
  /** One of the two fields begins with `*`, so both must match, as in Vixie cron. */
  readonly needsBoth?: true | undefined
}

const minute: Duration = 60_000
const hour: Duration = 60 * minute
const day: Duration = 24 * hour
/** Eight years can lie between two leap days. */
const daysSearched = 8 * 366

/** The first due time after this one; undefined for a date that does not exist, such as 30 February. */
export function nextDue(cron: Cron, after: Instant): Instant | undefined {
  const today = dayAt(after - hour, cron.zone)
  for (let date = today; date < today + daysSearched * day; date += day) {
    const due = dueOn(cron, date).find((at) => at > after)
    if (due !== undefined) return due
  }
  return undefined
}

/** The last due time that is later than `after` and not later than `now`. */
export function latestDue(cron: Cron, after: Instant, now: Instant): Instant | undefined {
  const first = dayAt(after - hour, cron.zone)
  for (let date = dayAt(now + hour, cron.zone); date >= first; date -= day) {
    const due = dueOn(cron, date).findLast((at) => at <= now)
    if (due !== undefined) return due > after ? due : undefined
  }
  return undefined
}

/** Local midnight, in milliseconds as if it were UTC. */
const dayAt = (at: Instant, zone: string): Duration => Math.floor((at + offsetIn(zone, at)) / day) * day

const upTo = (count: number): readonly number[] => Array.from({ length: count }, (_, i) => i)

/**
 * The due times of a local day, in order. When the clocks change, a schedule for every hour follows real time. For
 * any other, a time that is skipped is due at the change, and one that is repeated only the first time.
 */
function dueOn(cron: Cron, date: Duration): readonly Instant[] {
  if (!matches(cron, date)) return []
  const { zone, hours = upTo(24), minutes = upTo(60) } = cron
  const times = hours.flatMap((h) => minutes.map((m) => date + h * hour + m * minute))
  const [from, until] = [date - day, date + 2 * day]
  const [before, after] = [offsetIn(zone, from), offsetIn(zone, until)]
  if (before === after) return times.map((time) => time - before)
  const change = changeBetween(from, until, zone)
  return times
    .flatMap((time) => {
      const instants = [
        ...(time - before < change ? [time - before] : []),
        ...(time - after >= change ? [time - after] : []),
      ]
      return cron.hours === undefined ? instants : [instants[0] ?? change]
    })
    .sort((a, b) => a - b)
}

function matches({ days, months, weekdays, needsBoth }: Cron, date: Duration): boolean {
  // biome-ignore lint/style/noRestrictedGlobals: it asks the calendar, not the time of day.
  const calendar = new Date(date)
  const [isDay, isWeekday] = [days?.includes(calendar.getUTCDate()), weekdays?.includes(calendar.getUTCDay())]
  if (months && !months.includes(calendar.getUTCMonth())) return false
  if (needsBoth) return isDay === true && isWeekday === true
  return (!days && !weekdays) || isDay === true || isWeekday === true
}

/** The first minute with the zone's new offset. */
function changeBetween(from: Instant, until: Instant, zone: string): Instant {
  const before = offsetIn(zone, from)
  let [low, high] = [from, until]
  while (high - low > minute) {
    const middle = low + Math.floor((high - low) / 2 / minute) * minute
    if (offsetIn(zone, middle) === before) low = middle
    else high = middle
  }
  return high
}
