/** Masking values such as `1` or `true` would garble a log and reveal them from the context anyway. */
const trivial = /^(.{0,3}|true|false)$/is

/** Replaces secrets in a byte stream with `***`, wherever the chunk boundaries fall. */
export class SecretMask {
  /** All text in this class is Latin-1, one character per byte, so that other output passes unchanged. */
  readonly #secrets: readonly string[]
  #pending = ""
  /** The number of leading bytes of `#pending` that the last `***` already covers. */
  #covered = 0

  constructor(values: readonly string[]) {
    const lines = values.flatMap((value) => [value, ...value.split(/[\r\n]+/)]).map((line) => line.trim())
    const forms = lines
      .filter((line) => !trivial.test(line))
      .flatMap((line) => [line, JSON.stringify(line).slice(1, -1), encodeURIComponent(line.toWellFormed())])
    this.#secrets = [...new Set(forms)].map((form) => Buffer.from(form).toString("latin1"))
  }

  /** Returns the masked output, except for a tail that may be the start of a secret. */
  push(chunk: Uint8Array): Uint8Array {
    if (this.#secrets.length === 0) return chunk
    this.#pending += Buffer.from(chunk).toString("latin1")
    return this.#release(
      this.#secrets.reduce((end, secret) => Math.min(end, partialMatch(this.#pending, secret)), Infinity),
    )
  }

  flush(): Uint8Array {
    return this.#release(this.#pending.length)
  }

  #release(end: number): Uint8Array {
    const text = this.#pending
    const matches = this.#secrets.flatMap((secret) => rangesOf(text, secret)).sort(([a], [b]) => a - b)
    let output = ""
    let position = this.#covered
    for (const [from, to] of matches) {
      if (from >= end) break
      if (from >= position) output += `${text.slice(position, from)}***`
      position = Math.max(position, to)
    }
    this.#pending = text.slice(end)
    this.#covered = Math.max(0, position - end)
    return Buffer.from(output + text.slice(position, end), "latin1")
  }
}

function rangesOf(text: string, secret: string): readonly (readonly [number, number])[] {
  const ranges: [number, number][] = []
  for (let at = text.indexOf(secret); at >= 0; at = text.indexOf(secret, at + 1))
    ranges.push([at, at + secret.length])
  return ranges
}

/** The index from which the rest of the text is an incomplete secret, or the text's length. */
function partialMatch(text: string, secret: string): number {
  const first = secret.charAt(0)
  for (
    let at = text.indexOf(first, text.length - secret.length + 1);
    at >= 0;
    at = text.indexOf(first, at + 1)
  )
    if (secret.startsWith(text.slice(at))) return at
  return text.length
}
