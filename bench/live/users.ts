import { Agent, get } from "node:http"

/** Users of one service whose requests arrive at random, with a given mean rate. */
export class Users {
  /** Requests that the new commit made worse, or that got no response. */
  hurt = 0
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 200 })
  readonly #port: number
  rate: number
  #next: NodeJS.Timeout | undefined
  #left = false

  constructor(port: number, rate: number) {
    this.#port = port
    this.rate = rate
    if (rate > 0) this.#wait()
  }

  leave(): void {
    this.#left = true
    clearTimeout(this.#next)
    this.#agent.destroy()
  }

  #wait(): void {
    // Several requests may arrive within one millisecond, the resolution of the timer.
    let wait = 0
    while (wait < 1) {
      wait += (-Math.log(1 - Math.random()) / this.rate) * 1_000
      if (wait < 1) this.#send()
    }
    this.#next = setTimeout(() => {
      this.#send()
      this.#wait()
    }, wait)
  }

  #send(): void {
    const outgoing = get(
      { port: this.#port, host: "127.0.0.1", path: "/", agent: this.#agent, timeout: 10_000 },
      (response) => {
        if (response.headers["x-hurt"] || [502, 503, 504].includes(response.statusCode ?? 0)) this.hurt += 1
        response.resume()
      },
    )
    outgoing.on("timeout", () => outgoing.destroy(new Error("no answer")))
    outgoing.on("error", () => {
      if (!this.#left) this.hurt += 1
    })
  }
}
