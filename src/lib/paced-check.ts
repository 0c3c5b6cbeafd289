/** The checks of one kind together take about a hundredth of the time. */
const pausePerWork = 100
/** Other checks delay none beyond this. */
const longestSharedPauseMs = 300_000

/**
 * Repeats a check only as often as its cost allows. The pause never exceeds the time since the first check, so that
 * one slow response of a busy machine does not leave a new container unchecked for long.
 */
export class PacedCheck<T> {
  readonly #now: () => number
  readonly #createdAt: number
  #dueAt: number
  #result: T

  /** `initial`: the result until a check has succeeded. */
  constructor(initial: T, now: () => number = () => performance.now()) {
    this.#result = initial
    this.#now = now
    this.#createdAt = this.#dueAt = now()
  }

  /**
   * Runs the check if it is due, and returns its latest result. A failure counts as work too. `sharers`: the number of
   * checks of its kind.
   */
  async latest(check: () => Promise<T>, sharers: number): Promise<T> {
    const began = this.#now()
    if (began < this.#dueAt) return this.#result
    try {
      this.#result = await check()
      return this.#result
    } finally {
      const ended = this.#now()
      const alone = (ended - began) * pausePerWork
      const pause = Math.max(alone, Math.min(alone * sharers, longestSharedPauseMs))
      this.#dueAt = ended + Math.min(pause, ended - this.#createdAt)
    }
  }
}
