import {
  constants,
  type IncomingHttpHeaders,
  performServerHandshake,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2"
import type { Socket } from "node:net"
import { BadMessage } from "../http/bad-message.ts"
import type { ErrorResponse } from "../http/error-response.ts"
import type { Header } from "../http/headers.ts"
import { readBatch } from "../http/read-batch.ts"
import { type Client, peerAddress } from "../proxy/client-side.ts"
import { dispatch, type Entrypoint } from "../proxy/dispatch.ts"
import { Exchange } from "../proxy/exchange.ts"
import type { ProxyContext } from "../proxy/proxy-context.ts"
import { ClientStream } from "./client-stream.ts"
import { maxSessionMemory, sessionWindow, streamWindow } from "./flow-control.ts"
import { requestOf } from "./messages.ts"

/** The time in which a connection regains its whole allowance of resets, in milliseconds. */
const resetPeriod = 10_000

/** A client's HTTP/2 connection. Extended CONNECT is not offered, so browsers open WebSockets over HTTP/1.1. */
export class ClientSession implements Client {
  readonly socket: Socket
  readonly #address: string | undefined
  readonly #session: ServerHttp2Session
  readonly #context: ProxyContext
  readonly #entrypoint: Entrypoint
  /** The headers of the previous request. */
  #before: readonly Header[] = []
  #requests = 0
  #resets = 0
  #idleSince: number

  constructor(socket: Socket, context: ProxyContext, entrypoint: Entrypoint, onEnd: () => void) {
    const { maxStreams, mostHead, mostFields } = context.limits
    this.socket = socket
    this.#address = peerAddress(socket)
    this.#context = context
    this.#entrypoint = entrypoint
    this.#idleSince = context.after(0)
    this.#session = performServerHandshake(socket, {
      settings: {
        maxConcurrentStreams: maxStreams,
        maxHeaderListSize: mostHead,
        initialWindowSize: streamWindow,
      },
      // Each cookie counts as a header here.
      maxHeaderListPairs: 2 * mostFields,
      maxSessionMemory,
      // This limit includes harmless resets of finished streams, so `#requestEnded` has the strict one.
      streamResetBurst: 100_000,
      streamResetRate: 10_000,
    })
    this.#session.setLocalWindowSize(sessionWindow)
    this.#session.on("error", () => socket.destroy())
    this.#session.on("stream", (stream, block, flags, raw) => this.#request(stream, block, flags, raw))
    socket
      .on("error", () => undefined)
      .on("end", () => socket.destroy())
      .on("close", onEnd)
  }

  get mustClose(): boolean {
    return !this.#entrypoint.isOpen()
  }

  /** GOAWAY tells the client which requests to send again on another connection. */
  close(): void {
    this.#session.close()
  }

  tick(now: number): void {
    const { idle, between, maxResets, tick } = this.#context.limits
    this.#resets = Math.max(0, this.#resets - (maxResets * tick) / resetPeriod)
    if (this.#requests > 0) return
    if (now - this.#idleSince > idle + between) this.socket.destroy()
    else if (now - this.#idleSince > idle) this.close()
  }

  #request(
    stream: ServerHttp2Stream,
    block: IncomingHttpHeaders,
    flags: number,
    raw: readonly string[],
  ): void {
    this.#requests += 1
    const client = new ClientStream(stream, this.#address, this.#requestEnded)
    const hasBody = (flags & constants.NGHTTP2_FLAG_END_STREAM) === 0
    const start = (): void => {
      if (!stream.closed) this.#start(client, block, raw, hasBody)
    }
    // A request with a body cannot wait for the batch, because its trailers could arrive meanwhile.
    if (hasBody) start()
    else readBatch.addTask(start)
  }

  #start(client: ClientStream, block: IncomingHttpHeaders, raw: readonly string[], hasBody: boolean): void {
    try {
      const head = requestOf(block, raw, hasBody, this.#before)
      this.#before = head.headers
      const exchange = dispatch(this.#context, this.#entrypoint, client, head)
      if (exchange instanceof Exchange) client.begin(exchange, head)
      else this.#refuse(client, exchange)
    } catch (error) {
      if (!(error instanceof BadMessage)) throw error
      this.#refuse(client, error)
    }
  }

  #refuse(client: ClientStream, response: ErrorResponse): void {
    this.#entrypoint.route(undefined)?.counters.routerResponded(response.reason)
    client.respondWithError(response)
  }

  /** A reset frees its stream at once, so without a limit one client could start any amount of work. */
  readonly #requestEnded = (wasReset: boolean): void => {
    this.#requests -= 1
    this.#idleSince = this.#context.after(0)
    if (!wasReset) return
    this.#resets += 1
    if (this.#resets > this.#context.limits.maxResets)
      this.#session.destroy(new Error("too many resets"), constants.NGHTTP2_ENHANCE_YOUR_CALM)
  }
}
