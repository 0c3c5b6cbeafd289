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
    this.#server = createServer((asked, answer) => {
      if (asked.url === "/healthz") {
        answer.statusCode = this.isWell ? 200 : 503
        answer.end()
        return
      }
      this.requests.push({ method: asked.method ?? "", url: asked.url ?? "", headers: asked.headers })
      asked.resume()
      if (this.#hangs || asked.url === "/slow") this.#waiting.add(answer)
      else {
        answer.statusCode = asked.url === "/bad" ? 500 : 200
        if (asked.url === "/hop") answer.setHeaders(hopByHop)
        if (asked.url?.startsWith("/headers?"))
          for (const [header, value] of new URLSearchParams(asked.url.split("?")[1]))
            answer.appendHeader(header, value)
        answer.end(name)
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
    for (const answer of this.#waiting) answer.end(this.name)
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
  constructor(most = 16, via?: string) {
    this.#agent = new Agent({ keepAlive: true, maxSockets: most })
    this.#via = via
  }

  get(address: string, path = "/", given: OutgoingHttpHeaders = {}): Promise<ReceivedResponse> {
    const [host, port] = (this.#via ?? address).split(":")
    const headers = this.#via === undefined ? given : { ...given, host: address }
    return new Promise((resolve, reject) => {
      const asked = request({ host, port, path, headers, agent: this.#agent }, (answer) => {
        let body = ""
        answer.setEncoding("utf8")
        answer.on("data", (chunk: string) => {
          body += chunk
        })
        answer.on("error", reject)
        answer.on("end", () => resolve({ status: answer.statusCode ?? 0, body, headers: answer.headers }))
      })
      asked.on("error", reject)
      asked.end()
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
