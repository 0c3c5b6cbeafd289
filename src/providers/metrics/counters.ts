import type { Instant } from "../../core/model/time.ts"
import { NoData } from "../../ports/metrics.ts"

/** One instance's counters at one time, by series. */
export type Reading = { readonly at: Instant; readonly series: ReadonlyMap<string, number> }

/** The increase of each series since an earlier reading. */
export type Increase = { readonly since: Instant; readonly by: ReadonlyMap<string, number> }

type Known = {
  readonly last: Reading
  /** Whether a counter had decreased, for each of the latest readings, oldest first. */
  readonly fell: readonly boolean[]
}

/** The number of remembered readings; two decreases among them are no accident. */
const remembered = 20

/** The last reading of each instance and metric; unused ones are removed after a while. */
export class Readings {
  readonly #known = new Map<string, Known>()
  readonly #keepMs = 10 * 60_000

  has(key: string): boolean {
    return this.#known.has(key)
  }

  /**
   * Starts with several quick readings. No process restarts that fast, so a decrease means that several
   * processes share the port.
   */
  begin(key: string, inARow: readonly Reading[]): void {
    const last = inARow.at(-1)
    if (!last) return
    const hasSeveralCounters = inARow.some((reading, i) => hasFallen(inARow[i - 1] ?? reading, reading))
    this.#keep(key, { last, fell: hasSeveralCounters ? [true, true] : [] })
    refuseFalls(hasSeveralCounters ? 2 : 0, hasSeveralCounters)
  }

  /**
   * Replaces the last reading and returns the increase since; undefined when that one is older than `oldest`.
   * New series start at zero. Throws when a counter decreased, since its increase is unknown.
   */
  increase(key: string, reading: Reading, oldest: Instant): Increase | undefined {
    const known = this.#known.get(key)
    if (known && known.last.at >= reading.at) return undefined
    const last = known?.last
    const falls = last !== undefined && hasFallen(last, reading)
    const fell = [...(known?.fell ?? []), falls].slice(-remembered)
    this.#keep(key, { last: reading, fell })
    refuseFalls(fell.filter(Boolean).length, falls)
    if (!last || last.at < oldest) return undefined
    const by = [...reading.series].map(([name, n]) => [name, n - (last.series.get(name) ?? 0)] as const)
    return { since: last.at, by: new Map(by) }
  }

  #keep(key: string, known: Known): void {
    // Deleted first, so that the map stays in the order of its readings.
    this.#known.delete(key)
    this.#known.set(key, known)
    for (const [other, { last }] of this.#known) {
      if (last.at >= known.last.at - this.#keepMs) break
      this.#known.delete(other)
    }
  }
}

/** A missing series counts as a decrease to zero. */
const hasFallen = (before: Reading, after: Reading): boolean =>
  [...before.series].some(([name, value]) => (after.series.get(name) ?? 0) < value)

function refuseFalls(falls: number, now: boolean): void {
  if (falls > 1)
    throw new Error(
      "its counters keep decreasing, which suggests that several processes share the port; expose counters aggregated across all processes",
    )
  if (now)
    throw new NoData(
      "its counters were reset since the last scrape; counting restarts from the current values",
    )
}
