import type { Socket } from "node:net"
import { bodyToClose, chunkedBody, type Framing, noBody } from "./framing.ts"
import type { Header } from "./headers.ts"
import type { ResponseHead } from "./response-head.ts"
import { WriteBuffer } from "./write-buffer.ts"
import { writeResponseHead, writeTrailers } from "./write-head.ts"

/** Writes responses to one client, framed for the client's version of HTTP. */
export class ResponseWriter {
  /** The version of the current request. */
  minor: 0 | 1 = 1
  readonly #out: WriteBuffer
  #framing: Framing = noBody
  /** Whether another request may follow on the connection. */
  keep = false

  constructor(client: Socket) {
    this.#out = new WriteBuffer(client)
  }

  /** Sends a 1xx response, which HTTP/1.0 clients do not know. */
  interim(head: ResponseHead): void {
    if (this.minor === 0) return
    this.#out.push(writeResponseHead(head, { framing: noBody, close: false, keepAlive: false, extra: "" }))
  }

  /** `extra`: complete header lines of the router. */
  begin(head: ResponseHead, mayKeep: boolean, extra: string): void {
    this.#framing = this.#framingFor(head.framing)
    this.keep = mayKeep && this.#framing.kind !== "close"
    const keepAlive = this.keep && this.minor === 0
    this.#out.push(writeResponseHead(head, { framing: this.#framing, close: !this.keep, keepAlive, extra }))
  }

  content(content: Buffer): void {
    if (this.#framing.kind === "chunked") this.#out.pushChunk(content)
    else this.#out.push(content)
  }

  end(trailers: readonly Header[]): void {
    if (this.#framing.kind === "chunked") this.#out.push(writeTrailers(trailers))
  }

  /** Sends the gathered bytes; false when the client's socket is full. */
  flush(): boolean {
    return this.#out.flush()
  }

  /** Sends them without waiting for the end of the batch, before the socket is used in another way. */
  send(): void {
    this.#out.send()
  }

  #framingFor(framing: Framing): Framing {
    if (framing.kind === "none" || framing.kind === "length") return framing
    return this.minor === 1 ? chunkedBody : bodyToClose
  }
}
