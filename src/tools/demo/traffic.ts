import { Agent, request } from "node:http"

/** The result of one request, as its sender saw it. */
export type Seen = {
  readonly at: number
  readonly ms: number
  readonly ok: boolean
  readonly release: string | undefined
  /** The reason, if the router generated the response. */
  readonly router: string | undefined
  /** The intended pool of a request whose response the router generated. */
  readonly pool: string | undefined
}

export type Outgoing = {
  readonly method: string
  readonly path: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string
}

/** `cookies`: the Set-Cookie lines. */
type Received = { readonly body: string; readonly cookies: readonly string[] }

const read: Outgoing = { method: "GET", path: "/items" }
const write: Outgoing = {
  method: "POST",
  path: "/items",
  headers: { "content-type": "application/json" },
  body: '{"items":[1,2,3]}',
}

/** Sends real requests at a steady rate, some of them writes, without waiting for earlier responses. */
export class Traffic {
  readonly seen: Seen[] = []
  /** Closes idle connections long before the router does, so that no request is sent on one that is being closed. */
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 256, timeout: 10_000 })
  #timer: NodeJS.Timeout | undefined
  #open = 0
  #turn = 0

  start(addresses: readonly string[], perSecond: number): void {
    const began = performance.now()
    let sent = 0
    this.#timer = setInterval(() => {
      const due = ((performance.now() - began) / 1_000) * perSecond
      while (sent < due) {
        sent++
        const address = addresses[this.#turn++ % addresses.length]
        if (address) void this.send(address, Math.random() < 0.3 ? write : read)
      }
    }, 5)
  }

  /** Sends no new requests and waits for open ones. */
  async stop(): Promise<void> {
    clearInterval(this.#timer)
    for (let waited = 0; this.#open > 0 && waited < 200; waited++)
      await new Promise((resolve) => setTimeout(resolve, 50))
    this.#agent.destroy()
  }

  /** Sends one request and records its result. Undefined if it failed. */
  send(address: string, { method, path, headers, body }: Outgoing): Promise<Received | undefined> {
    const { promise, resolve } = Promise.withResolvers<Received | undefined>()
    const [host, port] = address.split(":")
    const at = Date.now()
    const began = performance.now()
    this.#open++
    let done = false
    const end = (
      ok: boolean,
      release: string | undefined,
      router: string | undefined,
      pool: string | undefined,
    ) => {
      if (done) return
      done = true
      this.#open--
      this.seen.push({ at, ms: performance.now() - began, ok, release, router, pool })
      if (!ok) resolve(undefined)
    }
    const outgoing = request(
      { host, port, method, path, agent: this.#agent, headers, timeout: 10_000 },
      (response) => {
        const chunks: Buffer[] = []
        response.on("data", (chunk: Buffer) => chunks.push(chunk))
        const {
          "x-release": release,
          "x-immunity-router": router,
          "x-immunity-pool": pool,
        } = response.headers
        const good = response.statusCode === 200
        response.on("end", () => {
          end(good, text(release), text(router), text(pool))
          if (good)
            resolve({ body: Buffer.concat(chunks).toString(), cookies: response.headers["set-cookie"] ?? [] })
        })
        response.on("error", () => end(false, text(release), text(router) ?? "broken", text(pool)))
      },
    )
    outgoing.on("timeout", () => outgoing.destroy())
    outgoing.on("error", (error) => end(false, undefined, error.message, undefined))
    outgoing.end(body)
    return promise
  }
}

const text = (value: string | string[] | undefined): string | undefined =>
  Array.isArray(value) ? value[0] : value
