import { type ClientHttp2Stream, constants, type IncomingHttpStatusHeader } from "node:http2"
import { errorText } from "../../lib/error-text.ts"
import { BadMessage } from "../http/bad-message.ts"
import type { Header } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import { type Origin, writeRequestHead } from "../http/write-head.ts"
import type { InstanceSide, Receiver, RequestSink, UpstreamFailure } from "../proxy/instance-side.ts"
import { isGrpc } from "./grpc.ts"
import type { InstanceSession } from "./instance-session.ts"
import { blockOf, headersIn, headersOf, queueTrailers, responseOf } from "./messages.ts"

/** One request to an instance over HTTP/2. */
export class InstanceStream implements InstanceSide, RequestSink {
  readonly request: RequestSink = this
  readonly reused: boolean
  sawBytes = false
  readonly #session: InstanceSession
  /** Unlike `close`, an abort does not end the request first, which would make a partial body look complete. */
  readonly #cancel = new AbortController()
  #stream: ClientHttp2Stream | undefined
  #receiver: Receiver | undefined
  #hasResponse = false
  /** Node closes such a stream. A reset of one that the instance has never seen would break the whole connection. */
  #isUnsent = false
  /** Declared bytes of the body that have not arrived. */
  #missing = 0
  #trailers: readonly Header[] | undefined

  constructor(session: InstanceSession) {
    this.#session = session
    this.reused = session.isReady
  }

  use(receiver: Receiver): void {
    this.#receiver = receiver
    this.#session.enter(this)
  }

  connected(): void {
    this.#receiver?.connected()
  }

  begin(head: RequestHead, origin: Origin): void {
    const { method, target, host = origin.listener, framing } = head
    const isCall = isGrpc(head.headers)
    try {
      const block = blockOf(headersIn(writeRequestHead(head, origin)), isCall)
      this.#stream = this.#session.http2.request(
        { ...block, ":method": method, ":path": target, ":authority": host, te: "trailers" },
        {
          endStream: framing.kind === "none",
          waitForTrailers: framing.kind === "chunked" && !isCall,
          signal: this.#cancel.signal,
        },
      )
      this.#listen(this.#stream, method)
    } catch (error) {
      queueMicrotask(() => this.fail("unprocessed", errorText(error)))
    }
  }

  #listen(stream: ClientHttp2Stream, method: string): void {
    const onHead = (block: IncomingHttpStatusHeader, flags: number, raw: readonly string[] = []): void =>
      this.#deliver((receiver) => {
        const head = responseOf(
          block[":status"] ?? 0,
          raw,
          method,
          (flags & constants.NGHTTP2_FLAG_END_STREAM) !== 0,
        )
        this.sawBytes = true
        this.#hasResponse = head.status >= 200
        if (!this.#hasResponse) return receiver.interim(head)
        if (head.framing.kind === "length") this.#missing = head.framing.bytes
        receiver.head(head)
        if (head.framing.kind === "none") this.#receiver?.ended([])
      })
    const onClose = (error?: Error): void => {
      const isRefused = stream.rstCode === constants.NGHTTP2_REFUSED_STREAM && !this.sawBytes
      this.fail(
        isRefused ? "unprocessed" : "reset",
        error?.message ?? "the stream closed before the response was complete",
      )
    }
    stream.on("headers", onHead).on("response", onHead).on("error", onClose).on("close", onClose)
    stream.on("frameError", (type) => {
      if (type !== headersFrame || stream.sentTrailers) return
      this.#isUnsent = true
      this.fail("unprocessed", "the request could not be sent")
    })
    stream.on("drain", () => this.#receiver?.drained())
    stream.on("data", (content: Buffer) => {
      this.#missing -= content.length
      this.#deliver((receiver) => receiver.content(content))
    })
    stream.on("trailers", (_block: unknown, _flags: number, raw: readonly string[] = []) =>
      this.#deliver(() => {
        this.#trailers = headersOf(raw)
      }),
    )
    // Node also emits this event for a stream that was reset or lost its connection.
    stream.on("end", () => {
      if (this.#hasResponse && this.#missing <= 0 && (this.#trailers || !stream.rstCode))
        this.#receiver?.ended(this.#trailers ?? [])
      else onClose()
    })
  }

  #deliver(act: (receiver: Receiver) => void): void {
    try {
      if (this.#receiver) act(this.#receiver)
      this.#receiver?.flush()
    } catch (error) {
      if (!(error instanceof BadMessage)) throw error
      this.fail("bad-response", error.message)
    }
  }

  content(content: Buffer): void {
    if (this.#stream?.writable) this.#stream.write(content)
  }

  end(trailers: readonly Header[]): void {
    if (this.#stream?.writable) queueTrailers(this.#stream.end(), trailers)
  }

  get isFull(): boolean {
    return this.#stream?.writableNeedDrain ?? true
  }

  /** Node batches the writes of a session. */
  flush(): void {}

  pause(): void {
    this.#stream?.pause()
  }

  resume(): void {
    this.#stream?.resume()
  }

  recycle(): void {
    if (this.#stream?.writableLength) this.destroy()
    else this.#leave()
  }

  destroy(): void {
    this.#leave()
    if (!this.#isUnsent) this.#cancel.abort()
  }

  fail(failure: UpstreamFailure, because: string): void {
    const receiver = this.#receiver
    if (!receiver) return
    this.destroy()
    receiver.failed(failure, because)
  }

  #leave(): void {
    if (this.#receiver) this.#session.leave(this)
    this.#receiver = undefined
  }
}

const headersFrame = 1
