import { connect, createServer, type Server, type Socket } from "node:net"

/** A network proxy for the socket of a PostgreSQL that can lose requests and responses. */
export class Wire {
  readonly #socket: string
  readonly #open = new Set<Socket>()
  #server: Server | undefined
  #lost: { readonly text: string; readonly what: "question" | "answer" } | undefined
  /** The received requests. */
  readonly #requests: string[] = []
  /** The number of connections so far. */
  connections = 0

  constructor(socket: string) {
    this.#socket = socket
  }

  /** Starts the proxy; returns the address of a database behind it. */
  async url(database: string): Promise<string> {
    const server = createServer((client) => this.#carry(client))
    this.#server = server
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
    const address = server.address()
    const port = typeof address === "object" ? address?.port : undefined
    return `postgres://immunity@127.0.0.1:${port}/${database}`
  }

  requestsWith(text: string): number {
    return this.#requests.filter((request) => hasWord(request, text)).length
  }

  /** The next connection with this text in a request is silently dead from then on. */
  swallows(text: string): void {
    this.#lost = { text, what: "question" }
  }

  /** The next connection with this text in a request is closed instead of a response. */
  dropResponseTo(text: string): void {
    this.#lost = { text, what: "answer" }
  }

  close(): void {
    for (const socket of this.#open) socket.destroy()
    this.#server?.close()
  }

  #carry(client: Socket): void {
    this.connections++
    const server = connect(this.#socket)
    let state: "carries" | "dead" | "ends" = "carries"
    for (const [socket, other] of [
      [client, server],
      [server, client],
    ] as const) {
      this.#open.add(socket)
      socket.on("error", () => {})
      socket.on("close", () => {
        this.#open.delete(socket)
        if (state !== "dead" || socket === client) other.destroy()
      })
    }
    client.on("data", (chunk) => {
      const text = chunk.toString("latin1")
      this.#requests.push(text)
      if (this.#lost && hasWord(text, this.#lost.text)) {
        state = this.#lost.what === "question" ? "dead" : "ends"
        this.#lost = undefined
      }
      if (state !== "dead") server.write(chunk)
    })
    server.on("data", (chunk) => {
      if (state === "carries") client.write(chunk)
      if (state === "ends") client.destroy()
    })
  }
}

/** Compares whole words, so that `read committed` does not match `commit`. */
const hasWord = (text: string, word: string): boolean => new RegExp(`\\b${word}\\b`).test(text)
