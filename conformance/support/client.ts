import { once } from "node:events"
import { connect, type Socket } from "node:net"
import { type Reply, readResponses } from "./read-responses.ts"
import type { Cleanup } from "./waiting.ts"

export type Address = { readonly host: string; readonly port: number }

/** A client that sends raw bytes and records all that it receives. */
export class Client {
  readonly socket: Socket
  #parts: Buffer[] = []
  #methods: readonly string[] = []
  /** The state of the connection: open, ended normally by the router, or reset. */
  state: "open" | "ended" | "reset" = "open"
  bytes = 0
  #wake = () => {}

  private constructor(socket: Socket) {
    this.socket = socket
    for (const event of ["data", "end", "error", "close"] as const) socket.on(event, () => this.#wake())
    socket.on("data", (chunk: Buffer) => {
      this.bytes += chunk.length
      if (this.bytes < 4_000_000) this.#parts.push(chunk)
    })
    socket.on("end", () => {
      this.state = "ended"
    })
    socket.on("error", () => {
      if (this.state === "open") this.state = "reset"
    })
    socket.on("close", () => {
      if (this.state === "open") this.state = "reset"
    })
  }

  /** Rejects when no server listens. `from`: the address of the client, such as 127.0.0.2. */
  static async connect(to: Address, cleanup: Cleanup, from?: string): Promise<Client> {
    const socket = connect({
      ...to,
      allowHalfOpen: true,
      noDelay: true,
      ...(from === undefined ? {} : { localAddress: from }),
    })
    cleanup.add(() => socket.destroy())
    await once(socket, "connect")
    return new Client(socket)
  }

  /**
   * Sends one byte for each character. `methods`: those of the requests in it, needed to parse their responses.
   */
  send(text: string, ...methods: readonly string[]): void {
    this.#methods = [...this.#methods, ...methods]
    if (!this.socket.destroyed) this.socket.write(text, "latin1")
  }

  get text(): string {
    const all = Buffer.concat(this.#parts)
    this.#parts = [all]
    return all.toString("latin1")
  }

  /** The responses so far. Throws where the bytes are no HTTP response. */
  get responses(): readonly Reply[] {
    return readResponses(this.text, this.#methods, this.state !== "open")
  }

  /** The responses without 1xx. */
  get finals(): readonly Reply[] {
    return this.responses.filter((response) => response.status >= 200 || response.status === 101)
  }

  /** Waits for `count` complete responses, the end of the connection or the timeout. */
  async settled(count = 1, ms = 10_000): Promise<readonly Reply[]> {
    const deadline = performance.now() + ms
    for (;;) {
      const { finals } = this
      const isDone = this.state !== "open" || finals.filter((response) => response.isWhole).length >= count
      const left = deadline - performance.now()
      if (isDone || left <= 0) return finals
      await this.#next(left)
    }
  }

  /** Discards the responses so far. */
  forget(): void {
    this.#parts = []
    this.#methods = []
    this.bytes = 0
  }

  #next(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, ms)
      this.#wake = () => {
        clearTimeout(timer)
        // Resolve after the listeners that record the data.
        setImmediate(resolve)
      }
    })
  }
}
