/** Runs tasks one at a time, in order. A task that fails does not affect the next. */
export class SerialQueue {
  #last: Promise<unknown> = Promise.resolve()
  #length = 0

  run<T>(task: () => T | Promise<T>): Promise<T> {
    this.#length += 1
    const result = this.#last.then(task)
    const leave = (): void => {
      this.#length -= 1
    }
    this.#last = result.then(leave, leave)
    return result
  }

  get isBusy(): boolean {
    return this.#length > 0
  }

  /** Resolves once the tasks that were added so far have ended. */
  async idle(): Promise<void> {
    await this.#last
  }
}

/** A `SerialQueue` for each key, which exists only while it has tasks. */
export class KeyedQueue {
  readonly #queues = new Map<string, SerialQueue>()

  run<T>(key: string, task: () => Promise<T>): Promise<T> {
    const queue = this.#queues.get(key) ?? new SerialQueue()
    this.#queues.set(key, queue)
    return queue.run(task).finally(() => {
      if (!queue.isBusy && this.#queues.get(key) === queue) this.#queues.delete(key)
    })
  }

  isBusy(key: string): boolean {
    return this.#queues.get(key)?.isBusy ?? false
  }

  async idle(): Promise<void> {
    await Promise.all([...this.#queues.values()].map((queue) => queue.idle()))
  }
}
