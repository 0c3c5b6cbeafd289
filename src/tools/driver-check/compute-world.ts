import type { Digest } from "../../core/model/ids.ts"
import type { InstanceSpec } from "../../core/state/effects.ts"
import type { Compute, RunningInstance } from "../../ports/compute.ts"

/** The program of the contract's instances: `server.js` beside a `papi.json`. Listens on HOST and PORT. */
export const contractServer = `
const http = require("http")
process.on("SIGTERM", () => {
  if (process.env.STUBBORN) return
  console.log("leaving")
  process.exit(0)
})
http.createServer((q, a) => {
  a.setHeader("x-instance", process.env.IMMUNITY_INSTANCE)
  if (q.url === "/crash") process.exit(7)
  if (q.url === "/die") process.kill(process.pid, "SIGKILL")
  if (q.url === "/who") return a.end(JSON.stringify({ uid: process.getuid(), pid: process.pid, env: process.env }))
  if (q.url === "/write") {
    let failed
    try { require("fs").writeFileSync("papi.json", "{}") } catch (error) { failed = error.code }
    return a.end(String(failed))
  }
  a.end("well")
}).listen(process.env.PORT, process.env.HOST || "127.0.0.1", () => console.log("up"))
`

/** The spec of an instance of `contractServer`; `run`: differences from the defaults. */
export const specOf = (id: string, digest: Digest, run: Partial<InstanceSpec["run"]> = {}): InstanceSpec => ({
  id,
  server: "local",
  region: "prod",
  release: "c".repeat(40),
  digest,
  run: {
    start: "node server.js",
    health: { path: "/", every: 100, timeout: 1_000, healthy: 1, unhealthy: 3 },
    drain: 1_000,
    env: {},
    keep: 1,
    ...run,
  },
})

/** A driver without instances, and an artifact of `contractServer`. */
export type ComputeUnderTest = {
  readonly compute: Compute
  readonly digest: Digest
  /** A new driver with the same state, as after a restart of the agent. */
  readonly reopen: () => Compute
  /**
   * Kills the instance from outside the driver, as the kernel would; absent: the instance must kill itself.
   */
  readonly kill?: ((id: string) => Promise<void>) | undefined
  /** Changes a file of a running instance as root; absent where that is not possible. */
  readonly edit?: ((id: string, file: string, text: string) => Promise<void>) | undefined
  readonly log: (id: string) => string
  readonly close: () => Promise<void>
  /** The address of its instances; absent: loopback alone. */
  readonly reach?: RegExp | undefined
  /** Facts that the driver does not report. */
  readonly cannotObserve?: { readonly memory?: boolean; readonly differences?: boolean } | undefined
  /** The timeout for each step; two minutes when absent, for machines that may be suspended. */
  readonly patienceMs?: number | undefined
}

/** The helpers with which the rules of the contract are written. */
export class ComputeWorld {
  readonly under: ComputeUnderTest
  compute: Compute

  constructor(under: ComputeUnderTest) {
    this.under = under
    this.compute = under.compute
  }

  signal(): AbortSignal {
    return AbortSignal.timeout(2 * this.#patience)
  }

  get #patience(): number {
    return this.under.patienceMs ?? 120_000
  }

  spec(id: string, env: Readonly<Record<string, string>> = {}): InstanceSpec {
    return specOf(id, this.under.digest, { env })
  }

  start(id: string, env?: Readonly<Record<string, string>>): Promise<void> {
    return this.compute.start(this.spec(id, env), { app: "papi", epoch: 3, generation: 1 }, this.signal())
  }

  async stop(id: string, grace: number): Promise<void> {
    await this.compute.stop(id, grace, this.signal())
  }

  async ids(): Promise<readonly string[]> {
    return (await this.compute.list(this.signal())).map(({ id }) => id)
  }

  async inspect(id: string): Promise<RunningInstance> {
    const found = (await this.compute.list(this.signal())).find((running) => running.id === id)
    if (!found) throw new Error(`${id} is not in the list`)
    return found
  }

  get(id: string, path: string): Promise<string> {
    return this.until(`${id} to respond to ${path}`, async () => {
      const { address } = await this.inspect(id)
      if (address === undefined) return undefined
      const response = await fetch(`http://${address}${path}`).catch(() => undefined)
      // Another program may have taken the free port first.
      return response?.headers.get("x-instance") === id ? response.text() : undefined
    })
  }

  /** Sends a request that makes the instance exit before it responds. */
  async provoke(id: string, path: string): Promise<void> {
    await fetch(`http://${(await this.inspect(id)).address}${path}`).catch(() => undefined)
  }

  async kill(id: string): Promise<void> {
    if (this.under.kill) await this.under.kill(id)
    else await this.provoke(id, "/die")
  }

  ended(id: string): Promise<RunningInstance> {
    return this.until(`${id} to be reported as exited`, async () => {
      const found = await this.inspect(id)
      return found.state === "ended" ? found : undefined
    })
  }

  /** Polls until there is a result; throws, naming `what`, on timeout. */
  async until<T>(what: string, poll: () => Promise<T | undefined | false>): Promise<T> {
    const deadline = performance.now() + this.#patience
    while (performance.now() < deadline) {
      const found = await poll()
      if (found !== undefined && found !== false) return found
      await new Promise((resolve) => setTimeout(resolve, 20))
    }
    throw new Error(`timed out after ${this.#patience / 1_000}s waiting for ${what}`)
  }

  /** Removes everything that one rule left behind. */
  async clear(): Promise<void> {
    for (const { id } of await this.compute.list(this.signal())) {
      await this.stop(id, 0)
      await this.compute.forget(id)
    }
  }
}
