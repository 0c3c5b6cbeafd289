import { Agent, request } from "node:http"
import { oneOf, repeat, someId } from "../chance.ts"
import type { Outcome } from "../traffic.ts"

/** Each entry is a tenth of the requests. */
const mix: readonly string[] = [
  ...Array<string>(3).fill("GET /products"),
  ...Array<string>(3).fill("GET /products/N"),
  ...Array<string>(2).fill("GET /shipping"),
  "GET /account",
  "POST /checkout",
]

/** Random arrivals of API clients at one service on loopback. It records the responses of both releases. */
export class SharedTraffic implements Disposable {
  readonly outcomes: Outcome[] = []
  readonly #port: number
  readonly #rate: number
  readonly #agent = new Agent({ keepAlive: true })
  #isStopped = false

  constructor(port: number, rate: number) {
    this.#port = port
    this.#rate = rate
    void repeat(
      rate,
      () => this.#isStopped,
      async () => this.#send(),
    )
  }

  async multiplyUntil(factor: number, end: Promise<void>): Promise<void> {
    let isOver = false
    void repeat(
      (factor - 1) * this.#rate,
      () => this.#isStopped || isOver,
      async () => this.#send(),
    )
    await end
    isOver = true
  }

  [Symbol.dispose](): void {
    this.#isStopped = true
    this.#agent.destroy()
  }

  #send(): void {
    const [method, path] = (oneOf(mix) ?? "").replace("N", String(1 + (someId() % 20))).split(" ")
    const at = Date.now()
    const record = (isError: boolean): void => {
      const ms = Date.now() - at
      if (!this.#isStopped) this.outcomes.push({ at, isError, isChanged: isError || ms > 1_000, ms })
    }
    const sent = request({
      host: "127.0.0.1",
      port: this.#port,
      method,
      path,
      agent: this.#agent,
      timeout: 30_000,
    })
    sent.on("timeout", () => sent.destroy()).on("error", () => record(true))
    sent.on("response", (response) => {
      response.on("error", () => undefined).resume()
      record(response.statusCode !== 200)
    })
    sent.end()
  }
}
