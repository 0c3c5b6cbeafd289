import { createHash } from "node:crypto"
import { mkdir, readdir, readFile, rm, stat } from "node:fs/promises"
import { join } from "node:path"
import type { Recording } from "../../core/exploration/run.ts"
import { canonicalJson } from "../../core/model/canonical-json.ts"
import type { ExplorationSpec, ExploredRelease } from "../../core/model/exploration.ts"
import { writeAtomically } from "../../lib/atomic-file.ts"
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
    const paths = (await readdir(this.#dir)).map((name) => join(this.#dir, name))
    const files = await Promise.all(paths.map(async (path) => ({ path, at: (await stat(path)).mtimeMs })))
    for (const { path } of files.sort((a, b) => b.at - a.at).slice(maxRecordings))
      if (path !== this.#fileOf(inUse)) await rm(path, { force: true })
  }

  #fileOf({ digest, run, prepare }: ExploredRelease): string {
    const key = canonicalJson({ digest, run, prepare, settings: this.#settings, program })
    return join(this.#dir, `${createHash("sha256").update(key).digest("hex")}.json`)
  }
}
