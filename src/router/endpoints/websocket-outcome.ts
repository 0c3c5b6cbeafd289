import type { CountedRequest } from "./counted-request.ts"

/** Internal error, overload and bad gateway (IANA), and the internal error of GraphQL over WebSocket. */
const serverErrors: ReadonlySet<number> = new Set([1011, 1013, 1014, 4500])

/** Counts a WebSocket by how it ends, because its handshake succeeds before the application has done anything. */
export class WebSocketOutcome {
  readonly #counted: CountedRequest
  readonly #provenAt: number
  readonly #frames = { client: new CloseFrameReader(), instance: new CloseFrameReader() }
  /** One side has begun to close. The other then only repeats its code. */
  #isClosing = false

  /** `provenAt`: the time from which a connection that is still open counts as a success. */
  constructor(counted: CountedRequest, provenAt: number) {
    this.#counted = counted
    this.#provenAt = provenAt
  }

  data(from: "client" | "instance", chunk: Buffer): void {
    const code = this.#isClosing ? undefined : this.#frames[from].read(chunk)
    if (code === undefined) return
    this.#isClosing = true
    if (from === "instance" && serverErrors.has(code)) this.#counted.closedWithError()
    else this.#counted.succeeded(false)
  }

  /** Without a close frame. An instance may drop a silent client in this way, so that counts only at the start. */
  ended(by: "client" | "instance" | "router"): void {
    if (this.#isClosing) return
    this.#isClosing = true
    if (by === "instance") this.#counted.dropped()
    else this.#counted.succeeded(false)
  }

  tick(now: number): void {
    if (now > this.#provenAt) this.#counted.succeeded(false)
  }
}

const closeOpcode = 8
/** RFC 6455 reserves it for a close frame without a code. */
const noCode = 1005

/** Follows the frames of one direction by their headers. Control frames are never compressed or fragmented. */
class CloseFrameReader {
  /** A header without its mask, or that of a close frame with the code. */
  readonly #header = Buffer.alloc(10)
  #filled = 0
  #toSkip = 0

  /** The code of the first close frame; meaningless for a masked one. */
  read(chunk: Buffer): number | undefined {
    const header = this.#header
    let at = this.#toSkip
    while (at < chunk.length) {
      header[this.#filled++] = chunk[at++] ?? 0
      const [first = 0, second = 0] = [header[0], header[1]]
      const length = second & 0x7f
      if (this.#filled < 2) continue
      if ((first & 0x0f) === closeOpcode) {
        if (length < 2) return noCode
        if (this.#filled === 4) return header.readUInt16BE(2)
      } else if (this.#filled === (length < 126 ? 2 : length === 126 ? 4 : 10)) {
        const payload =
          length < 126 ? length : length === 126 ? header.readUInt16BE(2) : header.readUIntBE(4, 6)
        at += payload + (second & 0x80 ? 4 : 0)
        this.#filled = 0
      }
    }
    this.#toSkip = at - chunk.length
    return undefined
  }
}
