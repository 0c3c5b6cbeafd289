import { spawn } from "node:child_process"
import { chmodSync, mkdirSync, openSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { connectAgent, shutdownAgent } from "../../src/agent/client.ts"
import type { AppView, InstanceView, InvitationView, ServerView } from "../../src/api/contract/views.ts"
import { agentFolderMode } from "../../src/installation/folders.ts"
import { becomesTrue, slowMinute, until } from "../../src/testing/wait.ts"
import { buildBaseImage } from "../../src/tools/containers/base-image.ts"
import { type OwnEngine, startEngine } from "../../src/tools/containers/own-engine.ts"
import { processesOf, removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { kill } from "../../src/tools/demo/on-interruption.ts"
import { git } from "../support/cluster.ts"
import { ControlPlane } from "../support/control-plane.ts"
import type { Hosts } from "./network.ts"

const names = ["a", "b", "c", "d", "e"] as const

/** The deployed program: responds after a delay with the name of its instance, and stops gracefully. */
const program = `import { createServer } from "node:http"
const { speed, subject } = JSON.parse((await import("node:fs")).readFileSync(new URL("./shop.json", import.meta.url), "utf8"))
const server = createServer((request, response) => {
  if (subject === "bad" && request.url.startsWith("/items")) response.statusCode = 500
  const delay = request.url === "/healthz" ? 0 : Number(request.headers.delay ?? speed)
  setTimeout(() => response.end(process.env.IMMUNITY_INSTANCE), delay)
})
server.keepAliveTimeout = 60_000
server.listen(Number(process.env.PORT), process.env.HOST ?? "127.0.0.1")
process.on("SIGTERM", () => server.close(() => process.exit(0)))
`

/** A control plane and router on this machine, an agent on each host, and a repository. */
export class Site {
  readonly dir = temporaryFolder("immunity-hosts")
  readonly size: number
  readonly #hosts: Hosts
  readonly #isContained: boolean
  readonly #engines: OwnEngine[] = []
  readonly #plane: ControlPlane
  readonly listen: number

  /** `isContained`: instances are containers, with an engine on each host. */
  constructor(hosts: Hosts, size: number, isContained: boolean, ports: readonly number[]) {
    const [port = 0, listen = 0, door = 0] = ports
    this.#hosts = hosts
    this.#isContained = isContained
    this.size = size
    this.listen = listen
    chmodSync(this.dir, agentFolderMode())
    const args = ["--agents", `${hosts.gateway}:${door}`]
    this.#plane = new ControlPlane({ dir: this.#at("server"), port, args })
  }

  get servers(): readonly string[] {
    return names.slice(0, this.#hosts.count)
  }

  async open(): Promise<void> {
    this.#plane.start()
    await this.until("the control plane to answer", () => this.call("GET", "/v1/servers"))
    const engines = this.#isContained ? await this.#startEngines() : []
    await Promise.all(this.servers.map((server, host) => this.#join(server, host, engines[host])))
    await this.until("all servers to answer", async () => {
      const known = await this.call<readonly ServerView[]>("GET", "/v1/servers")
      return (
        this.servers.every((server) => known.some((one) => one.server === server && one.answers)) || undefined
      )
    })
    // The first server of a region builds, and the others receive its artifact.
    this.#repository(engines[0] && (await buildBaseImage(engines[0].socket)))
  }

  async #startEngines(): Promise<readonly OwnEngine[]> {
    for (const [host, server] of this.servers.entries()) {
      const engine = await startEngine(this.#at(`pod-${server}`), this.#hosts.on(host))
      if ("impossible" in engine) throw new Error(engine.impossible)
      this.#engines.push(engine)
    }
    return this.#engines
  }

  async #join(server: string, host: number, engine: OwnEngine | undefined): Promise<void> {
    const { token, to } = await this.call<InvitationView>("POST", "/v1/servers/invitations", { server })
    // Hosts choose user IDs independently, so one must not take another's instance for drift of its own.
    const [file = "", ...before] = engine ? this.#hosts.on(host) : this.#hosts.isolatedOn(host)
    const address = `${this.#hosts.address(host)}:7301`
    const args = [
      ...["agent", "join", "--to", to, "--address", address, "--dir", this.#at(server)],
      ...(engine ? ["--compute", "docker", "--engine", engine.socket] : []),
    ]
    const log = openSync(this.#at(`${server}.log`), "a", 0o600)
    const env = { ...process.env, IMMUNITY_JOIN_TOKEN: token }
    spawn(file, [...before, "bin/immunity", ...args], { env, stdio: ["ignore", log, log], detached: true })
  }

  #repository(base: string | undefined): void {
    mkdirSync(this.#at("repository"))
    this.#write("server.js", program)
    this.#write("package.json", '{ "type": "module" }\n')
    if (base !== undefined)
      this.#write("Dockerfile", `FROM ${base}\nWORKDIR /app\nCOPY package.json server.js shop.json ./\n`)
    this.#write(
      "immunity.yaml",
      `version: 1
app: shop
start: node server.js
run: { health: { path: /healthz, every: 1s }, drain: 2s, keep: 1 }
regions:
  - name: prod
    servers: [${this.servers.join(", ")}]
    size: ${this.size}
    listen: ${this.listen}
    traffic: none
    strategy: canary
    canary: [20%, 50%, 100%]
    pause: 3s
    bake: 2s
    deadline: 60s
`,
    )
    this.#git("init", "--quiet", "--initial-branch=main")
  }

  commit(subject: string, speed: number, files: Readonly<Record<string, string>> = {}): string {
    for (const [name, text] of Object.entries(files)) this.#write(name, text)
    this.#write("shop.json", `${JSON.stringify({ speed, subject })}\n`)
    this.#git("add", "--all")
    this.#git("-c", "user.name=Ana", "-c", "user.email=ana@example.com", "commit", "--quiet", "-m", subject)
    return this.#git("rev-parse", "HEAD").trim()
  }

  app(): Promise<AppView> {
    return this.#plane.app("shop")
  }

  instances(): Promise<readonly InstanceView[]> {
    return this.call("GET", "/v1/apps/shop/servers")
  }

  /** The instances that run on a host, asked on the host itself, so that it works for an unreachable one. */
  async running(server: string): Promise<readonly string[]> {
    const agent = connectAgent({ server, socketPath: join(this.#at(server), "agent.sock") })
    const { instances } = await agent.observe(["shop"], AbortSignal.timeout(10_000))
    return instances.filter(({ state }) => state !== "ended").map(({ id }) => id)
  }

  call<T>(method: string, path: string, body?: unknown): Promise<T> {
    return this.#plane.call(method, path, body)
  }

  until<T>(what: string, probe: () => Promise<T | undefined>): Promise<T> {
    return until(what, probe, slowMinute, async () => {
      const { sentence, problems } = await this.app()
      return `${sentence} ${JSON.stringify(problems)}`
    })
  }

  /** Ends everything; returns the processes that had to be killed. */
  async close(keep: boolean): Promise<readonly string[]> {
    const folders = [...this.servers.map((server) => this.#at(server)), join(this.#at("server"), "agent")]
    // First the process that would restart an agent, then the agents with their instances.
    await this.#plane.end()
    await Promise.all(
      folders.map((folder) =>
        shutdownAgent(join(folder, "agent.sock"), AbortSignal.timeout(20_000)).catch(() => undefined),
      ),
    )
    // The supervisor of the agent is gone, but may have started a last one before.
    await shutdownAgent(join(folders.at(-1) ?? "", "agent.sock"), AbortSignal.timeout(20_000)).catch(
      () => undefined,
    )
    for (const engine of this.#engines) engine.close()
    await becomesTrue(() => processesOf(this.dir).length === 0, 60_000)
    const left = processesOf(this.dir)
    for (const { pid } of left) kill(pid)
    if (!keep) removeFolder(this.dir)
    return left.map(({ name }) => name)
  }

  #at(name: string): string {
    return join(this.dir, name)
  }

  #write(name: string, text: string): void {
    writeFileSync(join(this.#at("repository"), name), text)
  }

  #git(...args: readonly string[]): string {
    return git(this.#at("repository"), ...args)
  }
}
