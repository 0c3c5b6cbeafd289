import { formatOf } from "../../core/responses/body-traits.ts"
import { headerValue } from "../http/headers.ts"
import { isHtml } from "../skew/request-kind.ts"
import type { Inspector } from "./inspector.ts"
import { maxBodyBytes, type Sample, type SampleTraits } from "./sample.ts"

/** Copies one response while it passes, and hands it to the inspector once the client has all of it. */
export class BodyCapture {
  /** The body consists of records, so that its start can be examined alone. */
  readonly isStream: boolean
  readonly #inspector: Inspector
  readonly #sample: Omit<Sample, "body">
  readonly #onTraits: (found: SampleTraits) => void
  /** Undefined if the body is not examined. */
  #chunks: Uint8Array[] | undefined
  #bytes = 0

  constructor(inspector: Inspector, sample: Omit<Sample, "body">, onTraits: (found: SampleTraits) => void) {
    this.#inspector = inspector
    this.#sample = sample
    const { request, response } = sample
    const format = formatOf(headerValue(response.headers, "content-type"))
    const isReadable = format !== undefined || isHtml(response) || request.target === "/robots.txt"
    this.isStream = format === "lines" || format === "events"
    this.#chunks = isReadable && response.status < 300 && response.status !== 206 ? [] : undefined
    this.#onTraits = onTraits
  }

  add(content: Buffer): void {
    if (!this.#chunks) return
    const fits = this.#bytes + content.length <= maxBodyBytes && this.#chunks.length < maxChunks
    if (!fits || !this.#inspector.hold(content.length)) return this.discard()
    this.#bytes += content.length
    // A copy, because connections share their read buffer.
    this.#chunks.push(new Uint8Array(content))
  }

  finish(): void {
    setImmediate(async () => {
      const body = this.#chunks && Buffer.concat(this.#chunks)
      const found = await this.#inspector.inspect({ ...this.#sample, body })
      this.discard()
      if (found) this.#onTraits(found)
    })
  }

  discard(): void {
    this.#inspector.free(this.#bytes)
    this.#chunks = undefined
    this.#bytes = 0
  }
}

const maxChunks = 4_096
