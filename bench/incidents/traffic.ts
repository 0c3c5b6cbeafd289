import { Agent, request } from "node:http"
import type { Case } from "./cases.ts"
import { repeat, someAgent } from "./chance.ts"

/** A response of the canary, or a request that got none. */
export type Outcome = {
  readonly at: number
  readonly isError: boolean
  readonly isChanged: boolean
  /** The delay that the shop applied, so that stalls of the load generator do not count. */
  readonly ms: number
}

type Browser = { cookie?: string | undefined; pages: number }
type Response = { readonly body: string; readonly isCanary: boolean }

/** Requests by their share in percent. Pages are loaded by browsers with cookies, the rest by API clients. */
const mix: readonly (readonly [route: string, percent: number])[] = [
  ["PAGE /", 8],
  ["PAGE /products/N", 11],
  ["PAGE /cart", 2],
  ["PAGE /about", 1.3],
  ["PAGE /search?q=N", 0.7],
  ["GET /api/products", 15],
  ["GET /api/products/N", 19.5],
  ["GET /api/cart", 7],
  ["GET /api/me", 7],
  ["POST /api/cart", 4],
  ["POST /login", 1],
  ["POST /checkout", 0.5],
  ["GET /download/N", 1.5],
  ["GET /api/reports", 0.5],
  ["GET /api/legacy", 0.2],
  ["GET /api/wishlist", 1],
  ["GET /wp-admin/N/error.php", 2],
]
/** The remainder is assets and redirects that follow from these. */
const total = mix.reduce((sum, [, percent]) => sum + percent, 0)
const pagesPerVisit = 3

/** Random arrivals at one shop on loopback, until `stop`. */
export class Traffic {
  readonly outcomes: Outcome[] = []
  sent = 0
  readonly #port: number
  readonly #rate: number
  readonly #agent = new Agent({ keepAlive: true })
  readonly #browsers: Browser[] = []
  #isStopped = false

  constructor(port: number, rate: number) {
    this.#port = port
    this.#rate = rate
    void this.#repeat(total / 100, () => {
      let point = Math.random() * total
      const [route = ""] =
        mix.find(([, percent]) => {
          point -= percent
          return point < 0
        }) ?? []
      return route.startsWith("PAGE") ? this.#visit(route) : this.#send(route)
    })
  }

  /** Adds unusual traffic. A single client keeps starting over until it is on the canary, which is the worst case. */
  add(kind: Exclude<Case["traffic"], "campaign" | undefined>): void {
    if (kind === "long polls") {
      void this.#repeat(0.2, () =>
        this.#send("GET /api/updates", undefined, Math.random() < 0.5 ? 6_000 : 30_000),
      )
      return
    }
    const routes =
      kind === "crawler" ? ["PAGE /products/xN", "GET /api/legacy?id=N"] : ["GET /api/reports", "GET /api/me"]
    let client: Browser | undefined
    void this.#repeat(0.5, async () => {
      if (client) return this.#send(routes[Math.floor(Math.random() * 2)] ?? "", client)
      const browser = { pages: 0 }
      if ((await this.#send("PAGE /", browser))?.isCanary) client ??= browser
      return undefined
    })
  }

  stop(): void {
    this.#isStopped = true
    this.#agent.destroy()
  }

  #repeat(share: number, act: () => Promise<unknown>): Promise<void> {
    return repeat(this.#rate * share, () => this.#isStopped, act)
  }

  async #visit(route: string): Promise<void> {
    const browser = (this.#browsers.length >= this.#rate && this.#browsers.shift()) || { pages: 0 }
    const page = await this.#send(route, browser)
    if (browser.pages === 0)
      for (const [, src] of page?.body.slice(0, 300).matchAll(/src="([^"]+)"/g) ?? [])
        await this.#send(`GET ${src}`, browser)
    browser.pages += 1
    if (browser.pages < pagesPerVisit) this.#browsers.push(browser)
  }

  #send(route: string, browser?: Browser, timeout = 30_000): Promise<Response | undefined> {
    const [kind = "", template = ""] = route.split(" ")
    const path = template.replace("N", String(Math.floor(Math.random() * 10_000)))
    const destination =
      kind === "PAGE"
        ? "document"
        : path.endsWith(".js")
          ? "script"
          : path.endsWith(".png")
            ? "image"
            : "empty"
    const browserHeaders = browser && {
      accept: kind === "PAGE" ? "text/html" : "*/*",
      "sec-fetch-dest": destination,
      "sec-fetch-mode": kind === "PAGE" ? "navigate" : "no-cors",
      ...(browser.cookie && { cookie: browser.cookie }),
    }
    const headers = { "user-agent": someAgent("client"), ...browserHeaders }
    const at = Date.now()
    this.sent += 1
    return new Promise((resolve) => {
      const method = kind === "POST" ? kind : "GET"
      const sent = request({
        host: "127.0.0.1",
        port: this.#port,
        path,
        method,
        headers,
        agent: this.#agent,
        timeout,
      })
      const fail = (): void => {
        if (path !== "/api/updates" && (!this.#isStopped || Date.now() - at > 3_000))
          this.outcomes.push({ at, isError: true, isChanged: true, ms: Date.now() - at })
        resolve(undefined)
      }
      sent.on("timeout", () => sent.destroy()).on("error", fail)
      sent.on("response", (response) => {
        const {
          location,
          "set-cookie": cookies,
          "x-release": release,
          "x-changed": changed,
        } = response.headers
        let body = ""
        if (browser && cookies) browser.cookie = cookies.map((cookie) => cookie.split(";")[0]).join("; ")
        response.on("error", fail).on("data", (chunk: Buffer) => {
          body ||= chunk.toString("latin1", 0, 300)
        })
        response.on("end", () => {
          const isError = (response.statusCode ?? 0) >= 500
          if (release !== "baseline")
            this.outcomes.push({
              at,
              isError,
              isChanged: changed !== "false",
              ms: Number(response.headers["x-ms"] ?? 0),
            })
          if (path.startsWith("/download/") && location?.startsWith("/files/"))
            void this.#send(`GET ${location}`)
          resolve({ body, isCanary: release === "canary" })
        })
      })
      sent.end()
    })
  }
}
