import type { Site } from "../product.ts"
import { Client } from "./client.ts"
import type { Reply } from "./read-responses.ts"
import type { Cleanup } from "./waiting.ts"

export type TimedRequest = {
  /** Milliseconds of a monotonic clock. */
  readonly startedAt: number
  /** The status; 0 without a complete response. */
  readonly status: number
  readonly body: string
  readonly response: Reply | undefined
}

/** One client that sends requests one after the other, on a new connection only where the last one ended. */
export class Visitor {
  readonly #site: Site
  readonly #cleanup: Cleanup
  #client: Client | undefined

  constructor(site: Site, cleanup: Cleanup) {
    this.#site = site
    this.#cleanup = cleanup
  }

  async get(path = "/", fields: readonly string[] = []): Promise<TimedRequest> {
    const startedAt = performance.now()
    const nothing = { startedAt, status: 0, body: "", response: undefined }
    try {
      if (this.#client?.state !== "open") await this.#connect()
      const client = this.#client
      if (!client) return nothing
      client.send(`${[`GET ${path} HTTP/1.1`, "Host: x.test", ...fields].join("\r\n")}\r\n\r\n`, "GET")
      const [response] = await client.settled(1)
      if (!response?.isWhole) {
        this.leave()
        return nothing
      }
      client.forget()
      if (response.fields.some(([name, value]) => name === "connection" && /close/i.test(value))) this.leave()
      return { startedAt, status: response.status, body: response.body, response }
    } catch {
      this.leave()
      return nothing
    }
  }

  leave(): void {
    this.#client?.socket.destroy()
    this.#client = undefined
  }

  async #connect(): Promise<void> {
    this.leave()
    this.#client = await Client.connect(this.#site.address, this.#cleanup)
  }
}

/** Sends many requests over a few connections; the responses are in the order of the requests. */
export async function sendAll(
  site: Site,
  cleanup: Cleanup,
  requests: readonly { readonly path?: string; readonly fields?: readonly string[] }[],
  connections = 8,
): Promise<readonly TimedRequest[]> {
  const completed: TimedRequest[] = []
  let next = 0
  const one = async () => {
    const visitor = new Visitor(site, cleanup)
    while (next < requests.length) {
      const at = next
      next += 1
      completed[at] = await visitor.get(requests[at]?.path, requests[at]?.fields)
    }
    visitor.leave()
  }
  await Promise.all(Array.from({ length: connections }, one))
  return completed
}

/** Sends the same request `count` times. */
export const sendTimes = (
  site: Site,
  cleanup: Cleanup,
  times: number,
  connections?: number,
): Promise<readonly TimedRequest[]> =>
  sendAll(
    site,
    cleanup,
    Array.from({ length: times }, () => ({})),
    connections,
  )

/** Users who send requests until they are stopped. */
export class Crowd {
  readonly requests: TimedRequest[] = []
  #isOver = false
  readonly #loops: readonly Promise<void>[]

  constructor(site: Site, cleanup: Cleanup, size: number, pauseMs = 0) {
    cleanup.add(() => this.stop())
    this.#loops = Array.from({ length: size }, () => this.#loop(new Visitor(site, cleanup), pauseMs))
  }

  async stop(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#loops)
  }

  async #loop(visitor: Visitor, pauseMs: number): Promise<void> {
    while (!this.#isOver) {
      this.requests.push(await visitor.get())
      if (pauseMs > 0) await new Promise((resolve) => setTimeout(resolve, pauseMs))
    }
    visitor.leave()
  }
}

/** The deviation of a share from its expected value, in standard deviations. */
export function sigmas(hits: number, of: number, share: number): number {
  return Math.abs(hits - of * share) / Math.sqrt(of * share * (1 - share))
}
