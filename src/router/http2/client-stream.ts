import type { ServerHttp2Stream } from "node:http2"
import { type ErrorResponse, writeErrorResponse } from "../http/error-response.ts"
import { asHeader, type Header, headerOfLine, readHeaders } from "../http/headers.ts"
import { retained } from "../http/read-buffer.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import { reachesClient, viaHeader } from "../http/write-head.ts"
import type { ClientSide } from "../proxy/client-side.ts"
import type { Exchange } from "../proxy/exchange.ts"
import { isGrpc } from "./grpc.ts"
import { blockOf, headersIn, headersOf, orReset, queueTrailers, responseFieldsOf } from "./messages.ts"

/** Unlike a reset, this status makes gRPC clients reconnect. */
const unavailable = ["grpc-status: 14", "grpc-message: the call was interrupted"].map(headerOfLine)
const ignore = (): void => undefined

/** One request on a client's HTTP/2 connection. */
export class ClientStream implements ClientSide {
  readonly address: string | undefined
  readonly #stream: ServerHttp2Stream
  #onEnd: ((wasReset: boolean) => void) | undefined
  #exchange: Exchange | undefined
  #isGrpc = false
  #hasTrailers = false
  #requestTrailers: readonly Header[] = []
  /** Held until the flush, so that the last piece can end the stream. */
  #unsent: Buffer | undefined

  constructor(stream: ServerHttp2Stream, address: string | undefined, onEnd: (wasReset: boolean) => void) {
    this.address = address
    this.#stream = stream
    this.#onEnd = onEnd
    const gone = (): void => {
      this.#exchange?.clientGone()
      this.#release(true)
    }
    stream.on("error", ignore).on("aborted", gone).on("close", gone)
  }

  begin(exchange: Exchange, head: RequestHead): void {
    const stream = this.#stream
    this.#exchange = exchange
    this.#isGrpc = isGrpc(head.headers)
    if (head.framing.kind !== "none") {
      stream.on("readable", () => this.takeBody()).on("end", () => this.takeBody())
      stream.on("trailers", (_block: unknown, _flags: number, raw: readonly string[] = []) =>
        orReset(stream, () => {
          this.#requestTrailers = headersOf(raw)
        }),
      )
    }
    // Reading the end now spares Node several ticks when the stream closes.
    if (stream.endAfterHeaders && head.framing.kind === "none") stream.read()
    exchange.begin()
  }

  takeBody(): boolean {
    const exchange = this.#exchange
    while (exchange?.wantsBody && !this.#stream.closed) {
      const content: Buffer | null = this.#stream.read()
      if (content) exchange.requestContent(content)
      else if (this.#stream.readableEnded) exchange.requestEnded(this.#requestTrailers)
      else break
      exchange.flushRequest()
    }
    return false
  }

  /** The body is read on demand, so flow control already holds it. */
  holdBody(): void {}

  interim(head: ResponseHead): void {
    orReset(this.#stream, () => this.#stream.additionalHeaders(blockOf(this.#headersOf(head), this.#isGrpc)))
  }

  respond(head: ResponseHead, extra: string): void {
    const { kind } = head.framing
    this.#hasTrailers = kind === "chunked"
    const options = { endStream: kind === "none", waitForTrailers: this.#hasTrailers }
    orReset(this.#stream, () => {
      const headers = this.#headersOf(head)
      headers.push(viaHeader(head))
      if (extra !== "") headers.push(...readHeaders(extra, 0, Number.POSITIVE_INFINITY))
      this.#stream.respond(responseFieldsOf(headers, this.#isGrpc), options)
    })
  }

  #headersOf(head: ResponseHead): Header[] {
    const headers = [asHeader(":status", ":status", String(head.status))]
    for (const header of head.headers) if (reachesClient(header, head)) headers.push(header)
    if (head.length !== undefined && head.status >= 200 && head.status !== 204 && !this.#isGrpc)
      headers.push(asHeader("content-length", "content-length", String(head.length)))
    return headers
  }

  content(content: Buffer): void {
    this.flush()
    this.#unsent = retained(content)
  }

  flush(): boolean {
    if (this.#unsent && this.#stream.writable) this.#stream.write(this.#unsent)
    this.#unsent = undefined
    if (!this.#stream.writableNeedDrain) return true
    // Node keeps closed streams until a full collection, so no listener may refer to the exchange directly.
    if (this.#stream.listenerCount("drain") === 0)
      this.#stream.on("drain", () => this.#exchange?.clientDrained())
    return false
  }

  finish(trailers: readonly Header[]): void {
    this.#release(false)
    if (this.#hasTrailers) queueTrailers(this.#stream, trailers)
    if (this.#stream.writable) this.#stream.end(this.#unsent)
    this.#unsent = undefined
  }

  respondWithError(response: ErrorResponse): void {
    const block = blockOf(headersIn(writeErrorResponse(response, false, true)), false)
    orReset(this.#stream, () => this.#stream.respond({ ...block, ":status": response.status }))
    this.content(Buffer.from(`${response.message}\n`))
    this.finish([])
  }

  broken(): void {
    if (this.#isGrpc && this.#hasTrailers && !this.#stream.writableNeedDrain) this.finish(unavailable)
    else {
      this.#release(false)
      this.#stream.destroy(new Error("the response is incomplete"))
    }
  }

  #release(wasReset: boolean): void {
    const onEnd = this.#onEnd
    if (!onEnd) return
    this.#onEnd = undefined
    this.#exchange = undefined
    // A stream closes only after the rest of its request was read.
    if (!this.#stream.endAfterHeaders) this.#stream.removeAllListeners("readable").on("data", ignore)
    onEnd(wasReset)
  }
}
