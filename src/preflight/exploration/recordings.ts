import { createHash } from "node:crypto"
import { mkdir, readFile, writeFile } from "node:fs/promises"
import { join } from "node:path"
import type { Recording } from "../../core/exploration/run.ts"
import { canonicalJson } from "../../core/model/canonical-json.ts"
import type { ExplorationSpec, ExploredRelease } from "../../core/model/exploration.ts"
import { writeAtomically } from "../../lib/atomic-file.ts"
import { discardOldest } from "../../lib/discard-oldest.ts"
import { program } from "../../lib/version.ts"
import { readPicture } from "./pictures.ts"

const maxRecordings = 4
const maxPicturesBytes = 64 * 1024 ** 2
const recordingFile = "recording.json"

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
      return JSON.parse(await readFile(join(this.folderOf(release), recordingFile), "utf8"))
    } catch {
      return undefined
    }
  }

  /**
   * Removes the oldest others, but never that of `inUse`. One that ran out of time is not kept, because it would cut
   * short every later exploration. A release keeps its first recording, so that its pictures do not pile up.
   */
  async save(
    release: ExploredRelease,
    recording: Recording,
    picturesIn: string,
    inUse: ExploredRelease,
  ): Promise<void> {
    if (recording.run.isOutOfTime || (await this.of(release))) return
    const folder = this.folderOf(release)
    await mkdir(folder, { recursive: true, mode: 0o700 })
    const screens = recording.run.observations.flatMap(({ screens }) => screens)
    let bytes = 0
    for (const name of new Set(screens.flatMap(({ picture }) => picture ?? []))) {
      const file = await readPicture([picturesIn], name)
      bytes += file?.length ?? 0
      if (file && bytes <= maxPicturesBytes) await writeFile(join(folder, name), file)
    }
    await writeAtomically(join(folder, recordingFile), JSON.stringify(recording))
    await discardOldest(this.#dir, maxRecordings, this.folderOf(inUse))
  }

  /** It holds the recording's pictures too. */
  folderOf({ digest, run, prepare }: ExploredRelease): string {
    const key = canonicalJson({ digest, run, prepare, settings: this.#settings, program })
    return join(this.#dir, createHash("sha256").update(key).digest("hex"))
  }
}
