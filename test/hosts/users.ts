import { Agent, type RequestOptions, request } from "node:http"

const patience = 10_000

export type Seen = { readonly at: number; readonly ms: number; readonly failure: string | undefined }

/** Users who send requests at a steady rate, however slow the responses are. */
export class Users {
  readonly seen: Seen[] = []
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 512 })
  readonly #timer: NodeJS.Timeout
  readonly #route: RequestOptions
  #underWay = 0
  #sent = 0

  /** `host`: the name that they ask for; absent: the address. */
  constructor(
    port: number,
    perSecond: number,
    host?: string,
    route: Pick<RequestOptions, "host" | "localAddress"> = {},
  ) {
    this.#route = route
    const began = performance.now()
    this.#timer = setInterval(() => {
      const due = ((performance.now() - began) / 1_000) * perSecond
      while (this.#sent < due) {
        this.#sent += 1
        this.#send(port, host)
      }
    }, 5)
  }

  /** Stops sending; resolves when every request has a response or has timed out. */
  async stop(): Promise<void> {
    clearInterval(this.#timer)
    const deadline = performance.now() + patience + 5_000
    while (this.#underWay > 0 && performance.now() < deadline) await new Promise((go) => setTimeout(go, 50))
    this.#agent.destroy()
  }

  #send(port: number, host?: string): void {
    const at = Date.now()
    const began = performance.now()
    let done = false
    const end = (failure: string | undefined) => {
      if (done) return
      done = true
      this.#underWay -= 1
      this.seen.push({ at, ms: performance.now() - began, failure })
    }
    this.#underWay += 1
    const outgoing = request(
      {
        host: "127.0.0.1",
        ...this.#route,
        port,
        path: `/items/${this.#sent}`,
        agent: this.#agent,
        ...(host === undefined ? {} : { headers: { host } }),
        signal: AbortSignal.timeout(patience),
      },
      (response) => {
        response.resume()
        response.on("error", (error) => end(error.message))
        const reason = response.headers["x-immunity-router"]
        const failure = `status ${response.statusCode}${reason ? ` (${reason})` : ""}`
        response.on("end", () => end(response.statusCode === 200 ? undefined : failure))
      },
    )
    outgoing.on("error", (error) => end(error.name === "AbortError" ? "no answer in 10 s" : error.message))
    outgoing.end()
  }
}
