import type { Duration, Instant } from "./time.ts"

/** No time zone changes its offset within a quarter of an hour. */
const quarter: Duration = 900_000

type Known = { readonly clock: Intl.DateTimeFormat; quarter: number; offset: Duration }
const zones = new Map<string, Known>()

/** The offset of a time zone from UTC, by the rules that are known today. */
export function offsetIn(zone: string, at: Instant): Duration {
  const known = zones.get(zone) ?? { clock: clockOf(zone), quarter: Number.NaN, offset: 0 }
  zones.set(zone, known)
  const now = Math.floor(at / quarter)
  if (known.quarter !== now) {
    known.offset = shown(known.clock, now * quarter) - now * quarter
    known.quarter = now
  }
  return known.offset
}

/** The instant of a local time, which is given in milliseconds as if it were UTC. */
export function instantOf(wall: Duration, zone: string): Instant {
  const guess = wall - offsetIn(zone, wall)
  // The offset may change between the guess and the result.
  const moved = wall - offsetIn(zone, guess)
  return offsetIn(zone, moved) === wall - moved ? moved : guess
}

const clockOf = (zone: string): Intl.DateTimeFormat =>
  new Intl.DateTimeFormat("en-US", {
    timeZone: zone,
    hourCycle: "h23",
    year: "numeric",
    month: "numeric",
    day: "numeric",
    hour: "numeric",
    minute: "numeric",
    second: "numeric",
  })

function shown(clock: Intl.DateTimeFormat, at: Instant): Duration {
  const parts = Object.fromEntries(clock.formatToParts(at).map(({ type, value }) => [type, Number(value)]))
  const { year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0 } = parts
  // biome-ignore lint/style/noRestrictedGlobals: it asks the calendar, not the time of day.
  return Date.UTC(year, month - 1, day, hour, minute, second)
}
