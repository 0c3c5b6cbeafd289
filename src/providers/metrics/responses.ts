import { type ChildProcess, fork } from "node:child_process"
import { fileURLToPath } from "node:url"
import type { Observation } from "../../core/model/measurement.ts"
import type { Probe } from "../../core/responses/probe.ts"
import type { MetricsSource } from "../../ports/metrics.ts"
import type { ProbeRequest, Prober } from "../../ports/prober.ts"
import { maxRequests } from "./responses-compare.ts"
import type { RequestToRepeat, ToComparer, Work } from "./responses-wire.ts"

const program = fileURLToPath(
  new URL(import.meta.url.endsWith(".ts") ? "./answers-process.ts" : "./answers-process.js", import.meta.url),
)

/** The limit of the process's heap in megabytes, without buffers. */
const maxMemory = 96

/**
 * Compares responses of stable instances and the candidate, for requests that the router copied or the metric
 * lists. A separate process does this, so that hostile responses cannot harm the control plane.
 */
export function responsesMetrics(): MetricsSource & { readonly pid: () => number | undefined } {
  const comparer = new ComparisonProcess<Observation>()
  let turn = 0
  return {
    pid: () => comparer.pid,
    async observe({ app, metric, addresses, against = {}, copied = [] }, signal) {
      const { source } = metric
      if (source.type !== "answers")
        throw new Error(`metric ${metric.name} comes from ${source.type}, not from response comparison`)
      if (Object.keys(addresses).length === 0 || Object.keys(against).length === 0) return undefined
      const real = copied
        .slice(-maxRequests)
        .map(({ method, target, headers }): RequestToRepeat => ({ method, target, headers }))
      const listed: RequestToRepeat[] = []
      for (let i = real.length; i < maxRequests && source.ask.length > 0; i++)
        listed.push({ method: "GET", target: source.ask[turn++ % source.ask.length] ?? "/", headers: {} })
      const requests = [...real, ...listed]
      if (requests.length === 0) return { kind: "answers", compared: 0, paths: [] }
      return comparer.run({ compare: { app, candidates: addresses, stable: against, requests } }, signal)
    },
  }
}

/** The time after which the process counts as hanging; a request's own limit is much shorter. */
const probeTimeoutMs = 30_000

/** Sends and examines the requests of rehearsals in such a process too. */
export function responseProber(): Prober {
  const prober = new ComparisonProcess<Probe>()
  const send = (probe: ProbeRequest): Promise<Probe> => {
    const timeout = new AbortController()
    const timer = setTimeout(() => timeout.abort(), probeTimeoutMs)
    return prober.run({ probe }, timeout.signal).finally(() => clearTimeout(timer))
  }
  // The process may have just exited, which must not let a release pass unrehearsed.
  return { probe: (probe) => send(probe).catch(() => send(probe)) }
}

type Waiting<Result> = { readonly resolve: (seen: Result) => void; readonly reject: (error: Error) => void }

/** Controls the process that compares responses; starts it on demand. */
class ComparisonProcess<Result> {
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
      child.send({ id, ...work } satisfies ToComparer, (error) => {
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
