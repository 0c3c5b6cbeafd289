import { createHash } from "node:crypto"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { writeAtomically } from "./atomic-file.ts"
import { errorText } from "./error-text.ts"

export type FileFormat<T> = {
  /** The files are `NAME.json` and `NAME.prev.json`. */
  readonly name: string
  /** Whether the line with the SHA-256 comes before or after the line with the JSON. */
  readonly checksum: "first" | "last"
  /** Throws for content that this version cannot use. */
  readonly read: (json: unknown) => T
}

/** `value`: the newest intact version, if there is one. `problem`: why it may not be the last one saved. */
export type Recovered<T> = { readonly value: T | undefined; readonly problem: string | undefined }

type Content<T> = { readonly value: T } | { readonly problem: string; readonly isMissing?: true }

/** A JSON file and its previous version, so that a torn write or a flipped bit loses at most one change. */
export class ChecksummedFile<T> {
  readonly #dir: string
  readonly #format: FileFormat<T>
  readonly #current: string
  readonly #previous: string
  /** Unknown until the file has been read or written. */
  #isCurrentIntact: boolean | undefined

  constructor(dir: string, format: FileFormat<T>) {
    this.#dir = dir
    this.#format = format
    this.#current = `${format.name}.json`
    this.#previous = `${format.name}.prev.json`
  }

  load(): Recovered<T> {
    const current = this.#read(this.#current)
    this.#isCurrentIntact = "value" in current
    if ("value" in current) return { value: current.value, problem: undefined }
    const previous = this.#read(this.#previous)
    if ("value" in previous)
      return { value: previous.value, problem: `${current.problem}; serving from ${this.#previous}` }
    if (current.isMissing && previous.isMissing) {
      this.#isCurrentIntact = true
      return { value: undefined, problem: undefined }
    }
    return { value: undefined, problem: `${current.problem} and ${previous.problem}; serving nothing` }
  }

  /** Resolves once the content would survive a power failure. Calls must not overlap. */
  async save(content: object): Promise<void> {
    if (this.#isCurrentIntact === undefined) this.load()
    const json = JSON.stringify(content)
    const text = this.#format.checksum === "first" ? `${sha256(json)}\n${json}` : `${json}\n${sha256(json)}\n`
    // A damaged current file must not replace the intact previous one.
    const backup = this.#isCurrentIntact ? join(this.#dir, this.#previous) : undefined
    await writeAtomically(join(this.#dir, this.#current), text, { backup })
    this.#isCurrentIntact = true
  }

  #read(name: string): Content<T> {
    try {
      const [first = "", second = "", ...rest] = readFileSync(join(this.#dir, name), "utf8").split("\n")
      const [checksum, json] = this.#format.checksum === "first" ? [first, second] : [second, first]
      if (rest.join("") !== "" || sha256(json) !== checksum)
        return { problem: `${name} is damaged (checksum mismatch)` }
      return { value: this.#format.read(JSON.parse(json)) }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOENT")
        return { problem: `${name} is missing`, isMissing: true }
      return { problem: `${name} cannot be read (${errorText(error)})` }
    }
  }
}

const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex")
