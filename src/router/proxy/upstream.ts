import { connect, type Socket } from "node:net"
import type { Address } from "../../lib/address.ts"
import { BadMessage } from "../http/bad-message.ts"
import { BodyReader } from "../http/body-reader.ts"
import { headerValue } from "../http/headers.ts"
import { readBatch, type SocketEvent, type SocketReader } from "../http/read-batch.ts"
import { readBuffer, retained } from "../http/read-buffer.ts"
import { RequestWriter } from "../http/request-writer.ts"
import { type ResponseHead, readResponseHead } from "../http/response-head.ts"
import {
  failureOfConnecting,
  type InstanceSide,
  type Receiver,
  type UpstreamFailure,
} from "./instance-side.ts"

const maxInterim = 16

/** From this size, forwarding a read at once is cheaper than copying it into the batch. */
const largeRead = 16 * 1024

type Owner = {
  recycle(upstream: Upstream, now: number): void
  /** The instance closed the connection, or it broke. */
  lost(upstream: Upstream): void
}

/** A connection to an instance: one request after the other, with strict reading of responses. */
export class Upstream implements InstanceSide, SocketReader {
  readonly request: RequestWriter
  readonly socket: Socket
  readonly #owner: Owner
  #receiver: Receiver | undefined
  #method = "GET"
  #pending: Buffer | undefined
  #head: ResponseHead | undefined
  #before: ResponseHead | undefined
  #body: BodyReader | undefined
  #interims = 0
  #isConnected = false
  #isClean = false
  #isTaken = false
  /** Events of the socket that wait for the end of the round. */
  #queued = 0
  readonly #emit: (content: Buffer) => void
  /** The connection has already carried a complete request and its response. */
  reused = false
  /** A byte of the current response has arrived. */
  sawBytes = false
  /** The time at which the connection became idle. */
  idleSince = 0
  /** When its last request started. The instance's idle timer cannot have started earlier. */
  usedAt = 0

  constructor(address: Address, owner: Owner) {
    this.#owner = owner
    this.#emit = (content) => this.#receiver?.content(content)
    this.socket = connect({
      host: address.host,
      port: address.port,
      allowHalfOpen: true,
      noDelay: true,
      onread: { buffer: readBuffer, callback: (size) => this.#came(size) },
    })
    this.request = new RequestWriter(this.socket)
    this.socket.on("connect", () => {
      this.#isConnected = true
      this.#receiver?.connected()
    })
    this.socket.on("drain", () => this.#receiver?.drained())
    this.socket.on("end", () => this.#inOrder("end"))
    this.socket.on("error", (error) => this.#inOrder(error))
    this.socket.on("close", () => this.#inOrder("close"))
  }

  /** Handles `size` new bytes in the shared buffer. */
  #came(size: number): boolean {
    if (size >= largeRead && this.#queued === 0 && !this.#isTaken) {
      this.#arrived(readBuffer.subarray(0, size))
      return true
    }
    const chunk = Buffer.allocUnsafe(size)
    readBuffer.copy(chunk, 0, 0, size)
    this.brought(chunk)
    return true
  }

  /** Handles a piece from the socket. */
  brought(chunk: Buffer): void {
    if (this.#isTaken) this.socket.emit("data", chunk)
    // Unexpected data closes the connection immediately, before a request could use it.
    else if (this.#receiver && !this.#isClean) this.#queue(chunk)
    else this.#arrived(chunk)
  }

  #queue(what: SocketEvent): void {
    this.#queued += 1
    readBatch.add(this, what)
  }

  /** Handles an event after all earlier ones. */
  #inOrder(what: SocketEvent): void {
    if (this.#queued > 0) this.#queue(what)
    else this.#onEvent(what)
  }

  arrive(what: SocketEvent): void {
    this.#queued -= 1
    if (!this.#isTaken) this.#onEvent(what)
    // The socket has become a tunnel, which must not miss events of the same round.
    else if (Buffer.isBuffer(what)) this.socket.emit("data", what)
    else if (what === "end") this.socket.emit("end")
  }

  #onEvent(what: SocketEvent): void {
    if (Buffer.isBuffer(what)) this.#arrived(what)
    else if (what === "end") this.#finished()
    else if (what === "close")
      this.#fail(this.#isConnected ? "reset" : "connect-broken", "the connection was closed")
    else if (this.#isConnected) this.#fail("reset", what.message)
    else this.#fail(failureOfConnecting(what), what.message)
  }

  /** Uses the connection for one request. `connected` is called immediately if it is open already. */
  use(receiver: Receiver, method: string): void {
    this.#receiver = receiver
    this.#method = method
    this.#head = undefined
    this.#body = undefined
    this.#interims = 0
    this.#isClean = false
    this.sawBytes = false
    if (this.#isConnected) receiver.connected()
  }

  get isFull(): boolean {
    return this.socket.writableNeedDrain
  }

  flush(): void {
    this.request.flush()
  }

  pause(): void {
    this.socket.pause()
  }

  resume(): void {
    this.socket.resume()
  }

  recycle(now: number): void {
    // After an early response, the end of the request may still wait for the end of the batch.
    this.request.send()
    this.#owner.recycle(this, now)
  }

  /** The idle timeout in the last response's Keep-Alive header, in milliseconds. */
  get announcedTimeout(): number {
    const seconds = /timeout=(\d+)/i.exec(headerValue(this.#head?.headers ?? [], "keep-alive") ?? "")?.[1]
    return seconds === undefined ? Number.POSITIVE_INFINITY : Number(seconds) * 1_000
  }

  /** After `ended`: whether another request may follow. */
  get isReusable(): boolean {
    return (
      this.#isClean &&
      // Data after the end of the response makes the connection unusable.
      this.#queued === 0 &&
      (this.#head?.keepAlive ?? false) &&
      this.socket.writableLength === 0 &&
      !this.socket.destroyed &&
      !this.socket.readableEnded
    )
  }

  /** Marks the connection as idle. */
  rest(now: number): void {
    this.#receiver = undefined
    this.reused = true
    this.idleSince = now
    if (this.socket.isPaused()) this.socket.resume()
  }

  /** Closes the connection without telling the receiver. */
  destroy(): void {
    this.#receiver = undefined
    this.socket.destroy()
  }

  #arrived(chunk: Buffer): void {
    const receiver = this.#receiver
    if (!receiver || this.#isClean) {
      // Bytes after the end of a response must never reach the next client.
      this.#isClean = false
      if (!receiver) this.#drop()
      return
    }
    this.sawBytes = true
    try {
      this.#read(this.#pending ? Buffer.concat([this.#pending, chunk]) : chunk)
    } catch (error) {
      if (!(error instanceof BadMessage)) throw error
      receiver.flush()
      this.#fail("bad-response", error.message)
      return
    }
    receiver.flush()
  }

  #read(buffer: Buffer): void {
    this.#pending = undefined
    let at = 0
    while (at < buffer.length && this.#receiver) {
      if (this.#body) {
        at = this.#body.feed(buffer, at, this.#emit)
      } else {
        const read = readResponseHead(buffer, at, this.#method, this.#before)
        if (!read) {
          this.#pending = retained(buffer.subarray(at))
          return
        }
        at = read.end
        this.#before = read.head
        if (!this.#take(read.head, buffer, at)) return
        if (!this.#body) continue
      }
      if (this.#body.done) {
        this.#isClean = at === buffer.length
        const { trailers } = this.#body
        this.#receiver?.ended(trailers)
        return
      }
    }
  }

  /** Returns false when the rest of the stream belongs to the receiver. */
  #take(head: ResponseHead, buffer: Buffer, at: number): boolean {
    const receiver = this.#receiver
    if (!receiver) return false
    if (head.status === 101) {
      const { socket } = this
      this.#receiver = undefined
      this.#isTaken = true
      for (const event of ["connect", "drain", "end", "error", "close"]) socket.removeAllListeners(event)
      receiver.upgraded(head, socket, retained(buffer.subarray(at)))
      return false
    }
    if (head.status < 200) {
      this.#interims += 1
      if (this.#interims > maxInterim) throw new BadMessage(502, "bad-response", "too many 1xx responses")
      receiver.interim(head)
      return true
    }
    this.#head = head
    this.#body = new BodyReader(head.framing)
    receiver.head(head)
    return true
  }

  /** The instance has closed its sending side. */
  #finished(): void {
    const receiver = this.#receiver
    if (receiver && this.#head?.framing.kind === "close" && !this.#isClean) {
      receiver.ended([])
      receiver.flush()
      return
    }
    if (receiver && this.#body?.done) return
    this.#fail("reset", "the connection closed before the response was complete")
  }

  #fail(failure: UpstreamFailure, because: string): void {
    const receiver = this.#receiver
    this.#drop()
    receiver?.failed(failure, because)
  }

  #drop(): void {
    this.#receiver = undefined
    this.socket.destroy()
    this.#owner.lost(this)
  }
}
