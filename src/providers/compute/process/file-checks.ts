import type { Difference } from "../../../core/state/events.ts"
import type { Clock } from "../../../ports/clock.ts"
import type { FileDrift } from "./file-drift.ts"

/** All checks together use one part in so many of a core's time, regardless of the number of files. */
const share = 50
/** Reading files, as the first check does, uses half of a core's time. */
const firstShare = 2
/** How long a response waits for a check that it started, in ms: most trees are small. */
const timeoutMs = 100
/** After a check that took longer than this, in ms, the next one is not waited for. */
const quick = 20

type Checked = {
  readonly files: Pick<FileDrift, "differences"> & { readonly readMs?: number }
  readonly ending: AbortController
  found: readonly Difference[]
  /** The start of the last check, on the monotonic clock. */
  at: number
  times: number
  /** The duration of the last check, in milliseconds. */
  took: number
  waiting: Promise<void> | undefined
}

/** Checks the files of one instance at a time; responds with the last known result. */
export class FileChecks {
  readonly #clock: Clock
  readonly #intervalMs: () => number
  readonly #checked = new Map<string, Checked>()
  #turn: Promise<void> = Promise.resolve()
  /** The number of checks that run, pause or wait. */
  #turns = 0

  /** `intervalMs`: the shortest time between two checks of one instance. */
  constructor(clock: Clock, intervalMs: () => number = () => 1_000) {
    this.#intervalMs = intervalMs
    this.#clock = clock
  }

  /** `open` is called once for each instance. */
  async differences(id: string, open: () => Promise<Checked["files"]>): Promise<readonly Difference[]> {
    const known = this.#checked.get(id) ?? {
      files: await open(),
      ending: new AbortController(),
      found: [],
      at: Number.NEGATIVE_INFINITY,
      times: 0,
      took: 0,
      waiting: undefined,
    }
    this.#checked.set(id, known)
    // A check that must wait for others may take long, so its result is not awaited.
    const atOnce = this.#turns === 0 && known.took <= quick
    if (!known.waiting && this.#clock.mono() - known.at >= this.#intervalMs()) this.#queue(known)
    if (known.waiting && atOnce) {
      const responded = new AbortController()
      await Promise.race([known.waiting, this.#clock.sleep(timeoutMs, responded.signal)])
      responded.abort()
    }
    return known.found
  }

  forget(id: string): void {
    this.#checked.get(id)?.ending.abort()
    this.#checked.delete(id)
  }

  #queue(one: Checked): void {
    const checked = this.#turn.then(() => this.#check(one))
    one.waiting = checked.then(() => undefined)
    this.#turns += 1
    this.#turn = checked
      .then((rest) => this.#clock.sleep(rest))
      .finally(() => {
        this.#turns -= 1
      })
  }

  /** Returns the pause until the next check, in milliseconds. */
  async #check(one: Checked): Promise<number> {
    const { signal } = one.ending
    const startedAt = this.#clock.mono()
    one.at = startedAt
    if (!signal.aborted) one.found = await one.files.differences(signal).catch(() => one.found)
    one.waiting = undefined
    one.took = this.#clock.mono() - startedAt
    const reading = one.times++ === 0 ? one.took : Math.min(one.took, one.files.readMs ?? 0)
    return reading * (firstShare - 1) + (one.took - reading) * (share - 1)
  }
}
