import type { RequestSink } from "./instance-side.ts"

/** The part of a request body that has been forwarded so far, up to a limit in bytes. */
export class RecordedBody {
  readonly #limit: number
  #bytes: string | undefined = ""

  constructor(limit: number) {
    this.#limit = limit
  }

  get isReplayable(): boolean {
    return this.#bytes !== undefined
  }

  /** In Latin-1; undefined beyond the limit. */
  get text(): string | undefined {
    return this.#bytes
  }

  record(content: Buffer): void {
    if (this.#bytes === undefined) return
    const fits = this.#bytes.length + content.length <= this.#limit
    this.#bytes = fits ? this.#bytes + content.toString("latin1") : undefined
  }

  replay(request: RequestSink): void {
    if (this.#bytes) request.content(Buffer.from(this.#bytes, "latin1"))
  }
}
