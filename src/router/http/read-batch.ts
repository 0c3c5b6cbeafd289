/** A receiver of a socket's data. */
export interface SocketReader {
  /** Called in the order in which the socket received the data. */
  arrive(what: SocketEvent): void
}

/** Output that waits for the end of the batch. */
export interface PendingWrite {
  send(): void
}

export type SocketEvent = Buffer | "end" | "close" | Error

/**
 * Handles the data of all sockets at the end of a round of the event loop, and then sends the results. System
 * calls between two requests would evict the router's code and data from the processor's cache.
 */
class ReadBatch {
  #targets: SocketReader[] = []
  #arrivals: SocketEvent[] = []
  /** Undefined unless a batch is being handled. */
  #writes: PendingWrite[] | undefined

  add(target: SocketReader, what: SocketEvent): void {
    if (this.#targets.length === 0) setImmediate(this.#run)
    this.#targets.push(target)
    this.#arrivals.push(what)
  }

  /** For input that Node has already parsed. */
  addTask(task: () => void): void {
    this.add({ arrive: task }, "end")
  }

  /** Returns false outside of a batch, where the caller must send its output itself. */
  sendAfterwards(write: PendingWrite): boolean {
    this.#writes?.push(write)
    return this.#writes !== undefined
  }

  readonly #run = (): void => {
    const targets = this.#targets
    const arrivals = this.#arrivals
    this.#targets = []
    this.#arrivals = []
    const writes: PendingWrite[] = []
    this.#writes = writes
    try {
      for (let at = 0; at < targets.length; at++) {
        const what = arrivals[at]
        if (what !== undefined) targets[at]?.arrive(what)
      }
    } finally {
      this.#writes = undefined
      for (const write of writes) write.send()
    }
  }
}

/** One for the process, as there is one event loop. */
export const readBatch = new ReadBatch()
