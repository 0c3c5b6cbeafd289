import type { Measurement, Observation } from "../../core/model/measurement.ts"
import type { MetricPolicy } from "../../core/model/policy.ts"
import type { Instant } from "../../core/model/time.ts"

/** The requests of one side: in total, and by instance where the router counts them separately. */
export type Requests = { readonly all: number; readonly by: ReadonlyMap<string, number> }
type Both = { readonly canary: Requests; readonly control: Requests }

/** Ten minutes at two readings a second: some systems have their values minutes after an interval. */
const maxReadings = 1_200

/** The requests of each side, reading by reading. */
export class Traffic {
  #readings: (Both & { readonly at: Instant })[] = []

  /** `requests`: since the previous reading; undefined where unknown. */
  read(at: Instant, requests: Both | undefined): void {
    if (requests) this.#readings = [...this.#readings, { at, ...requests }].slice(-maxReadings)
  }

  /** Distributes the requests of a longer period evenly over its seconds. */
  spread(from: Instant, to: Instant, requests: Both | undefined): void {
    const seconds = Math.ceil((to - from) / 1_000)
    if (!requests) return
    const part = ({ all }: Requests, i: number): Requests => ({
      all: Math.round((all * (i + 1)) / seconds) - Math.round((all * i) / seconds),
      by: new Map(),
    })
    for (let i = 0; i < seconds; i++)
      this.read(Math.min(to, from + (i + 1) * 1_000), {
        canary: part(requests.canary, i),
        control: part(requests.control, i),
      })
  }

  /** Requests of a side, or of some of its instances; undefined where no reading covers that time. */
  between(
    from: Instant,
    to: Instant,
    side: keyof Both,
    of: readonly string[] | undefined,
  ): number | undefined {
    const within = this.#readings.filter(({ at }) => at > from && at <= to)
    if (within.length === 0) return undefined
    return within.reduce((sum, reading) => sum + requestsOf(reading[side], of), 0)
  }
}

const requestsOf = ({ all, by }: Requests, of: readonly string[] | undefined): number =>
  of && by.size > 0 ? of.reduce((sum, id) => sum + (by.get(id) ?? 0), 0) : all

/** Whether users cause the events of a metric: their number then follows the requests, not the instances. */
export const followsTraffic = ({ kind, source, per }: MetricPolicy): boolean =>
  kind === "events" && source.type !== "agent" && per !== "time"

/**
 * Divides the instance time of both sides by their share of requests: rates stay per instance, and a side
 * with a tenth of the requests is expected to have a tenth of the events.
 */
export function byTraffic(measurement: Measurement, traffic: Pick<Traffic, "between">): Measurement {
  const { canary, control: baseline, from, to } = measurement
  if (canary?.kind !== "events" || baseline?.kind !== "events") return measurement
  const mine = traffic.between(from, to, "canary", canary.of)
  const others = traffic.between(from, to, "control", baseline.of)
  if (mine === undefined || others === undefined)
    return { ...measurement, canary: undefined, control: undefined, blind: "the router reported no requests" }
  const all = mine + others
  // Events without any request are not caused by users.
  if (all === 0) return measurement
  const time = canary.exposure + baseline.exposure
  const dealt = (seen: typeof canary, own: number): Observation => ({
    ...seen,
    exposure: (time * own) / all,
    requests: own,
  })
  return {
    ...measurement,
    canary: dealt(canary, mine),
    control: dealt(baseline, others),
  }
}
