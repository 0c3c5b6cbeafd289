import { EventEmitter } from "node:events"
import http from "node:http"
import { syncBuiltinESMExports } from "node:module"
import { type Message, messageReader, writeHead } from "./http-messages.ts"
import { connect, type Socket } from "./network.ts"

type Options = {
  readonly port: number
  readonly method: string
  readonly path: string
  readonly headers?: Readonly<Record<string, string>>
  readonly agent: Agent
  readonly timeout: number
}

type Connection = { readonly socket: Socket; request: ClientRequest | undefined }

/** Replaces the part of `node:http` that the traffic generators use with a client of the virtual network. */
export function installVirtualHttpClient(): void {
  Object.assign(http, { Agent, request: (options: Options) => new ClientRequest(options) })
  syncBuiltinESMExports()
}

/** Keeps connections to one port alive. */
class Agent {
  readonly #open = new Set<Connection>()
  #idle: Connection[] = []

  connectionTo(port: number): Connection {
    return this.#idle.pop() ?? this.#connect(port)
  }

  destroy(): void {
    for (const { socket } of this.#open) socket.destroy()
    this.#idle = []
  }

  #connect(port: number): Connection {
    const socket = connect({ port })
    const connection: Connection = { socket, request: undefined }
    const read = messageReader((message) => {
      const { request } = connection
      if (Number(message.startLine[1]) < 200) return
      connection.request = undefined
      if (message.headers.connection !== "close") this.#idle.push(connection)
      request?.received(message)
    })
    this.#open.add(connection)
    socket.on("data", read).on("end", () => socket.destroy())
    socket.on("close", () => {
      this.#open.delete(connection)
      this.#idle = this.#idle.filter((other) => other !== connection)
      connection.request?.failed()
    })
    return connection
  }
}

class ClientRequest extends EventEmitter {
  readonly #options: Options
  readonly #connection: Connection
  readonly #timeout: NodeJS.Timeout

  constructor(options: Options) {
    super()
    this.#options = options
    this.#connection = options.agent.connectionTo(options.port)
    this.#connection.request = this
    this.#timeout = setTimeout(() => this.emit("timeout"), options.timeout)
  }

  end(body = ""): void {
    const { method, path, headers, port } = this.#options
    const head = writeHead(`${method} ${path} HTTP/1.1`, {
      ...headers,
      Host: `127.0.0.1:${port}`,
      Connection: "keep-alive",
      ...(method === "POST" && { "Content-Length": Buffer.byteLength(body) }),
    })
    this.#connection.socket.write(head + body)
  }

  destroy(): void {
    this.#connection.socket.destroy()
  }

  received({ startLine, headers, body }: Message): void {
    clearTimeout(this.#timeout)
    const response = new IncomingResponse(Number(startLine[1]), headers)
    this.emit("response", response)
    if (body.length > 0) response.emit("data", body)
    response.emit("end")
  }

  failed(): void {
    clearTimeout(this.#timeout)
    this.emit("error", new Error("socket hang up"))
  }
}

class IncomingResponse extends EventEmitter {
  readonly statusCode: number
  readonly headers: Message["headers"]

  constructor(statusCode: number, headers: Message["headers"]) {
    super()
    this.statusCode = statusCode
    this.headers = headers
  }

  resume(): void {}
}
