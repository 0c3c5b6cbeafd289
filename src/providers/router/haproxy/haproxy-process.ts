import { replaceFileSync } from "../../../lib/atomic-file.ts"
import { serverOptions } from "./checks.ts"
import { descriptionOf, filesOf, type Setup } from "./configuration.ts"
import type { Hold } from "./holding.ts"
import { isUp } from "./probe.ts"
import { startHaproxy } from "./program.ts"
import { type Placement, type RoutingState, serverOf } from "./routing-state.ts"
import { poolRowsOf, poolsFile, rowsFile, rowsOf } from "./rows.ts"
import { RuntimeSocket, type Seen } from "./runtime-socket.ts"
import { tlsFile } from "./tls.ts"

/** The timeout for a start or a reload of HAProxy, in ms. */
const startLimit = 10_000
/** Brings the running HAProxy to the state of the routing state. */
export class HaproxyProcess {
  readonly #setup: Setup
  readonly #socket: RuntimeSocket
  readonly #written = new Map<string, string>()

  constructor(setup: Setup) {
    this.#setup = setup
    this.#socket = new RuntimeSocket(setup.dir)
  }

  /** Writes the files from which HAProxy can start without any other process. */
  writeFiles(routing: RoutingState, holds: readonly Hold[] = []): void {
    for (const [file, text] of Object.entries(filesOf(routing, this.#setup, holds, Date.now()))) {
      if (this.#written.get(file) === text) continue
      replaceFileSync(file, text)
      this.#written.set(file, text)
    }
  }

  /** Uses this certificate for new connections. */
  async certify(pem: string): Promise<void> {
    const file = tlsFile(this.#setup.dir)
    // An unfinished earlier transaction would block this one.
    await this.#socket.attempt([`abort ssl cert ${file}`])
    const taken = await this.#socket.query(`set ssl cert ${file} <<\n${pem}`)
    if (!taken.includes("Transaction"))
      throw new Error(`HAProxy refused the new certificate: ${taken.trim()}`)
    const committed = await this.#socket.query(`commit ssl cert ${file}`)
    if (!committed.includes("Success"))
      throw new Error(`HAProxy refused the new certificate: ${committed.trim()}`)
  }

  async #start(): Promise<void> {
    const ended = startHaproxy(this.#setup.dir)
    await this.#until("HAProxy to start", async () => {
      const why = ended()
      if (why !== undefined) throw new Error(`HAProxy failed to start: ${why}`)
      return this.responds()
    })
  }

  /** Whether HAProxy responds on its socket. */
  async responds(): Promise<boolean> {
    try {
      await this.#socket.description()
      await this.#socket.processes()
      return true
    } catch {
      return false
    }
  }

  /** The process id of the master. */
  async pid(): Promise<number> {
    return (await this.#socket.processes()).master
  }

  /**
   * Applies the routing state, new instances first, and returns the placements that passed their first probe.
   * New requests on `holds` wait for the old instances to drain.
   */
  async apply(routing: RoutingState, holds: readonly Hold[] = []): Promise<ReadonlySet<number>> {
    const staying = routing.placements.filter((one) => !one.leaving)
    const [seen, fresh] = await Promise.all([
      this.#inShape(routing, holds),
      this.#responding(
        routing,
        staying.filter((one) => !one.ready),
      ),
    ])
    const takesUsers = (one: Placement) => one.ready || fresh.has(one.number)
    const servers = staying.flatMap((one) => {
      const known = seen.get(serverOf(one))
      const drain = !known || known.maintenance || known.draining
      return [
        ...(known ? [] : this.#added(routing, one)),
        ...(takesUsers(one) && drain ? [readied(one)] : []),
      ]
    })
    const leaving = routing.placements.filter((one) => {
      const known = seen.get(serverOf(one))
      return one.leaving && known && !known.maintenance && !known.draining
    })
    await this.#socket.execute(servers)
    await this.#hold(routing, holds)
    const { dir } = this.#setup
    await this.#socket.execute([
      ...settings(poolsFile(dir), poolRowsOf(routing)),
      ...settings(rowsFile(dir), rowsOf(routing)),
    ])
    await this.#socket.attempt(leaving.map(drained))
    this.writeFiles(routing)
    return fresh
  }

  /** Without Lua, requests cannot be held, so old and new instances overlap. */
  async #hold(routing: RoutingState, holds: readonly Hold[]): Promise<void> {
    if (holds.length === 0 || !this.#setup.lua) return
    const rows = rowsOf(routing, holds, Date.now())
    await this.#socket.execute(settings(rowsFile(this.#setup.dir), rows))
    const begun = performance.now()
    for (;;) {
      const waited = performance.now() - begun
      const patient = holds.filter(({ patience }) => waited < patience)
      const losing = new Set(patient.flatMap((hold) => hold.losing))
      const underWay = await this.underWay(routing.placements.filter((one) => losing.has(one.id)))
      if ([...underWay.values()].every((requests) => requests === 0)) return
      await new Promise((resolve) => setTimeout(resolve, 5))
    }
  }

  /** The servers of a HAProxy with the routing state's frontends and backends; starts or reloads it when needed. */
  async #inShape(routing: RoutingState, holds: readonly Hold[]): Promise<ReadonlyMap<string, Seen>> {
    const found = await this.#socket.servers().catch(() => undefined)
    if (found?.description === descriptionOf(routing, this.#setup)) return found.servers
    this.writeFiles(routing, this.#setup.lua ? holds : [])
    if (found) await this.#reload(routing)
    else await this.#start()
    const { description, servers } = await this.#socket.servers()
    if (description !== descriptionOf(routing, this.#setup))
      throw new Error("HAProxy is not running the expected configuration; see haproxy.log")
    return servers
  }

  /** The number of in-flight requests, by placement. */
  async underWay(placements: readonly Placement[]): Promise<ReadonlyMap<number, number>> {
    if (placements.length === 0) return new Map()
    const { old } = await this.#socket.processes()
    const sessions = await this.#socket.sessions(old)
    return new Map(placements.map((one) => [one.number, sessions.get(serverOf(one)) ?? 0]))
  }

  /** Placements that HAProxy has disabled, because they refuse connections or fail their health checks. */
  async refusing(): Promise<ReadonlySet<number>> {
    const { servers } = await this.#socket.servers()
    return new Set([...servers].flatMap(([name, one]) => (one.refuses ? [numberIn(name)] : [])))
  }

  /** Sends no new requests to these servers, regardless of the tables. */
  async shut(placements: readonly Placement[]): Promise<void> {
    await this.#socket.attempt(placements.map((one) => `set server ${serverOf(one)} state maint`))
  }

  /** Undoes `shut`. */
  async open(placements: readonly Placement[]): Promise<void> {
    await this.#socket.attempt(placements.filter((one) => one.ready).map(readied))
  }

  /** Aborts all in-flight requests on these servers. */
  async disconnect(placements: readonly Placement[]): Promise<void> {
    const { old } = await this.#socket.processes()
    await this.#socket.cut(placements.map(serverOf), old)
  }

  /** Deletes servers without requests; returns the numbers of the deleted ones. */
  async remove(placements: readonly Placement[]): Promise<ReadonlySet<number>> {
    if (placements.length === 0) return new Set()
    await this.shut(placements)
    const underWay = await this.underWay(placements)
    const idle = placements.filter((one) => underWay.get(one.number) === 0)
    await this.#socket.attempt(idle.map((one) => `del server ${serverOf(one)}`))
    const { servers: seen } = await this.#socket.servers()
    return new Set(idle.filter((one) => !seen.has(serverOf(one))).map((one) => one.number))
  }

  async #reload(routing: RoutingState): Promise<void> {
    await this.#socket.reload()
    const wanted = descriptionOf(routing, this.#setup)
    await this.#until("HAProxy to load its new configuration (see haproxy.log)", async () => {
      const description = await this.#socket.description().catch(() => "")
      if (description !== wanted || !(await this.responds())) return false
      const { old } = await this.#socket.processes()
      return (await Promise.all(old.map((pid) => this.#socket.isStopping(pid)))).every(Boolean)
    })
  }

  async #responding(routing: RoutingState, placements: readonly Placement[]): Promise<ReadonlySet<number>> {
    const found = await Promise.all(
      placements.map(async (one) => {
        const isReady = await isUp(one.address, routing.doors[one.route]?.health)
        return isReady ? [one.number] : []
      }),
    )
    return new Set(found.flat())
  }

  #added(routing: RoutingState, one: Placement): readonly string[] {
    const words = serverOptions(one, routing.doors[one.route]?.health, this.#setup.limits.inFlight)
    return [`add server ${serverOf(one)} ${words}`, `enable health ${serverOf(one)}`]
  }

  async #until(what: string, poll: () => Promise<boolean>): Promise<void> {
    const deadline = performance.now() + startLimit
    while (!(await poll())) {
      if (performance.now() > deadline)
        throw new Error(`timed out after ${startLimit / 1_000}s waiting for ${what}`)
      await new Promise((resolve) => setTimeout(resolve, 10))
    }
  }
}

const readied = (one: Placement): string => `set server ${serverOf(one)} state ready`
const drained = (one: Placement): string => `set server ${serverOf(one)} state drain`

/** Converts the lines of a map file to commands for a running HAProxy. */
const settings = (file: string, lines: string): readonly string[] =>
  lines
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => `set map ${file} ${line}`)

/** The placement's number in a server's name. */
const numberIn = (server: string): number => Number(server.slice(server.indexOf("/s") + 2))
