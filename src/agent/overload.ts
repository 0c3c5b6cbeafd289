import { cpus, loadavg } from "node:os"
import type { Duration } from "../core/model/time.ts"
import type { Clock } from "../ports/clock.ts"

/** With this many waiting processes for each core, healthy instances miss their health checks. */
const loadPerCore = 8
/** A release may cause the load itself, so it is excused only for a while. */
const excusedFor: Duration = 5 * 60_000

/** Notices when this machine is too busy for its instances to respond in time. */
export class Overload {
  readonly #clock: Pick<Clock, "mono">
  readonly #load: () => number
  readonly #cores: number
  #since: Duration | undefined

  constructor(clock: Pick<Clock, "mono">, load = (): number => loadavg()[0] ?? 0, cores = cpus().length) {
    this.#clock = clock
    this.#load = load
    this.#cores = Math.max(1, cores)
  }

  /** The load average, during the first minutes of an overload. */
  current(): number | undefined {
    const load = this.#load()
    const limit = loadPerCore * this.#cores
    // The load must fall clearly, so that one that hovers around the limit is not excused again and again.
    if (load < limit / 2) this.#since = undefined
    if (load < limit) return undefined
    this.#since ??= this.#clock.mono()
    return this.#clock.mono() - this.#since < excusedFor ? Math.round(load) : undefined
  }
}
