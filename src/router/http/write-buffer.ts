import { writeSync, writevSync } from "node:fs"
import type { Socket } from "node:net"
import { type PendingWrite, readBatch } from "./read-batch.ts"
import { retained } from "./read-buffer.ts"

/** Maximum bytes that are joined into one piece; above this, separate pieces are cheaper to send. */
const maxCopied = 16 * 1024
const scratch = Buffer.allocUnsafeSlow(maxCopied)

/** Gathers all data for one socket in one turn of the event loop and sends it together. */
export class WriteBuffer implements PendingWrite {
  readonly #socket: Socket
  #parts: (string | Buffer)[] = []
  #size = 0
  #descriptor: number | undefined

  constructor(socket: Socket) {
    this.#socket = socket
  }

  push(part: string | Buffer): void {
    this.#parts.push(part)
    this.#size += part.length
  }

  /** Adds one chunk of a chunked body. */
  pushChunk(content: Buffer): void {
    // An empty chunk would end the body.
    if (content.length === 0) return
    this.push(`${content.length.toString(16)}\r\n`)
    this.push(content)
    this.push("\r\n")
  }

  /** Sends now or at the end of the current batch. Returns false when the socket is full and will emit `drain`. */
  flush(): boolean {
    const waits = this.#size > 0 && this.#size <= maxCopied && readBatch.sendAfterwards(this)
    return waits ? !this.#socket.writableNeedDrain : this.send()
  }

  /** Like `flush`, but never waits. Call it before writing to the socket in any other way, or ending it. */
  send(): boolean {
    const socket = this.#socket
    const parts = this.#parts
    const size = this.#size
    if (size === 0) return !socket.writableNeedDrain
    this.#parts = []
    this.#size = 0
    this.#descriptor ??= descriptorOf(socket)
    // A destroyed socket is not writable, so a descriptor is never used after it was closed.
    const isDirect = this.#descriptor >= 0 && socket.writable && socket.writableLength === 0
    let written = isDirect ? writeDirectly(this.#descriptor, parts, size) : 0
    if (written === size) return true
    if (size <= maxCopied) return socket.write(joined(parts).slice(written), "latin1")
    socket.cork()
    for (const part of parts) {
      if (written < part.length) socket.write(retained(bytesOf(part).subarray(written)))
      written = Math.max(0, written - part.length)
    }
    socket.uncork()
    return !socket.writableNeedDrain
  }
}

type Internals = { readonly encrypted?: boolean; readonly _handle?: { readonly fd?: number } | null }

const descriptorOf = (socket: Socket & Internals): number =>
  socket.encrypted ? -1 : (socket._handle?.fd ?? -1)

/** Returns the bytes that the kernel accepted. Unlike `socket.write`, this keeps no reference to the data. */
function writeDirectly(fd: number, parts: readonly (string | Buffer)[], size: number): number {
  try {
    if (size > maxCopied) return writevSync(fd, parts.map(bytesOf))
    let at = 0
    for (const part of parts) {
      if (typeof part === "string") scratch.write(part, at, "latin1")
      else scratch.set(part, at)
      at += part.length
    }
    return writeSync(fd, scratch, 0, size)
  } catch {
    // The regular write that follows waits for a full socket and reports a broken one.
    return 0
  }
}

const bytesOf = (part: string | Buffer): Buffer =>
  typeof part === "string" ? Buffer.from(part, "latin1") : part

/** Joined as latin1 text, which for small pieces is cheaper than a new buffer. */
function joined(parts: readonly (string | Buffer)[]): string {
  let text = ""
  for (const part of parts) text += typeof part === "string" ? part : part.toString("latin1")
  return text
}
