import { EventEmitter } from "node:events"
import { STATUS_CODES } from "node:http"
import { type Message, messageReader, writeHead } from "./http-messages.ts"
import { Server, type Socket } from "./network.ts"

export type Handler = (request: IncomingRequest, response: ServerResponse) => unknown

/** Runs an act as soon as the server's process is free. */
type Schedule = (act: () => void) => void

/** The part of `http.Server` that the applications use. It frames responses as Node does. */
export class HttpServer {
  readonly #server = new Server()
  readonly #sockets = new Set<Socket>()

  constructor(handle: Handler, schedule: Schedule) {
    this.#server.on("connection", (socket: Socket) => {
      const read = messageReader((message) =>
        schedule(() => {
          const request = new IncomingRequest(message)
          handle(request, new ServerResponse(socket, schedule))
          if (message.body.length > 0) request.emit("data", message.body)
          request.emit("end")
        }),
      )
      this.#sockets.add(socket)
      socket.on("data", read).on("close", () => this.#sockets.delete(socket))
    })
  }

  listen(port: number | string): void {
    this.#server.listen({ port: Number(port) })
  }

  destroy(): void {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
  }
}

class IncomingRequest extends EventEmitter {
  readonly method: string | undefined
  readonly url: string | undefined
  readonly headers: Message["headers"]

  constructor({ startLine, headers }: Message) {
    super()
    this.method = startLine[0]
    this.url = startLine[1]
    this.headers = headers
  }

  resume(): void {}
}

class ServerResponse {
  readonly #socket: Socket
  readonly #schedule: Schedule
  readonly #headers: Record<string, unknown> = {}
  #status: number | undefined

  constructor(socket: Socket, schedule: Schedule) {
    this.#socket = socket
    this.#schedule = schedule
  }

  setHeader(name: string, value: string): void {
    this.#headers[name] = value
  }

  writeHead(status: number, headers?: object): this {
    this.#status = status
    Object.assign(this.#headers, headers)
    return this
  }

  /** Only for the start of a response that then breaks off. */
  write(text: string, written: () => void): void {
    this.#send({ "Transfer-Encoding": "chunked" }, chunkOf(Buffer.from(text)))
    setTimeout(written, 1)
  }

  end(content: string | Buffer = ""): void {
    const body = typeof content === "string" ? Buffer.from(content) : content
    if (this.#status === 204 || this.#status === 304) this.#send({}, [])
    else if (this.#status === undefined) this.#send({ "Content-Length": body.length }, [body])
    else this.#send({ "Transfer-Encoding": "chunked" }, [...chunkOf(body), lastChunk])
  }

  destroy(): void {
    this.#socket.destroy()
  }

  #send(framing: object, parts: readonly Buffer[]): void {
    const status = this.#status ?? 200
    const headers = Object.assign(this.#headers, usualHeaders(), framing)
    const head = writeHead(`HTTP/1.1 ${status} ${STATUS_CODES[status] ?? "unknown"}`, headers)
    this.#schedule(() => this.#socket.write(Buffer.concat([Buffer.from(head, "latin1"), ...parts])))
  }
}

const [lineEnd, lastChunk] = [Buffer.from("\r\n"), Buffer.from("0\r\n\r\n")]

const chunkOf = (body: Buffer): readonly Buffer[] =>
  body.length === 0 ? [] : [Buffer.from(`${body.length.toString(16)}\r\n`), body, lineEnd]

let usual = { second: 0, headers: {} }

function usualHeaders(): object {
  const second = Math.floor(Date.now() / 1_000)
  if (second !== usual.second) {
    const date = new Date(1_000 * second).toUTCString()
    usual = { second, headers: { Date: date, Connection: "keep-alive", "Keep-Alive": "timeout=5" } }
  }
  return usual.headers
}
