import { Agent } from "node:http"
import { sleep } from "../../src/testing/wait.ts"
import type { Network, Request } from "./browser.ts"
import { between, oneOf } from "./chance.ts"
import { send } from "./send.ts"
import { type Presence, TrackerUser } from "./tracker-user.ts"

const scannedPaths = [
  "/",
  "/.env",
  "/.git/config",
  "/wp-login.php",
  "/admin",
  "/login",
  "/api/notifications",
  "/robots.txt",
]
const webhookEveryMs = 90_000

/** The team, the build server and a scanner, behind a load balancer on loopback. It runs until the run ends. */
export class TrackerTraffic {
  /** When each request was sent whose response a patch changed, or that got no response. */
  readonly affectedAt: number[] = []
  readonly presence: Presence = { isAway: false, hasOpenTabs: false, returnMs: 0 }
  sent = 0
  readonly #port: number
  readonly #agent = new Agent({ keepAlive: true })
  readonly #users: TrackerUser[] = []

  constructor(port: number, users: number) {
    this.#port = port
    while (this.#users.length < users) this.addUser()
    void this.#repeat(Number.POSITIVE_INFINITY, webhookEveryMs, "192.0.2.20", () =>
      webhook("BuildServer-Hookshot/2.4", JSON.stringify({ build: this.sent, result: "passed" })),
    )
    void this.#repeat(Number.POSITIVE_INFINITY, 300_000, "192.0.2.66", () =>
      probe(oneOf(scannedPaths) ?? "/"),
    )
  }

  addUser(): void {
    const user = new TrackerUser(this.#users.length, (address) => this.#networkAt(address), this.presence)
    this.#users.push(user)
    void user.work()
  }

  mistypePassword(times: number): void {
    oneOf(this.#users)?.mistype(times)
  }

  scan(): Promise<void> {
    return this.#repeat(200, 300, "192.0.2.67", (index) =>
      probe(scannedPaths[index] ?? `/backup-${index.toString(36)}.zip`),
    )
  }

  callWithoutSession(): Promise<void> {
    return this.#repeat(100, 4_000, "192.0.2.30", (index) => ({
      method: "GET",
      url: `/api/tickets/${101 + (index % 50)}/activity`,
      headers: { "user-agent": "python-requests/2.32.3", accept: "*/*", authorization: "Bearer expired" },
      body: "",
    }))
  }

  sendMalformedJson(): Promise<void> {
    return this.#repeat(20, 20_000, "192.0.2.31", () => webhook("curl/8.14.1", '{"build":'))
  }

  async #repeat(
    times: number,
    everyMs: number,
    address: string,
    requestOf: (index: number) => Request,
  ): Promise<void> {
    const network = this.#networkAt(address)
    await sleep(between(0, everyMs))
    for (let index = 0; index < times; index++) {
      void network.send(requestOf(index))
      await sleep(everyMs)
    }
  }

  #networkAt(address: string): Network {
    return {
      origin: `http://127.0.0.1:${this.#port}`,
      sleep: (ms) => sleep(ms),
      send: async (request) => {
        const at = Date.now()
        this.sent += 1
        const headers = { ...request.headers, "x-forwarded-for": address }
        const response = await send(this.#agent, this.#port, { ...request, headers })
        if (response.status === 0 || response.headers["x-changed"] === "true") this.affectedAt.push(at)
        return response
      },
    }
  }
}

const webhook = (userAgent: string, body: string): Request => ({
  method: "POST",
  url: "/webhooks/builds",
  headers: {
    "user-agent": userAgent,
    accept: "*/*",
    "content-type": "application/json",
    "x-signature": "valid",
  },
  body,
})

const probe = (url: string): Request => ({
  method: "GET",
  url,
  headers: { "user-agent": "Mozilla/5.0 zgrab/0.x", accept: "*/*" },
  body: "",
})
