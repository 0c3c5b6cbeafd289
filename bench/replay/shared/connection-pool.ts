import type { VirtualProcess } from "../virtual/process.ts"

type Options = { readonly max: number; readonly idleMs: number; readonly waitMs: number }

/** The connections of one process to one backend, which count towards the process's outgoing connections. */
export class ConnectionPool {
  readonly #owner: VirtualProcess
  readonly #options: Options
  /** The timer that closes each idle connection, oldest first. */
  readonly #idle: NodeJS.Timeout[] = []
  readonly #waiting = new Set<() => void>()
  #open = 0

  constructor(owner: VirtualProcess, options: Options) {
    this.#owner = owner
    this.#options = options
  }

  async acquire(): Promise<void> {
    const idle = this.#idle.pop()
    if (idle) return clearTimeout(idle)
    if (this.#open < this.#options.max) return this.#count(1)
    return new Promise((resolve, reject) => {
      this.#waiting.add(resolve)
      this.#owner.after(this.#options.waitMs, () => {
        if (this.#waiting.delete(resolve)) reject(new Error("timeout exceeded when trying to connect"))
      })
    })
  }

  release(): void {
    const [next] = this.#waiting
    if (next && this.#waiting.delete(next)) return next()
    const close = (): void => {
      this.#idle.shift()
      this.#count(-1)
    }
    this.#idle.push(setTimeout(close, this.#options.idleMs))
  }

  /** Returns the number of connections that were closed. */
  closeIdle(): number {
    const closed = this.#idle.splice(0)
    for (const timer of closed) clearTimeout(timer)
    this.#count(-closed.length)
    return closed.length
  }

  #count(change: number): void {
    this.#open += change
    this.#owner.connections += change
  }
}
