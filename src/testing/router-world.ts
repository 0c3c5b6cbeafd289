import { once } from "node:events"
import {
  Agent,
  createServer,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  request,
  type Server,
  type ServerResponse,
} from "node:http"
import type { AddressInfo } from "node:net"
import type { PoolSpec, RouteSpec } from "../core/state/effects.ts"

export type ReceivedRequest = {
  readonly method: string
  readonly url: string
  readonly headers: IncomingHttpHeaders
}

/**
 * An instance that returns its name. `/slow` waits until it is released, `/bad` returns 500, `/healthz` is the
 * health check, `/hop` names a header in Connection, and `/headers?name=value` sets response headers.
 */
export class TestInstance {
  readonly name: string
  readonly requests: ReceivedRequest[] = []
  isWell = true
  readonly #server: Server
  readonly #waiting = new Set<ServerResponse>()
  #hangs = false

  private constructor(name: string) {
    this.name = name
    this.#server = createServer((request, response) => {
      if (request.url === "/healthz") {
        response.statusCode = this.isWell ? 200 : 503
        response.end()
        return
      }
      this.requests.push({ method: request.method ?? "", url: request.url ?? "", headers: request.headers })
      request.resume()
      if (this.#hangs || request.url === "/slow") this.#waiting.add(response)
      else {
        response.statusCode = request.url === "/bad" ? 500 : 200
        if (request.url === "/hop") response.setHeaders(hopByHop)
        if (request.url?.startsWith("/headers?"))
          for (const [header, value] of new URLSearchParams(request.url.split("?")[1]))
            response.appendHeader(header, value)
        response.end(name)
      }
    })
  }

  static async start(name: string, port = 0, host = "127.0.0.1"): Promise<TestInstance> {
    const instance = new TestInstance(name)
    instance.#server.listen(port, host)
    await once(instance.#server, "listening")
    return instance
  }

  get address(): string {
    const { address, port } = this.#server.address() as AddressInfo
    return `${address}:${port}`
  }

  get waiting(): number {
    return this.#waiting.size
  }

  /** Makes all further requests hang until `letGo`. */
  hang(): void {
    this.#hangs = true
  }

  letGo(): void {
    this.#hangs = false
    for (const response of this.#waiting) response.end(this.name)
    this.#waiting.clear()
  }

  async stop(): Promise<void> {
    if (!this.#server.listening) return
    this.#server.close()
    this.#server.closeAllConnections()
    await once(this.#server, "close")
  }
}

const hopByHop = new Map([
  ["Connection", "keep-alive, X-Hop"],
  ["X-Hop", "1"],
  ["X-Kept", "2"],
])

export type ReceivedResponse = {
  readonly status: number
  readonly body: string
  readonly headers: IncomingHttpHeaders
}

/** Users of one address with persistent connections, like those of browsers and proxies. */
export class Users {
  readonly #agent: Agent
  readonly #via: string | undefined

  /** `via`: the address that all clients connect to, regardless of the requested host. */
  constructor(max = 16, via?: string) {
    this.#agent = new Agent({ keepAlive: true, maxSockets: max })
    this.#via = via
  }

  get(address: string, path = "/", given: OutgoingHttpHeaders = {}): Promise<ReceivedResponse> {
    const [host, port] = (this.#via ?? address).split(":")
    const headers = this.#via === undefined ? given : { ...given, host: address }
    return new Promise((resolve, reject) => {
      const outgoing = request({ host, port, path, headers, agent: this.#agent }, (response) => {
        let body = ""
        response.setEncoding("utf8")
        response.on("data", (chunk: string) => {
          body += chunk
        })
        response.on("error", reject)
        response.on("end", () =>
          resolve({ status: response.statusCode ?? 0, body, headers: response.headers }),
        )
      })
      outgoing.on("error", reject)
      outgoing.end()
    })
  }

  leave(): void {
    this.#agent.destroy()
  }
}

export const pool = (
  name: string,
  weight: number,
  instances: Readonly<Record<string, { readonly address: string }>>,
): PoolSpec => ({
  pool: name,
  weight,
  instances: Object.entries(instances).map(([id, { address }]) => ({ id, address })),
})

export const routeTo = (pools: readonly PoolSpec[], more: Partial<RouteSpec> = {}): RouteSpec => ({
  route: "papi/prod",
  listen: "127.0.0.1:0",
  salt: "papi#7",
  sticky: { by: "none" },
  pools,
  stable: pools[0]?.pool,
  mirror: undefined,
  ...more,
})
