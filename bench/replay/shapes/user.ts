import { Agent } from "node:http"
import { sleep } from "../../../src/testing/wait.ts"
import { between, chance } from "../../incidents/chance.ts"
import { send } from "../../incidents/send.ts"
import { port } from "../control-plane.ts"
import { reportsLink } from "./shop.ts"

/** The requests that have failed for all users. */
export type Failures = { pages: number; saves: number }

/** A signed-in user who acts about every eight seconds, reloads half of the failed pages, and retries a failed save. */
export class User {
  readonly #agent = new Agent({ keepAlive: true })
  readonly #cookies = new Map<string, string>()
  readonly #address: string
  readonly #failures: Failures
  #page = "/"
  #seesReports = true

  constructor(number: number, failures: Failures) {
    this.#address = `198.51.100.${number}`
    this.#failures = failures
  }

  async run(): Promise<never> {
    for (;;) {
      await think()
      if (chance(0.2)) await this.#save()
      else if (this.#seesReports && chance(0.15)) await this.#open("/reports")
      else await this.#open(chance(0.25) ? "/" : `/orders/${1 + Math.floor(Math.random() * 50)}`)
    }
  }

  async #open(path: string): Promise<void> {
    while (!(await this.#request("GET", path))) {
      this.#failures.pages += 1
      if (chance(0.5)) return
      await think()
    }
    this.#page = path
  }

  async #save(): Promise<void> {
    while (!(await this.#request("POST", "/orders"))) {
      this.#failures.saves += 1
      await sleep(between(5_000, 20_000))
    }
    await this.#open("/")
  }

  async #request(method: string, url: string): Promise<boolean> {
    const headers = {
      "user-agent": "Mozilla/5.0 (X11; Linux x86_64; rv:143.0) Gecko/20100101 Firefox/143.0",
      "x-forwarded-for": this.#address,
      accept: "text/html",
      "sec-fetch-site": "same-origin",
      "sec-fetch-mode": "navigate",
      "sec-fetch-dest": "document",
      referer: `http://127.0.0.1:${port}${this.#page}`,
      cookie: [...this.#cookies.values()].join("; "),
    }
    const response = await send(this.#agent, port, { method, url, headers, body: "" })
    for (const line of response.headers["set-cookie"] ?? []) {
      const [pair = ""] = line.split(";")
      this.#cookies.set(pair.split("=")[0] ?? "", pair)
    }
    if (response.status === 200) this.#seesReports = response.body.includes(reportsLink)
    return response.status >= 200 && response.status < 400
  }
}

const think = (): Promise<void> => sleep(between(2_000, 14_000))

/** Requests the usual targets of attacks, and malformed records, from many addresses and as a browser would. */
export async function scan(until: number): Promise<void> {
  const agent = new Agent({ keepAlive: true })
  const requests = ["GET /.env", "GET /wp-login.php", "GET /orders/0", "POST /orders", "POST /xmlrpc.php"]
  for (let sent = 0; Date.now() < until; sent++) {
    const [method = "", url = ""] = requests[sent % requests.length]?.split(" ") ?? []
    const headers = {
      "user-agent": "Mozilla/5.0 (Windows NT 10.0) Chrome/90.0",
      "x-forwarded-for": `203.0.113.${sent % 7}`,
      referer: `http://127.0.0.1:${port}/`,
      "x-scanner": "1",
    }
    await send(agent, port, { method, url, headers, body: "" })
    await sleep(between(200, 3_000))
  }
}
