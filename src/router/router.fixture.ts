import { once } from "node:events"
import { mkdtemp, rm } from "node:fs/promises"
import { createServer, type IncomingMessage, type RequestListener, request, type Server } from "node:http"
import { type AddressInfo, connect, createServer as createRawServer, type Socket } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { onTestFinished } from "vitest"
import type { Intervention } from "../core/model/interventions.ts"
import type { RepeatResult } from "../core/model/repeats.ts"
import { PortRange } from "../lib/port-range.ts"
import type { Fence, PoolTable, RouteTable, UnservedPath } from "../protocol/route-table.ts"
import type { CountersJson, MirrorStats, UseJson } from "../protocol/router.ts"
import type { CertificateProblem } from "./control/certificate-keeper.ts"
import { type RunningRouter, type StartRouter, startRouter } from "./main.ts"
import type { Limits } from "./proxy/limits.ts"

export type ControlReply = { readonly status: number; readonly body: unknown }

export type SeenState = {
  readonly pid: number
  readonly apps: Readonly<
    Record<
      string,
      Fence & { readonly routes: readonly RouteTable[]; readonly unserved?: readonly UnservedPath[] }
    >
  >
  readonly listeners: Readonly<Record<string, string>>
  readonly instances: Readonly<
    Record<
      string,
      {
        readonly inFlight: number
        readonly ejected: boolean
        readonly failing: boolean
        readonly unreadable?: string
      }
    >
  >
  readonly tombstones: readonly string[]
  readonly certificateTroubles?: readonly CertificateProblem[]
  readonly degraded?: string
}

export type SeenStats = {
  readonly boot: string
  readonly routes: Readonly<
    Record<
      string,
      {
        readonly pools: Readonly<Record<string, Readonly<Record<string, CountersJson>>>>
        readonly own: Readonly<Record<string, number>>
        readonly fellBack: Readonly<Record<string, number>>
        readonly mirror?: MirrorStats
        readonly interventions?: readonly Intervention[]
        readonly uses?: readonly UseJson[]
        readonly repeated?: RepeatResult
      }
    >
  >
}

export type TestResponse = {
  readonly status: number
  readonly headers: IncomingMessage["headers"]
  readonly body: string
}

/** Sends JSON over a unix socket. */
export function call(
  socketPath: string,
  method: string,
  path: string,
  body?: unknown,
): Promise<ControlReply> {
  return new Promise((resolve, reject) => {
    const requested = request({ socketPath, method, path, agent: false }, (response) => {
      let text = ""
      response.setEncoding("utf8").on("data", (chunk: string) => {
        text += chunk
      })
      response.on("end", () => resolve({ status: response.statusCode ?? 0, body: JSON.parse(text) }))
    })
    requested.on("error", reject)
    requested.end(body === undefined ? undefined : JSON.stringify(body))
  })
}

/** Options for a test's router other than its limits. */
type More = Pick<StartRouter, "workers" | "tls" | "deadMan" | "shared">

export class TestRouter {
  readonly dir: string
  readonly #limits: Partial<Limits>
  readonly #more: More
  #running: RunningRouter | undefined
  #generation = 0
  readonly log: string[] = []

  private constructor(dir: string, limits: Partial<Limits>, more: More) {
    this.dir = dir
    this.#more = more
    this.#limits = limits
  }

  static async open(limits: Partial<Limits> = {}, more: More = {}): Promise<TestRouter> {
    const dir = await mkdtemp(join(tmpdir(), "router-"))
    const router = new TestRouter(dir, { tick: 25, ...limits }, more)
    onTestFinished(async () => {
      await router.kill()
      await rm(dir, { recursive: true, force: true, maxRetries: 5 })
    })
    await router.start()
    return router
  }

  async start(): Promise<void> {
    this.#running = await startRouter({
      ...this.#more,
      dir: this.dir,
      limits: this.#limits,
      log: (_level, message, more) => this.log.push(`${message} ${JSON.stringify(more ?? {})}`),
    })
  }

  async kill(): Promise<void> {
    await this.#running?.kill()
    this.#running = undefined
  }

  async stop(): Promise<void> {
    await this.#running?.stop()
    this.#running = undefined
  }

  control(method: string, path: string, body?: unknown): Promise<ControlReply> {
    return call(join(this.dir, "control.sock"), method, path, body)
  }

  /** Applies the application's next table; throws when it is rejected. */
  async route(...routes: readonly RouteTable[]): Promise<void> {
    this.#generation += 1
    const command = { app: "papi", epoch: 1, generation: this.#generation, routes }
    const reported = await this.control("PUT", "/table", command)
    if (reported.status !== 200) throw new Error(JSON.stringify(reported.body))
  }

  async release(instance: string, deadlineMs?: number): Promise<ControlReply> {
    const command = { app: "papi", epoch: 1, generation: this.#generation, instance, deadlineMs }
    return this.control("POST", "/release", command)
  }

  async state(): Promise<SeenState> {
    return (await this.control("GET", "/state")).body as SeenState
  }

  async stats(): Promise<SeenStats> {
    return (await call(join(this.dir, "stats.sock"), "GET", "/stats")).body as SeenStats
  }

  /** The counters of one instance; throws when there are none. */
  async counted(pool: string, instance: string, route = "papi/prod"): Promise<CountersJson> {
    const found = (await this.stats()).routes[route]?.pools[pool]?.[instance]
    if (!found) throw new Error(`${instance} of ${pool} in ${route} is not counted`)
    return found
  }

  async mirrored(route = "papi/prod"): Promise<MirrorStats> {
    const found = (await this.stats()).routes[route]?.mirror
    if (!found) throw new Error(`${route} counts no mirror`)
    return found
  }

  async address(route = "papi/prod"): Promise<string> {
    const found = (await this.state()).listeners[route]
    if (!found) throw new Error(`${route} listens nowhere`)
    return found
  }
}

/** A router with a single pool `r1` of these instances: `r1-0`, `r1-1`. */
export async function inFrontOf(
  instances: readonly { readonly address: string }[],
  limits: Partial<Limits> = {},
  more: More = {},
): Promise<{ readonly router: TestRouter; readonly address: string }> {
  const router = await TestRouter.open(limits, more)
  await router.route(routeTo([pool("r1", 100, ...instances)]))
  return { router, address: await router.address() }
}

export type TestInstance = {
  readonly address: string
  /** The requests that it received. */
  readonly seen: IncomingMessage[]
  /** The number of connections that it accepted. */
  readonly opened: () => number
  readonly close: () => Promise<void>
}

/** Starts an instance on its own port. */
export async function instance(reply: RequestListener): Promise<TestInstance> {
  const seen: IncomingMessage[] = []
  let opened = 0
  const server = createServer((requested, response) => {
    seen.push(requested)
    reply(requested, response)
  })
  server.keepAliveTimeout = 60_000
  server.on("connection", () => {
    opened += 1
  })
  const close = () => end(server)
  onTestFinished(close)
  return { address: await listening(server), seen, opened: () => opened, close }
}

/** An instance that responds with its name. */
export const named = (name: string): Promise<TestInstance> => instance((_, response) => response.end(name))

/** A raw TCP server whose behaviour the test defines. */
export async function rawInstance(
  serve: (socket: Socket) => void,
): Promise<{ readonly address: string; readonly close: () => Promise<void> }> {
  const sockets = new Set<Socket>()
  const server = createRawServer({ allowHalfOpen: true }, (socket) => {
    sockets.add(socket)
    socket.on("error", () => undefined)
    socket.on("close", () => sockets.delete(socket))
    serve(socket)
  })
  server.listen(0, "127.0.0.1")
  await once(server, "listening")
  const close = () =>
    new Promise<void>((resolve) => {
      server.close(() => resolve())
      for (const socket of sockets) socket.destroy()
    })
  onTestFinished(close)
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, close }
}

/** An instance that responds every request head with the same bytes. */
export const canned = (response: string, andEnd = false) =>
  rawInstance((socket) => {
    socket.on("data", (chunk) => {
      if (chunk.includes("\r\n\r\n")) socket.write(response, "latin1")
      if (andEnd) socket.end()
    })
    socket.on("end", () => socket.end())
  })

async function listening(server: Server): Promise<string> {
  server.listen(0, "127.0.0.1")
  await once(server, "listening")
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

const end = (server: Server): Promise<void> =>
  new Promise((resolve) => {
    server.close(() => resolve())
    server.closeAllConnections()
  })

const unusedPorts = new PortRange(30_000, 2_700)

/** An address without a listener. It is below the ephemeral ports, which any listener on port 0 may get next. */
export const nobody = async (): Promise<string> => `127.0.0.1:${await unusedPorts.free("127.0.0.1")}`

type TestRequest = {
  readonly method?: string
  readonly path?: string
  readonly headers?: Record<string, string>
  readonly body?: string | Buffer
}

/** Sends one request on a new connection. Rejects when the response is broken. */
export function fetchFrom(address: string, requested: TestRequest = {}): Promise<TestResponse> {
  const [host, port] = address.split(":")
  const { method = "GET", path = "/", headers = {}, body } = requested
  return new Promise((resolve, reject) => {
    const outgoing = request({ host, port, method, path, headers, agent: false }, (response) => {
      let text = ""
      response.setEncoding("latin1").on("data", (chunk: string) => {
        text += chunk
      })
      response.on("error", reject)
      response.on("end", () =>
        resolve({ status: response.statusCode ?? 0, headers: response.headers, body: text }),
      )
    })
    outgoing.on("error", reject)
    outgoing.end(body)
  })
}

export type RawClient = {
  readonly socket: Socket
  /** All bytes received so far, as text. */
  readonly text: () => string
  /** `ended` by a regular close, or `broken` by a reset. */
  readonly over: Promise<"ended" | "broken">
}

/** A raw TCP client. */
export function rawClient(address: string, send = ""): RawClient {
  const [host, port] = address.split(":")
  let text = ""
  let ended = false
  const socket = connect({ host: host ?? "", port: Number(port), allowHalfOpen: true })
  onTestFinished(() => void socket.destroy())
  socket.setEncoding("latin1")
  socket.on("data", (chunk) => {
    text += String(chunk)
  })
  const over = new Promise<"ended" | "broken">((resolve) => {
    socket.on("end", () => {
      ended = true
      socket.end()
      resolve("ended")
    })
    socket.on("error", () => resolve("broken"))
    socket.on("close", () => resolve(ended ? "ended" : "broken"))
  })
  if (send !== "") socket.write(send, "latin1")
  return { socket, text: () => text, over }
}

/** A route with sensible defaults. */
export function routeTo(pools: readonly PoolTable[], more: Partial<RouteTable> = {}): RouteTable {
  return {
    route: "papi/prod",
    listen: "127.0.0.1:0",
    salt: "s",
    sticky: { by: "none" },
    pools,
    stable: null,
    ...more,
  }
}

/** A pool with instances named after it: `r1-0`, `r1-1`. */
export const pool = (
  name: string,
  weight: number,
  ...instances: readonly { readonly address: string }[]
): PoolTable => ({
  pool: name,
  weight,
  instances: instances.map(({ address }, at) => ({ id: `${name}-${at}`, address })),
})
