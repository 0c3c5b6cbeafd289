import { Worker } from "node:worker_threads"
import type { Log } from "../log.ts"
import type { Reply } from "./inspector-thread.ts"
import type { Sample, SampleTraits } from "./sample.ts"

/** Examines samples for all routes of a process, within one budget of time and memory. */
export interface Inspector {
  /** Whether there is time for another sample. Half of the budget is kept for endpoints that are still `rare`. */
  accepts(now: number, isRare: boolean): boolean
  /** Returns false if the bytes do not fit. Held bytes must be freed. */
  hold(bytes: number): boolean
  free(bytes: number): void
  /** Resolves with undefined if the sample could not be examined. */
  inspect(sample: Sample): Promise<SampleTraits | undefined>
}

const entry = new URL(
  import.meta.url.endsWith(".ts") ? "./inspector-thread.ts" : "./inspector-thread.js",
  import.meta.url,
)

const limits = {
  /** The part of a core, on average. */
  cpu: 0.02,
  burstMs: 400,
  heldBytes: 8 * 2 ** 20,
  heapMegabytes: 128,
  queued: 64,
  idleMs: 60_000,
}
/** An estimate of the time that a sample and each of its traits cost outside of the thread. */
const overheadMs = { sample: 0.1, trait: 0.002 }

/** Works in a thread that exists only while samples arrive, so that no body can delay or crash the proxy. */
export class ThreadInspector implements Inspector {
  readonly #log: Log
  #thread: { readonly worker: Worker; readonly idle: NodeJS.Timeout } | undefined
  #waiting: ((found: SampleTraits | undefined) => void)[] = []
  #budgetMs = limits.burstMs
  #budgetAt = 0
  #heldBytes = 0

  constructor(log: Log) {
    this.#log = log
  }

  accepts(now: number, isRare: boolean): boolean {
    this.#budgetMs = Math.min(limits.burstMs, this.#budgetMs + Math.max(0, now - this.#budgetAt) * limits.cpu)
    this.#budgetAt = Math.max(now, this.#budgetAt)
    return this.#waiting.length < limits.queued && this.#budgetMs > (isRare ? 0 : limits.burstMs / 2)
  }

  hold(bytes: number): boolean {
    if (this.#heldBytes + bytes > limits.heldBytes) return false
    this.#heldBytes += bytes
    return true
  }

  free(bytes: number): void {
    this.#heldBytes -= bytes
  }

  inspect(sample: Sample): Promise<SampleTraits | undefined> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve)
      try {
        this.#thread ??= this.#start()
        this.#thread.idle.refresh()
        this.#thread.worker.postMessage(sample)
      } catch (error) {
        this.#failed(error)
      }
    })
  }

  close(): void {
    clearTimeout(this.#thread?.idle)
    void this.#thread?.worker.removeAllListeners("message").terminate()
    this.#thread = undefined
    for (const resolve of this.#waiting.splice(0)) resolve(undefined)
  }

  #start(): { readonly worker: Worker; readonly idle: NodeJS.Timeout } {
    const resourceLimits = { maxOldGenerationSizeMb: limits.heapMegabytes, maxYoungGenerationSizeMb: 8 }
    const worker = new Worker(entry, { execArgv: [], resourceLimits })
    worker.on("message", (reply: Reply) => this.#received(reply))
    worker.on("error", (error) => this.#thread?.worker === worker && this.#failed(error))
    worker.unref()
    return { worker, idle: setTimeout(() => this.close(), limits.idleMs).unref() }
  }

  #received({ found, cpuMs }: Reply): void {
    const traits = found.content.reduce((sum, { traits }) => sum + traits.length, 0)
    this.#budgetMs -= cpuMs + overheadMs.sample + traits * overheadMs.trait
    this.#waiting.shift()?.(found)
  }

  /** Spends the budget of the next 20 seconds, so that a thread that keeps failing is started rarely. */
  #failed(error: unknown): void {
    this.#log("warn", "sampled responses could not be examined; sampling resumes shortly", {
      error: String(error),
    })
    this.#budgetMs = -limits.burstMs
    this.close()
  }
}
