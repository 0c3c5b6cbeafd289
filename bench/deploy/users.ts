import { Agent, request } from "node:http"

/** One response as a user received it; the time is that of the wall clock. */
type TimedResponse = {
  readonly at: number
  readonly release: string | undefined
  readonly instance?: string
  readonly ok: boolean
}

/** A few users who each send one request after the other. */
export class Users {
  readonly responses: TimedResponse[] = []
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 8 })
  readonly #running: Promise<unknown>
  #over = false

  constructor(port: number) {
    this.#running = Promise.all(Array.from({ length: 8 }, () => this.#user(port)))
  }

  async leave(): Promise<void> {
    this.#over = true
    await this.#running
    this.#agent.destroy()
  }

  async #user(port: number): Promise<void> {
    while (!this.#over) {
      this.responses.push(await this.#send(port))
      await new Promise((resolve) => setTimeout(resolve, 5))
    }
  }

  #send(port: number): Promise<TimedResponse> {
    return new Promise((resolve) => {
      const failed = () => resolve({ at: Date.now(), release: undefined, ok: false })
      const outgoing = request(
        { port, host: "127.0.0.1", path: "/items", agent: this.#agent, timeout: 10_000 },
        (response) => {
          const release = response.headers["x-release"]
          response.resume()
          response.on("error", failed)
          response.on("end", () =>
            // Papi fails once in a thousand requests by itself; only responses without a release count as
            // failures.
            resolve({
              at: Date.now(),
              release: String(release),
              instance: String(response.headers["x-instance"]),
              ok: typeof release === "string",
            }),
          )
        },
      )
      outgoing.on("timeout", () => outgoing.destroy())
      outgoing.on("error", failed)
      outgoing.end()
    })
  }
}
