import { Agent, request } from "node:http"
import { brotliDecompressSync, gunzipSync } from "node:zlib"
import { sleep } from "../../src/testing/wait.ts"
import type { Network, Request, Response } from "./browser.ts"
import { repeat } from "./chance.ts"
import { type Client, clients } from "./clients.ts"
import type { Outcome } from "./traffic.ts"
import { campaign, visit } from "./visitors.ts"

const noResponse: Response = { status: 0, headers: {}, body: "" }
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

  async #send({ method, url, headers, body }: Request): Promise<Response> {
    if (this.#isStopped) return noResponse
    const at = Date.now()
    this.sent += 1
    return new Promise((resolve) => {
      const sent = request({
        host: "127.0.0.1",
        port: this.#port,
        path: url,
        method,
        headers,
        agent: this.#agent,
        timeout: 30_000,
      })
      const fail = (): void => {
        if (!this.#isStopped) this.outcomes.push({ at, isError: true, isChanged: true, ms: Date.now() - at })
        resolve(noResponse)
      }
      sent.on("timeout", () => sent.destroy()).on("error", fail)
      sent.on("response", (response) => {
        const chunks: Buffer[] = []
        response.on("error", fail).on("data", (chunk: Buffer) => chunks.push(chunk))
        response.on("end", () => {
          const { statusCode: status = 0, headers: received } = response
          if (received["x-release"] !== "baseline")
            this.outcomes.push({
              at,
              isError: status >= 500,
              isChanged: received["x-changed"] !== "false",
              ms: Number(received["x-ms"] ?? 0),
            })
          resolve({
            status,
            headers: received,
            body: decode(Buffer.concat(chunks), received["content-encoding"]),
          })
        })
      })
      sent.end(body)
    })
  }
}

const decode = (bytes: Buffer, encoding: string | undefined): string =>
  String(encoding === "br" ? brotliDecompressSync(bytes) : encoding === "gzip" ? gunzipSync(bytes) : bytes)
