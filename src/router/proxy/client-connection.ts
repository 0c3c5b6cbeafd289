import type { Socket } from "node:net"
import { BadMessage } from "../http/bad-message.ts"
import { BodyReader } from "../http/body-reader.ts"
import { readDirectly } from "../http/direct-reads.ts"
import { type ErrorResponse, writeErrorResponse } from "../http/error-response.ts"
import type { Header } from "../http/headers.ts"
import { readBatch, type SocketEvent, type SocketReader } from "../http/read-batch.ts"
import { type RequestHead, readRequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import { ResponseWriter } from "../http/response-writer.ts"
import { type Client, type ClientSide, peerAddress } from "./client-side.ts"
import { dispatch, type Entrypoint } from "./dispatch.ts"
import { Exchange } from "./exchange.ts"
import type { ProxyContext } from "./proxy-context.ts"

// Milliseconds until a client that has closed its sending side is tested with a 1xx response.
const silentFor = 500
/** The first 1xx makes the system of a client that has left send a reset, which the second one detects. */
const maxProbes = 2

/** A client's HTTP/1.1 connection: handles its requests in order, one at a time. */
export class ClientConnection implements Client, ClientSide, SocketReader {
  readonly socket: Socket
  readonly address: string | undefined
  readonly #context: ProxyContext
  readonly #entrypoint: Entrypoint
  readonly #onEnd: (next?: "http2") => void
  #pending: Buffer | undefined
  /** The current or last request. */
  #head: RequestHead | undefined
  /** Undefined once the request's body is complete. */
  #body: BodyReader | undefined
  readonly #response: ResponseWriter
  #exchange: Exchange | undefined
  #phase: "open" | "lingering" | "detached" = "open"
  #deadline: number
  #headBegan = false
  /** The connection was idle for too long at the previous tick. */
  #overdue = false
  #clientEnded = false
  #probeAt = Number.POSITIVE_INFINITY
  #probes = 0
  #closing = false
  #pumping = false
  /** Events of the socket that wait for the end of the round. */
  #queued = 0

  constructor(
    socket: Socket,
    context: ProxyContext,
    entrypoint: Entrypoint,
    onEnd: (next?: "http2") => void,
  ) {
    this.socket = socket
    this.address = peerAddress(socket)
    this.#response = new ResponseWriter(socket)
    this.#context = context
    this.#entrypoint = entrypoint
    this.#onEnd = onEnd
    this.#deadline = context.after(context.limits.idle)
    readDirectly(socket)
    socket.on("data", (chunk: Buffer) => {
      const isFirst = !this.#head && !this.#headBegan && this.#queued === 0
      if (isFirst && chunk.toString("latin1", 0, 4) === "PRI ") return this.#switchToHttp2(chunk)
      this.#queued += 1
      readBatch.add(this, chunk)
    })
    socket.on("drain", () => this.#drained())
    socket.on("end", () => {
      if (this.#queued === 0) this.#ended()
      else {
        this.#queued += 1
        readBatch.add(this, "end")
      }
    })
    socket.on("error", () => undefined)
    socket.on("close", () => this.#closed())
  }

  arrive(what: SocketEvent): void {
    this.#queued -= 1
    if (this.#phase === "detached") {
      // The socket has become a tunnel, which must not miss events of the same round.
      if (what === "end") this.socket.emit("end")
      else this.socket.emit("data", what)
    } else if (what === "end") this.#ended()
    else if (Buffer.isBuffer(what)) this.#arrived(what)
  }

  get mustClose(): boolean {
    return this.#closing || (this.#clientEnded && !this.#pending) || !this.#entrypoint.isOpen()
  }

  /**
   * Closes after the next response. An idle client may still send a request for `goodbye` ms: it would be
   * lost otherwise, and its response reports that it is the last one.
   */
  close(goodbye: number): void {
    this.#closing = true
    if (this.#exchange || this.#phase !== "open" || this.#headBegan) return
    if (!this.#entrypoint.isOpen()) this.#linger()
    else this.#deadline = Math.min(this.#deadline, this.#context.after(goodbye))
  }

  tick(now: number): void {
    if (this.#exchange) {
      if (now > this.#probeAt && this.#probes < maxProbes) this.#probeClient(this.#exchange)
      return
    }
    if (now <= this.#deadline) return
    if (this.#phase === "open" && this.#headBegan)
      this.#refuse({ status: 408, reason: "slow-request", message: "the request did not arrive in time" })
    // After a delay of this process, a request may be waiting to be read, so the connection gets one more
    // tick.
    else if (this.#phase === "open" && !this.#overdue) this.#overdue = true
    else this.socket.destroy()
  }

  takeBody(): boolean {
    if (this.#pumping && this.#pending) return true
    if (!this.#pumping) this.#pump()
    if (!this.#pending) this.socket.resume()
    return false
  }

  holdBody(): void {
    this.socket.pause()
  }

  interim(head: ResponseHead): void {
    this.#response.interim(head)
  }

  respond(head: ResponseHead, extra: string): void {
    this.#response.begin(head, this.#mayKeep, extra)
  }

  content(content: Buffer): void {
    this.#response.content(content)
  }

  flush(): boolean {
    return this.#response.flush()
  }

  finish(trailers: readonly Header[]): void {
    this.#response.end(trailers)
    this.flush()
    this.#done(this.#response.keep)
  }

  respondWithError(response: ErrorResponse): void {
    const keep = this.#mayKeep && this.#head?.minor === 1
    this.#response.send()
    this.socket.write(writeErrorResponse(response, !keep, this.#head?.method === "HEAD"))
    this.#done(keep)
  }

  /** The next request begins after the body of this one, so an unread body ends the connection. */
  get #mayKeep(): boolean {
    return this.#head?.keepAlive === true && !this.#body && !this.mustClose
  }

  #done(keep: boolean): void {
    this.#exchange = undefined
    this.#headBegan = false
    this.#deadline = this.#context.after(this.#context.limits.idle)
    if (!keep || this.#closing || (this.#clientEnded && !this.#pending)) {
      this.#linger()
      return
    }
    if (this.socket.isPaused()) this.socket.resume()
    if (!this.#pumping) this.#pump()
  }

  broken(): void {
    this.#exchange = undefined
    this.#phase = "lingering"
    this.#response.send()
    // Node cannot reset a TLS socket.
    if (this.#entrypoint.isSecure) this.socket.destroy()
    // A reset, because an HTTP/1.0 client would take a regular close for the end of a complete response.
    else this.socket.resetAndDestroy()
  }

  detach(): { readonly socket: Socket; readonly unread: Buffer | undefined } {
    const unread = this.#pending
    this.#response.send()
    this.#releaseSocket()
    this.#onEnd()
    return { socket: this.socket, unread }
  }

  /** HTTP/2 without ALPN, as gRPC clients use it. The session reads the preface again. */
  #switchToHttp2(preface: Buffer): void {
    this.#releaseSocket()
    this.socket.pause().unshift(preface)
    this.#onEnd("http2")
  }

  #releaseSocket(): void {
    this.#pending = undefined
    this.#exchange = undefined
    this.#phase = "detached"
    for (const event of ["data", "drain", "end", "error", "close"]) this.socket.removeAllListeners(event)
    this.socket.on("error", () => undefined)
  }

  #arrived(chunk: Buffer): void {
    if (this.#phase === "lingering") return
    this.#pending = this.#pending ? Buffer.concat([this.#pending, chunk]) : chunk
    this.#pump()
  }

  /** Passes received bytes to the request in flight, or starts the next one. */
  #pump(): void {
    this.#pumping = true
    while (this.#pending && this.#phase === "open") {
      const before = this.#pending
      if (this.#exchange) {
        if (!this.#body || !this.#exchange.wantsBody) break
        this.#forwardBody(this.#body, before, this.#exchange)
      } else if (this.socket.writableNeedDrain || !this.#next(before)) break
    }
    this.#pumping = false
    // The next request waits in the kernel's buffer.
    if (this.#pending && this.#exchange) this.socket.pause()
  }

  #forwardBody(body: BodyReader, buffer: Buffer, exchange: Exchange): void {
    this.#pending = undefined
    try {
      const at = body.feed(buffer, 0, (content) => exchange.requestContent(content))
      if (at < buffer.length) this.#pending = buffer.subarray(at)
    } catch (error) {
      if (!(error instanceof BadMessage)) throw error
      exchange.rejectRequest(error.status, error.reason, error.message)
      return
    }
    if (body.done) {
      this.#body = undefined
      exchange.requestEnded(body.trailers)
    }
    exchange.flushRequest()
  }

  /** Starts the next request; false while its head is incomplete, or when it is rejected. */
  #next(buffer: Buffer): boolean {
    if (!this.#headBegan) {
      this.#headBegan = true
      this.#overdue = false
      this.#deadline = this.#context.after(this.#context.limits.head)
    }
    try {
      const read = readRequestHead(buffer, 0, this.#context.limits, this.#head)
      if (!read) {
        if (this.#clientEnded) this.#linger()
        return false
      }
      this.#head = read.head
      this.#pending = read.end < buffer.length ? buffer.subarray(read.end) : undefined
      const { method, minor, framing } = read.head
      const exchange = dispatch(this.#context, this.#entrypoint, this, read.head)
      if (!(exchange instanceof Exchange)) {
        this.#refuse(exchange, method === "HEAD")
        return false
      }
      this.#body = framing.kind === "none" ? undefined : new BodyReader(framing)
      this.#response.minor = minor
      this.#exchange = exchange
      exchange.begin()
      return true
    } catch (error) {
      if (!(error instanceof BadMessage)) throw error
      this.#refuse({ status: error.status, reason: error.reason, message: error.message })
      return false
    }
  }

  #refuse(response: ErrorResponse, isHead = false): void {
    this.#entrypoint.route(undefined)?.counters.routerResponded(response.reason)
    this.#response.send()
    this.socket.write(writeErrorResponse(response, true, isHead))
    this.#linger()
  }

  /**
   * Closes the sending side and discards further input: an immediate close would reset the connection, and
   * the client could lose its unread response.
   */
  #linger(): void {
    if (this.#phase !== "open") return
    this.#phase = "lingering"
    this.#pending = undefined
    const { limits, after } = this.#context
    this.#deadline = after(limits.between)
    this.#response.send()
    this.socket.end(() => {
      this.#deadline = after(limits.linger)
    })
    this.socket.resume()
  }

  #drained(): void {
    if (this.#exchange) this.#exchange.clientDrained()
    else if (this.#pending) this.#pump()
  }

  #ended(): void {
    this.#clientEnded = true
    if (!this.#exchange) this.#linger()
    else if (this.#body) {
      this.#exchange.clientGone()
      this.broken()
    } else this.#probeAt = this.#context.after(silentFor)
  }

  /**
   * Sends a 1xx, which any client accepts (RFC 9110 15.2). Only writing tells a client that has left from one
   * that closed just its sending side, so that no instance works for users who are gone.
   */
  #probeClient(exchange: Exchange): void {
    if (this.#head?.minor !== 1 || !exchange.awaitsResponse) return
    this.#probes += 1
    this.socket.write("HTTP/1.1 100 Continue\r\n\r\n", "latin1")
  }

  #closed(): void {
    this.#phase = "lingering"
    this.#exchange?.clientGone()
    this.#exchange = undefined
    this.#onEnd()
  }
}
