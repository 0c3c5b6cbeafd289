import { connect, type Socket } from "node:net"

type Pending = { resolve(reply: string | undefined): void; reject(error: Error): void }

/** A Redis client for commands with ASCII arguments and a single value as their reply. */
export class Redis {
  readonly #port: number
  readonly #pending: Pending[] = []
  #socket: Socket | undefined

  constructor(port: number) {
    this.#port = port
  }

  send(...words: readonly (string | number)[]): Promise<string | undefined> {
    this.#socket ??= this.#connect()
    const parts = words.map((word) => `$${String(word).length}\r\n${word}\r\n`)
    this.#socket.write(`*${words.length}\r\n${parts.join("")}`)
    return new Promise((resolve, reject) => this.#pending.push({ resolve, reject }))
  }

  close(): void {
    this.#socket?.destroy()
  }

  #connect(): Socket {
    let unread = ""
    return connect({ host: "127.0.0.1", port: this.#port, noDelay: true })
      .setEncoding("latin1")
      .on("data", (chunk: string) => {
        unread = this.#readReplies(unread + chunk)
      })
      .on("error", () => undefined)
      .on("close", () => {
        this.#socket = undefined
        for (const { reject } of this.#pending.splice(0)) reject(new Error("Redis closed the connection"))
      })
  }

  /** Returns the start of an incomplete reply. */
  #readReplies(text: string): string {
    for (let rest = text; ; ) {
      const reply = /^(?:\$-1|([-+:])(.*)|\$\d+\r\n(.*))\r\n/.exec(rest)
      if (!reply) return rest
      const [whole, kind, line, bulk] = reply
      if (kind === "-") this.#pending.shift()?.reject(new Error(line))
      else this.#pending.shift()?.resolve(line ?? bulk)
      rest = rest.slice(whole.length)
    }
  }
}
