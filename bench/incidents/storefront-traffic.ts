import { Agent } from "node:http"
import { sleep } from "../../src/testing/wait.ts"
import type { Network, Request, Response } from "./browser.ts"
import { repeat } from "./chance.ts"
import { type Client, clients } from "./clients.ts"
import { noResponse, send } from "./send.ts"
import type { Outcome } from "./traffic.ts"
import { campaign, visit } from "./visitors.ts"

/** The campaign starts after the canary has begun to receive traffic. */
const campaignDelayMs = 45_000

/** Visitors and other clients of one storefront on loopback, until `stop`. */
export class StorefrontTraffic {
  readonly outcomes: Outcome[] = []
  sent = 0
  readonly #port: number
  readonly #rate: number
  readonly #network: Network
  readonly #agent = new Agent({ keepAlive: true })
  #isStopped = false

  constructor(port: number, rate: number) {
    this.#port = port
    this.#rate = rate
    this.#network = {
      origin: `http://127.0.0.1:${port}`,
      send: (sent) => this.#send(sent),
      sleep: (ms) => sleep(ms, undefined, { ref: false }),
    }
    for (const client of Object.values(clients)) this.#start(client)
  }

  /** Doubles the visits with an audience that mostly leaves after one page. */
  addCampaign(): void {
    const client: Client = { arrivals: 2, run: (network) => visit(network, campaign) }
    void this.#network.sleep(campaignDelayMs).then(() => this.#start(client))
  }

  stop(): void {
    this.#isStopped = true
    this.#agent.destroy()
  }

  #start({ arrivals, run }: Client): void {
    void repeat(
      (arrivals * this.#rate) / 20,
      () => this.#isStopped,
      () => run(this.#network),
    )
  }

  async #send(request: Request): Promise<Response> {
    if (this.#isStopped) return noResponse
    const at = Date.now()
    this.sent += 1
    const response = await send(this.#agent, this.#port, request)
    const { status, headers } = response
    if (response === noResponse) {
      if (!this.#isStopped) this.outcomes.push({ at, isError: true, isChanged: true, ms: Date.now() - at })
    } else if (headers["x-release"] !== "baseline")
      this.outcomes.push({
        at,
        isError: status >= 500,
        isChanged: headers["x-changed"] !== "false",
        ms: Number(headers["x-ms"] ?? 0),
      })
    return response
  }
}
