type Chunk = { readonly text: string; readonly next: number }

/** Reads a log from a byte on; undefined if the log does not exist. */
export type ReadLog<C extends Chunk> = (from: number) => Promise<C | undefined>

/** The size of a log in bytes. Beyond its end, a log returns no text and reports where that end is. */
export const logSize = async (read: ReadLog<Chunk>): Promise<number | undefined> =>
  (await read(Number.MAX_SAFE_INTEGER))?.next

/** A position in a log that is read in chunks. */
export class LogCursor {
  #position: number
  #partialLine = ""

  constructor(position = 0) {
    this.#position = position
  }

  get position(): number {
    return this.#position
  }

  /** The text after the last line break that `linesOf` has seen. */
  get partialLine(): string {
    return this.#partialLine
  }

  /** The next chunk, and the number of bytes that the cursor advanced: 0 at the end of the log. */
  async next<C extends Chunk>(read: ReadLog<C>): Promise<(C & { readonly bytes: number }) | undefined> {
    const chunk = await read(this.#position)
    if (!chunk) return undefined
    const bytes = Math.max(0, chunk.next - this.#position)
    this.#position = chunk.next
    return { ...chunk, bytes }
  }

  /** The lines that the text of a chunk completes. Of an unfinished line, `maxLength` characters are kept. */
  linesOf(text: string, maxLength = Number.POSITIVE_INFINITY): readonly string[] {
    const lines = (this.#partialLine + text).split("\n")
    this.#partialLine = (lines.pop() ?? "").slice(0, maxLength)
    return lines
  }
}
