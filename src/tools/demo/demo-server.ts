import { chmodSync, rmSync } from "node:fs"
import { join } from "node:path"
import { shutdownAgent } from "../../agent/client.ts"
import { socketPath } from "../../agent/server.ts"
import type { AppView, InstanceView, RolloutView, TimelineEntry } from "../../api/contract/views.ts"
import { agentFolderMode } from "../../installation/folders.ts"
import { type Served, serve } from "../../main/serve.ts"
import { freePorts } from "./free-ports.ts"
import { leftovers, makeWritable, processesOf, temporaryFolder } from "./leftovers.ts"
import { closeBeforeCleanup, kill } from "./on-interruption.ts"
import { pollWhileChanging } from "./poll-while-changing.ts"
import { type DemoStrategy, Repository } from "./repository.ts"
import type { DemoRuntime } from "./runtime.ts"
import { Traffic } from "./traffic.ts"
import { Visitors } from "./visitors.ts"

/** The longest wait for an expected change, in milliseconds. An exploration has none for minutes on a busy machine. */
const timeout = 600_000

/**
 * All parts of a demo in one temporary folder: repository, control plane, agent, router and load generator.
 */
export class DemoServer {
  readonly dir: string
  readonly repository: Repository
  readonly served: Served
  readonly traffic = new Traffic()
  readonly visitors = new Visitors(this.traffic)
  readonly ports: readonly number[]
  readonly #runtime: DemoRuntime
  #closing: Promise<readonly string[]> | undefined
  #isInterrupted = false

  private constructor(
    dir: string,
    repository: Repository,
    served: Served,
    ports: readonly number[],
    runtime: DemoRuntime,
  ) {
    this.dir = dir
    this.#runtime = runtime
    this.repository = repository
    this.served = served
    this.ports = ports
  }

  static open(
    port: number,
    router: string,
    runtime: DemoRuntime,
    strategy: DemoStrategy,
  ): Promise<DemoServer> {
    const opened = DemoServer.#open(port, router, runtime, strategy)
    closeBeforeCleanup(async () => {
      const server = await opened
      server.#isInterrupted = true
      await server.close()
    }, runtime.compute.kind === "kubernetes")
    return opened
  }

  static async #open(
    port: number,
    router: string,
    runtime: DemoRuntime,
    strategy: DemoStrategy,
  ): Promise<DemoServer> {
    const dir = temporaryFolder("immunity-demo")
    chmodSync(dir, agentFolderMode())
    const ports = await freePorts(4)
    const repository = new Repository(join(dir, "repository"), ports, router, runtime.base, strategy)
    const served = await serve({
      dir: join(dir, "server"),
      host: "127.0.0.1",
      port,
      quiet: true,
      compute: runtime.compute,
      pace: { poll: 500, measure: 500 },
    })
    return new DemoServer(dir, repository, served, ports, runtime)
  }

  address(region: "prod3" | "prod4"): string {
    return `127.0.0.1:${region === "prod3" ? this.ports[2] : this.ports[3]}`
  }

  app(): Promise<AppView> {
    return this.#request("GET", "/v1/apps/papi")
  }

  rollout(number: number): Promise<RolloutView> {
    return this.#request("GET", `/v1/apps/papi/rollouts/${number}`)
  }

  timeline(): Promise<readonly TimelineEntry[]> {
    return this.#events(1_000)
  }

  #events(limit: number): Promise<readonly TimelineEntry[]> {
    return this.#request("GET", `/v1/apps/papi/timeline?limit=${limit}`)
  }

  instances(): Promise<readonly InstanceView[]> {
    return this.#request("GET", "/v1/apps/papi/servers")
  }

  /** The path of an instance's application folder. */
  filesOf(instance: string): Promise<string> {
    return this.#runtime.filesOf(join(this.dir, "server"), instance)
  }

  post(path: string, body: unknown): Promise<unknown> {
    return this.#request("POST", path, body)
  }

  /** Polls until there is a result. Throws, naming `what`, if the application stops making progress. */
  async until<T>(what: string, poll: () => Promise<T | undefined>): Promise<T> {
    const newest = async () => JSON.stringify((await this.#events(1).catch(() => []))[0])
    const found = await pollWhileChanging(poll, newest, timeout)
    if (found !== undefined) return found
    const app = await this.app().catch(() => undefined)
    throw new Error(
      `timed out waiting for ${what} after ${timeout / 1_000}s without progress; status: ${app?.sentence ?? "no response"} ${JSON.stringify(app?.problems ?? [])}`,
    )
  }

  /** True while an interruption closes the demo: errors of other parts do not matter then. */
  get isInterrupted(): boolean {
    return this.#isInterrupted
  }

  /** Takes everything down, once; returns what is left, which should be nothing. */
  close(): Promise<readonly string[]> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<readonly string[]> {
    await this.visitors.stop()
    await this.traffic.stop()
    await shutdownAgent(socketPath(join(this.dir, "server", "agent")), AbortSignal.timeout(20_000)).catch(
      () => undefined,
    )
    await this.served.stop()
    // Pods take longer than processes to end, and their agent waits for them.
    for (let tries = 0; processesOf(this.dir).length > 0 && tries < 240; tries++) {
      if (tries > 200) for (const { pid } of processesOf(this.dir)) kill(pid)
      await new Promise((resolve) => setTimeout(resolve, 100))
    }
    const left = (await leftovers(this.dir, this.ports)).filter((name) => name !== this.dir)
    makeWritable(this.dir)
    rmSync(this.dir, { recursive: true, force: true })
    return [...left, ...(await leftovers(this.dir, [])), ...(await this.#runtime.close())]
  }

  async #request<T>(method: string, path: string, body?: unknown): Promise<T> {
    const response = await fetch(`${this.served.url}${path}`, {
      method,
      headers: {
        authorization: `Bearer ${this.served.token}`,
        "content-type": "application/json",
        "x-immunity-actor": "Mira",
      },
      body: body === undefined ? null : JSON.stringify(body),
    })
    if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`)
    return (await response.json()) as T
  }
}
