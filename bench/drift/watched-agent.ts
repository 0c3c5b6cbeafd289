import { type ChildProcess, spawn } from "node:child_process"
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { artifactFolder } from "../../src/agent/artifacts.ts"
import { connectAgent, shutdownAgent } from "../../src/agent/client.ts"
import { socketPath } from "../../src/agent/server.ts"
import { agentFolderMode } from "../../src/installation/folders.ts"
import type { Agent, AgentInstance } from "../../src/ports/agent.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { specOf } from "../../src/tools/driver-check/compute-world.ts"

const app = "papi"
const id = "papi-prod-1"
const soon = (): AbortSignal => AbortSignal.timeout(600_000)
const server = `require("http").createServer((_, answer) => answer.end("well")).listen(process.env.PORT, "127.0.0.1")`

/** A real agent in a folder of its own, with one instance that has `files` small files. */
export class WatchedAgent {
  readonly #dir: string
  readonly #child: ChildProcess
  readonly #agent: Agent

  private constructor(dir: string, child: ChildProcess) {
    this.#dir = dir
    this.#child = child
    this.#agent = connectAgent({ server: "local", socketPath: socketPath(dir) })
  }

  static async start(files: number): Promise<WatchedAgent> {
    const dir = temporaryFolder("immunity-drift")
    chmodSync(dir, agentFolderMode())
    const tree = join(dir, "tree")
    for (let i = 0; i < files; i++) {
      const folder = join(tree, `f${Math.floor(i / 1_000)}`, `${Math.floor(i / 20) % 50}`)
      if (i % 20 === 0) mkdirSync(folder, { recursive: true })
      writeFileSync(join(folder, `${i}.js`), `module.exports = ${i}\n`.repeat(20))
    }
    writeFileSync(join(tree, "server.js"), server)
    const { digest } = await artifactFolder(join(dir, "artifacts")).add(tree)
    const words = ["agent", "--dir", dir, "--router-dir", join(dir, "router")]
    const child = spawn("bin/immunity", words, { stdio: "ignore" })
    const started = new WatchedAgent(dir, child)
    await started.#until("the agent", () => started.#agent.fence(app, 1, soon()).then(() => true))
    const spec = specOf(id, digest)
    const response = await started.#agent.startInstance({ app, epoch: 1, generation: 1 }, spec, soon())
    if (response.kind === "refused") throw new Error(response.because)
    await started.#until("the instance", async () => (await started.#instance())?.state === "ready")
    return started
  }

  /**
   * The milliseconds until the agent reports its instances, and whether a check has ended since the last
   * `change`.
   */
  async answers(): Promise<{ readonly ms: number; readonly isChecked: boolean }> {
    const began = performance.now()
    const instance = await this.#instance()
    const ms = performance.now() - began
    const isReported = instance?.differences.some(({ path }) => path === "stranger") === true
    return { ms, isChecked: isReported === existsSync(this.#stranger) }
  }

  /** Adds a file that is not part of the artifact, or removes it. */
  change(): void {
    chmodSync(dirname(this.#stranger), 0o755)
    if (existsSync(this.#stranger)) rmSync(this.#stranger)
    else writeFileSync(this.#stranger, "")
  }

  /** Resolves at the end of a check; the first one reads every file. */
  async checked(): Promise<void> {
    this.change()
    await this.#until("a check", async () => (await this.answers()).isChecked)
  }

  get #stranger(): string {
    return join(this.#dir, "run", id, "app", "stranger")
  }

  /** The CPU time of the agent without its router and instance. */
  cpuSeconds(): number {
    const stat = readFileSync(`/proc/${this.#child.pid}/stat`, "utf8")
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ")
    return (Number(fields[11]) + Number(fields[12])) / 100
  }

  descriptors(): number {
    return readdirSync(`/proc/${this.#child.pid}/fd`).length
  }

  async close(): Promise<void> {
    await shutdownAgent(socketPath(this.#dir), AbortSignal.timeout(20_000)).catch(() => undefined)
    removeFolder(this.#dir)
  }

  async #instance(): Promise<AgentInstance | undefined> {
    return (await this.#agent.observe([app], soon())).instances.find((instance) => instance.id === id)
  }

  async #until(what: string, check: () => Promise<boolean>): Promise<void> {
    const deadline = performance.now() + 600_000
    while (performance.now() < deadline) {
      if (await check().catch(() => false)) return
      await new Promise((resolve) => setTimeout(resolve, 100))
    }
    throw new Error(`waited 600 s in vain for ${what}`)
  }
}
