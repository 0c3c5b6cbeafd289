import { type ChildProcess, fork } from "node:child_process"
import { fileURLToPath } from "node:url"
import type { ToSender, Work } from "./messages.ts"

const program = fileURLToPath(
  new URL(import.meta.url.endsWith(".ts") ? "./sender-main.ts" : "./sender-main.js", import.meta.url),
)

/** The limit of the process's heap in megabytes, without buffers. */
const maxMemory = 96

type Waiting<Result> = { readonly resolve: (seen: Result) => void; readonly reject: (error: Error) => void }

/** Controls the process that sends paired requests, so that hostile responses cannot harm the control plane. */
export class SenderProcess<Result> {
  #child: ChildProcess | undefined
  readonly #waiting = new Map<number, Waiting<Result>>()
  #last = 0
  /** Successive queries without a response in time. */
  #timeouts = 0

  get pid(): number | undefined {
    return this.#child?.pid
  }

  run(work: Work, signal: AbortSignal): Promise<Result> {
    const child = this.#running()
    this.#last += 1
    const id = this.#last
    return new Promise<Result>((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject })
      const giveUp = () => {
        reject(new Error("response comparison timed out"))
        this.#timeouts += 1
        // Each round has a time limit of its own, so a process that misses two in a row hangs.
        if (this.#timeouts >= 2) child.kill("SIGKILL")
      }
      signal.addEventListener("abort", giveUp, { once: true })
      child.send({ id, ...work } satisfies ToSender, (error) => {
        if (error) reject(new Error(`cannot reach the response comparison process: ${error.message}`))
      })
    }).finally(() => {
      this.#waiting.delete(id)
      if (this.#waiting.size === 0) child.channel?.unref()
    })
  }

  #running(): ChildProcess {
    const child = this.#child ?? this.#start()
    child.channel?.ref()
    return child
  }

  #start(): ChildProcess {
    // The process reads responses of untrusted instances, so it gets none of our environment.
    const child = fork(program, [], {
      env: {},
      execArgv: [`--max-old-space-size=${maxMemory}`, "--disable-warning=ExperimentalWarning"],
      stdio: ["ignore", "ignore", "ignore", "ipc"],
    })
    this.#child = child
    child.unref()
    child.on("message", (output) => this.#onMessage(output))
    child.on("error", (error) => this.#ended(child, error.message))
    child.on("exit", (code, by) => this.#ended(child, by ?? `exit code ${code}`))
    return child
  }

  #onMessage(output: unknown): void {
    this.#timeouts = 0
    const { id, seen, because } = output as { id: number; seen?: Result; because?: string }
    const waiting = this.#waiting.get(id)
    if (seen) waiting?.resolve(seen)
    else waiting?.reject(new Error(because ?? "response comparison failed"))
  }

  #ended(child: ChildProcess, how: string): void {
    if (this.#child !== child) return
    this.#child = undefined
    this.#timeouts = 0
    const error = new Error(
      `the response comparison process exited (${how}); it restarts automatically on the next poll`,
    )
    for (const { reject } of [...this.#waiting.values()]) reject(error)
  }
}
