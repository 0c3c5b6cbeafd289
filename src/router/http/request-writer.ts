import type { Socket } from "node:net"
import type { Header } from "./headers.ts"
import type { RequestHead } from "./request-head.ts"
import { WriteBuffer } from "./write-buffer.ts"
import { type Origin, writeRequestHead, writeTrailers } from "./write-head.ts"

/** Serializes requests to an instance in HTTP/1.1. */
export class RequestWriter {
  readonly #out: WriteBuffer
  #isChunked = false

  constructor(instance: Socket) {
    this.#out = new WriteBuffer(instance)
  }

  begin(head: RequestHead, origin: Origin): void {
    this.#isChunked = head.framing.kind === "chunked"
    this.#out.push(writeRequestHead(head, origin))
  }

  content(content: Buffer): void {
    if (this.#isChunked) this.#out.pushChunk(content)
    else this.#out.push(content)
  }

  end(trailers: readonly Header[]): void {
    if (this.#isChunked) this.#out.push(writeTrailers(trailers))
  }

  /** Sends the gathered bytes; false when the instance's socket is full. */
  flush(): boolean {
    return this.#out.flush()
  }

  /** Sends them without waiting for the end of the batch. */
  send(): void {
    this.#out.send()
  }
}
