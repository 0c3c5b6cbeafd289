import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { chmodSync, mkdirSync, readFileSync, realpathSync, rmSync, symlinkSync } from "node:fs"
import { dirname, join, resolve } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { connectAgent, shutdownAgent } from "../../src/agent/client.ts"
import type { InvitationView, ServerView } from "../../src/api/contract/views.ts"
import { slowMinute, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { processesOf } from "../../src/tools/demo/leftovers.ts"
import { Users } from "../hosts/users.ts"
import { Supervised } from "../service/by-hand.ts"
import type { Part } from "../service/part.ts"
import { type Unit, unitsIn, writeUnits } from "../service/unit.ts"
import type { Workspace } from "../service/workspace.ts"
import { ControlPlane, phaseOf } from "../support/control-plane.ts"
import { Shop } from "../support/shop.ts"

/** Two servers on this machine, whose parts run as their units say, by a link to the installed program. */
export class Installation {
  /** The parts in the order in which the guide restarts them. */
  readonly order: readonly (readonly Part[])[]
  readonly #dir: string
  readonly #plane: ControlPlane
  readonly #listen: number
  readonly #parts: readonly Supervised[]
  readonly #shop: Shop
  /** The program that was installed first. */
  readonly #released: string
  #users: Users | undefined
  #journal: readonly string[] = []

  private constructor(dir: string, plane: ControlPlane, listen: number, parts: readonly Supervised[]) {
    this.#dir = dir
    this.#released = realpathSync(join(dir, "immunity"))
    this.#plane = plane
    this.#listen = listen
    this.#parts = parts
    this.#shop = new Shop(join(dir, "repository"), `listen: ${listen}, servers: [local, b]`)
    const named = (...names: readonly string[]) => parts.filter(({ name }) => names.includes(name))
    // Without units, `serve` supervises the agent, and the router keeps its program.
    this.order =
      named("immunity-router").length > 0
        ? [named("immunity"), named("immunity-agent", "agent-b"), named("immunity-router")]
        : [named("immunity"), [agentOfServe(join(dir, "data/agent")), ...named("agent-b")]]
  }

  static async open(workspace: Workspace, program: string): Promise<Installation> {
    const { dir } = workspace
    link(dir, program)
    const [port = 0, listen = 0, agents = 0, ofB = 0] = await freePorts(4)
    const data = join(dir, "data")
    const options = ["--dir", data, "--port", String(port), "--agents", `127.0.0.1:${agents}`]
    const hasUnits = String(spawnSync(program, ["service", "--help"]).stdout).includes(
      "Usage: immunity service",
    )
    if (hasUnits) writeUnits(join(dir, "units"), program, [...options, "--listen", String(listen)])
    const units = hasUnits ? unitsIn(join(dir, "units")) : [plainUnit("immunity", "serve", ...options)]
    mkdirSync(join(data, "router"), { recursive: true })
    chmodSync(data, 0o711)
    const start = (unit: Unit) =>
      Supervised.start({ ...unit, argv: [join(dir, "immunity"), ...unit.argv.slice(1)] }, workspace)
    const parts = await Promise.all(units.map(start))
    const plane = new ControlPlane({ dir: data, port })
    await until("the control plane", () => plane.call("GET", "/v1/apps"))
    await joinOnce(dir, plane, `127.0.0.1:${ofB}`)
    const b = await start(plainUnit("agent-b", "agent", "--dir", join(dir, "b")))
    return new Installation(dir, plane, listen, [...parts, b])
  }

  /** Makes a program the installed one; running parts keep theirs until they are restarted. */
  install(program: string): void {
    link(this.#dir, program)
  }

  /** Released routers acknowledge a first table before they have checked its instances, and return 503 until then. */
  async receiveUsers(rate: number): Promise<void> {
    await until(
      "the first release to serve",
      async () => (await fetch(`http://127.0.0.1:${this.#listen}`)).ok,
    )
    this.#users = new Users(this.#listen, rate)
  }

  /** Ends a part and waits until the installed program runs in its place and all parts respond. */
  async restart(part: Part): Promise<void> {
    const before = part.pid
    const installed = dirname(dirname(realpathSync(join(this.#dir, "immunity"))))
    if (before === 0) throw new Error(`${part.name} is not running`)
    // A released agent never exits if a TLS handshake is in progress. Its supervisor then kills it.
    const mayHang = part.name === "agent-b" && installed !== dirname(dirname(this.#released))
    const killer = mayHang
      ? setTimeout(() => part.pid === before && process.kill(before, "SIGKILL"), 5_000)
      : undefined
    using _ = { [Symbol.dispose]: () => clearTimeout(killer) }
    process.kill(before, "SIGTERM")
    await until(`${part.name} of ${installed}`, async () => {
      const command = readFileSync(`/proc/${part.pid}/cmdline`, "utf8")
      return part.pid !== before && command.includes(join(installed, "dist"))
    })
    await this.#responds()
  }

  /** The kinds of component that the control plane reports as outdated. */
  async outdated(): Promise<readonly string[]> {
    const servers = await this.#plane.call<readonly ServerView[]>("GET", "/v1/servers")
    return servers.flatMap((one) => [one.outdated ? "agent" : [], one.routerOutdated ? "router" : []].flat())
  }

  /** Takes a commit through both servers, then checks that the journal has only grown. */
  async release(subject: string): Promise<void> {
    await this.#responds()
    const commit = this.#shop.commit(subject)
    if (this.#journal.length === 0)
      await this.#plane.call("POST", "/v1/apps", { url: this.#shop.path, app: "shop" })
    await until(
      `the release "${subject}"`,
      async () =>
        (await phaseOf(this.#plane, commit, "production", "shop")) === "succeeded" ? true : undefined,
      slowMinute,
      async () => JSON.stringify(await this.#plane.app("shop").catch(String)),
    )
    const journal = this.#events()
    const lost = this.#journal.findIndex((hash, at) => journal[at] !== hash)
    if (lost >= 0)
      throw new Error(`event ${lost} of ${this.#journal.length} is lost or changed after "${subject}"`)
    this.#journal = journal
  }

  async findings() {
    await this.#users?.stop()
    const seen = this.#users?.seen ?? []
    const failures = seen.flatMap(({ at, failure }) =>
      failure === undefined ? [] : `${new Date(at).toISOString()} ${failure}`,
    )
    return {
      requests: seen.length,
      failed: failures.length,
      failures: failures.slice(0, 20),
      slowestMs: Math.round(Math.max(...seen.map(({ ms }) => ms))),
      events: this.#journal.length,
    }
  }

  logs(): string {
    return this.#parts.map((part) => `${part.name}: ${part.log()}`).join("\n")
  }

  async close(): Promise<void> {
    await this.#users?.stop()
    for (const folder of ["data/agent", "b"])
      await shutdownAgent(join(this.#dir, folder, "agent.sock"), AbortSignal.timeout(60_000)).catch(() => {})
    for (const part of this.#parts) part.stop()
  }

  /** Waits until control plane, both agents and the router respond. */
  async #responds(): Promise<void> {
    const agent = connectAgent({ server: "local", socketPath: join(this.#dir, "data/agent/agent.sock") })
    await until("all parts", async () => {
      const servers = await this.#plane.call<readonly ServerView[]>("GET", "/v1/servers")
      const { router } = await agent.observe(["shop"], AbortSignal.timeout(5_000))
      return servers.length === 2 && servers.every(({ answers }) => answers) && router
    })
  }

  /** The hash of each event, which includes that of the event before. */
  #events(): readonly string[] {
    const file = new DatabaseSync(join(this.#dir, "data/immunity.db"), { readOnly: true })
    try {
      return file
        .prepare("select hash from event order by sequence")
        .all()
        .map(({ hash }) => String(hash))
    } finally {
      file.close()
    }
  }
}

const plainUnit = (name: string, ...args: readonly string[]): Unit => ({
  name,
  argv: ["immunity", ...args],
  restartSeconds: 1,
  listen: [],
  writable: undefined,
  capabilities: undefined,
})

const agentOfServe = (folder: string): Part => ({
  name: "immunity-agent",
  get pid() {
    return processesOf(folder).find(({ name }) => name.includes(` agent --dir ${folder} `))?.pid ?? 0
  },
  log: () => "",
})

function link(dir: string, program: string): void {
  rmSync(join(dir, "immunity"), { force: true })
  symlinkSync(resolve(program), join(dir, "immunity"))
}

/** Lets server b join, and ends its first agent, as a person does before its unit is written. */
async function joinOnce(dir: string, plane: ControlPlane, address: string): Promise<void> {
  const { token, to } = await plane.call<InvitationView>("POST", "/v1/servers/invitations", { server: "b" })
  const args = ["agent", "join", "--to", to, "--address", address, "--dir", join(dir, "b")]
  const env = { ...process.env, IMMUNITY_JOIN_TOKEN: token }
  const child = spawn(join(dir, "immunity"), args, { env, stdio: ["ignore", "pipe", "inherit"] })
  await once(child.stdout, "data")
  child.kill("SIGTERM")
  await once(child, "exit")
}
