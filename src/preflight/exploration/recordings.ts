import { createHash } from "node:crypto"
import { mkdir, readFile } from "node:fs/promises"
import { join } from "node:path"
import type { Recording } from "../../core/exploration/run.ts"
import { canonicalJson } from "../../core/model/canonical-json.ts"
import type { ExplorationSpec, ExploredRelease } from "../../core/model/exploration.ts"
import { writeAtomically } from "../../lib/atomic-file.ts"
import { discardOldest } from "../../lib/discard-oldest.ts"
import { program } from "../../lib/version.ts"

const maxRecordings = 4

/** The latest recordings of one application, so that a release is explored once, and only replayed afterwards. */
export class Recordings {
  readonly #dir: string
  readonly #settings: ExplorationSpec["settings"]

  constructor(dir: string, settings: ExplorationSpec["settings"]) {
    this.#dir = dir
    this.#settings = settings
  }

  async of(release: ExploredRelease): Promise<Recording | undefined> {
    try {
      return JSON.parse(await readFile(this.#fileOf(release), "utf8"))
    } catch {
      return undefined
    }
  }

  /** Removes the oldest others, but never that of `inUse`. */
  async save(release: ExploredRelease, recording: Recording, inUse: ExploredRelease): Promise<void> {
    await mkdir(this.#dir, { recursive: true, mode: 0o700 })
    await writeAtomically(this.#fileOf(release), JSON.stringify(recording))
    await discardOldest(this.#dir, maxRecordings, this.#fileOf(inUse))
  }

  #fileOf({ digest, run, prepare }: ExploredRelease): string {
    const key = canonicalJson({ digest, run, prepare, settings: this.#settings, program })
    return join(this.#dir, `${createHash("sha256").update(key).digest("hex")}.json`)
  }
}
