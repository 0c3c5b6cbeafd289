import { once } from "node:events"
import { access } from "node:fs/promises"
import { request } from "node:http"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import type { PoolSetup, Product, Setup, Site } from "../product.ts"
import { folderFor, OwnProcess } from "./own-process.ts"

const program = fileURLToPath(new URL("../../bin/immunity", import.meta.url))
const commandProgram = fileURLToPath(new URL("./send-command.ts", import.meta.url))
const route = "conformance/users"

/** The embedded router in a process of its own, controlled over its socket. */
export const embedded: Product = {
  name: "embedded",
  lacks: {},
  async missing() {
    const isThere = await access(program).then(
      () => true,
      () => false,
    )
    return isThere ? undefined : "bin/immunity is not there"
  },
  async open(setup, cleanup) {
    const site = new Embedded(await folderFor(cleanup), setup, cleanup)
    await site.begin()
    if (!setup.alone) await site.apply(setup.pools, setup.salt)
    await site.find()
    return site
  },
}

type State = {
  readonly apps: Readonly<Record<string, { readonly generation: number }>>
  readonly listeners: Readonly<Record<string, string>>
}

export class Embedded extends OwnProcess implements Site {
  generation = 0

  async begin(): Promise<void> {
    const { workers = 0 } = this.setup
    const flags = flagsOf(this.setup)
    const to = (this.setup.alone ? this.setup.pools : []).flatMap(({ instances, weight }) =>
      instances.flatMap(({ address }) => [
        "--to",
        this.setup.pools.length > 1 ? `${address}=${weight}` : address,
      ]),
    )
    const users = this.setup.alone ? ["--listen", "127.0.0.1:0", ...to] : []
    const command = [program, "router", "--dir", this.dir, "--workers", String(workers), ...users, ...flags]
    await this.run(command, () =>
      this.call("GET", "/state").then(
        ({ body }) => !this.setup.alone || Object.keys((body as State).listeners).length > 0,
        () => false,
      ),
    )
  }

  /** Reads the address on which the router listens. */
  async find(): Promise<void> {
    const state = (await this.call("GET", "/state")).body as State
    const listen = state.listeners[this.setup.alone ? "router/users" : route]
    if (listen === undefined) throw new Error("the route listens nowhere")
    this.address = { host: "127.0.0.1", port: Number(listen.split(":").at(-1)) }
  }

  async apply(pools: readonly PoolSetup[], salt?: string): Promise<void> {
    this.use(pools, salt)
    this.generation += 1
    const response = await this.call("PUT", "/table", this.#tableCommand(this.generation))
    if (response.status !== 200) throw new Error(`the table was refused: ${JSON.stringify(response.body)}`)
  }

  async drain(instance: string): Promise<void> {
    const without = (pool: PoolSetup) => ({
      ...pool,
      instances: pool.instances.filter((one) => one.id !== instance),
    })
    const leaving = this.pools.flatMap((pool) => pool.instances).filter((one) => one.id === instance)
    await this.apply([...this.pools.map(without), { name: "leaving", weight: 0, instances: leaving }])
  }

  override async restart(): Promise<void> {
    await super.restart()
    await this.find()
  }

  async metrics(): Promise<string> {
    const response = await this.#callAt("stats.sock", "GET", "/stats")
    return JSON.stringify(response.body)
  }

  controlBy(pools: readonly PoolSetup[]): readonly string[] {
    this.pools = pools
    this.generation += 1
    const body = JSON.stringify(this.#tableCommand(this.generation))
    const bytes = `PUT /table HTTP/1.1\r\nHost: router\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`
    const socket = join(this.dir, "control.sock")
    return [process.execPath, commandProgram, socket, Buffer.from(bytes).toString("base64")]
  }

  /** Sends a command with the given generation, for items with wrong ones. */
  setTableWith(generation: number, pools: readonly PoolSetup[]): Promise<ControlResponse> {
    const before = this.pools
    this.pools = pools
    const command = this.#tableCommand(generation)
    this.pools = before
    return this.call("PUT", "/table", command)
  }

  call(method: string, path: string, body?: unknown): Promise<ControlResponse> {
    return this.#callAt("control.sock", method, path, body)
  }

  #tableCommand(generation: number): unknown {
    const { sticky, health } = this.setup
    const [stable] = this.pools
    return {
      app: "conformance",
      epoch: 1,
      generation,
      routes: [
        {
          route,
          listen: "127.0.0.1:0",
          salt: this.salt,
          sticky: sticky ? { by: "cookie", name: "user" } : { by: "none" },
          stable: stable?.name ?? null,
          pools: this.pools.map(({ name, weight, instances }) => ({ pool: name, weight, instances })),
          ...(health
            ? {
                health: {
                  path: health.path,
                  intervalMs: health.interval,
                  timeoutMs: health.timeout,
                  rise: health.rise,
                  fall: health.fall,
                },
              }
            : {}),
        },
      ],
    }
  }

  async #callAt(socket: string, method: string, path: string, body?: unknown): Promise<ControlResponse> {
    const outgoing = request({ socketPath: join(this.dir, socket), method, path, agent: false })
    outgoing.end(body === undefined ? undefined : JSON.stringify(body))
    const [response] = await once(outgoing, "response")
    let text = ""
    for await (const chunk of response) text += String(chunk)
    return { status: response.statusCode, body: JSON.parse(text) }
  }
}

type ControlResponse = { readonly status: number; readonly body: unknown }

function flagsOf(setup: Setup): readonly string[] {
  const flags: string[] = []
  const time = (flag: string, ms: number | undefined) => {
    if (ms !== undefined) flags.push(flag, `${ms}ms`)
  }
  const count = (flag: string, value: number | undefined) => {
    if (value !== undefined) flags.push(flag, String(value))
  }
  time("--header-timeout", setup.headerTimeout)
  time("--response-timeout", setup.responseTimeout)
  time("--idle-timeout", setup.idleTimeout)
  count("--max-in-flight", setup.maxInFlight)
  count("--max-connections-per-address", setup.maxConnectionsPerAddress)
  count("--eject-after", setup.ejection?.after)
  count("--eject-after-5xx", setup.ejection?.after)
  time("--ejection-time", setup.ejection?.time)
  time("--drain-requests", setup.drainDeadline)
  time("--drain-streams", setup.drainDeadline)
  time("--drain-tunnels", setup.drainDeadline)
  return flags
}
