import cluster, { type Worker } from "node:cluster"
import { fileURLToPath } from "node:url"
import { isErrorCode, RpcError } from "../../protocol/errors.ts"
import type { RouteStats, Stats } from "../../protocol/router.ts"
import type { InheritedSocket } from "./inherited-sockets.ts"
import type { WorkerCommand, WorkerReply } from "./worker-messages.ts"

const program = fileURLToPath(
  new URL(import.meta.url.endsWith(".ts") ? "./worker.ts" : "./worker.js", import.meta.url),
)

type Waiting = { readonly resolve: (value: unknown) => void; readonly reject: (error: Error) => void }

/** A worker, as the main process controls it. */
export class WorkerProcess {
  readonly #worker: Worker
  readonly #waiting = new Map<number, Waiting>()
  #last = 0
  /** The last counters that the worker reported. */
  counted: Readonly<Record<string, RouteStats>> = {}
  isOver = false
  retiring = false
  /** Where it finds its copies of inherited sockets. */
  readonly sockets: readonly number[]
  /** Resolves when the process has exited. */
  readonly over: Promise<void>

  /** The worker gets its own copies of these sockets. */
  constructor(onEnd: (worker: WorkerProcess) => void, sockets: readonly InheritedSocket[]) {
    const stdio = ["inherit", "inherit", "inherit", "ipc", ...sockets.map(({ fd }) => fd)] as const
    cluster.setupPrimary({ exec: program, args: [], stdio: [...stdio] })
    this.#worker = cluster.fork()
    this.sockets = sockets.map((_, at) => 4 + at)
    this.#worker.on("message", (replied: WorkerReply) => this.#replied(replied))
    this.#worker.on("error", () => undefined)
    this.over = new Promise((resolve) => {
      this.#worker.once("exit", () => {
        this.isOver = true
        // An ended worker routes nothing, so it must not block a command.
        for (const { resolve: response } of this.#waiting.values()) response(undefined)
        this.#waiting.clear()
        onEnd(this)
        resolve()
      })
    })
  }

  get pid(): number | undefined {
    return this.#worker.process.pid
  }

  /** Resolves with the worker's response, or with undefined when it ended meanwhile. Throws its RpcError. */
  call(command: WorkerCommand): Promise<unknown> {
    if (this.isOver || !this.#worker.isConnected()) return Promise.resolve(undefined)
    this.#last += 1
    const id = this.#last
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject })
      this.#worker.send({ id, order: command }, undefined, (error: Error | null) => {
        if (error && this.#waiting.delete(id)) resolve(undefined)
      })
    })
  }

  /** Updates `counted` from the worker. */
  async count(): Promise<void> {
    this.take((await this.call({ verb: "stats" })) as Stats | undefined)
  }

  take(stats: Stats | undefined): void {
    if (stats) this.counted = stats.routes
  }

  kill(): void {
    this.#worker.process.kill("SIGKILL")
  }

  #replied(replied: WorkerReply): void {
    const waiting = this.#waiting.get(replied.id)
    if (!waiting) return
    this.#waiting.delete(replied.id)
    if ("refused" in replied) {
      const { code, message } = replied.refused
      waiting.reject(new RpcError(isErrorCode(code) ? code : "internal", message))
    } else waiting.resolve(replied.value)
  }
}
