import { existsSync, globSync, readFileSync, statfsSync } from "node:fs"
import { mkdir, readdir } from "node:fs/promises"
import { join, resolve } from "node:path"
import { dataFolderName } from "../../../core/model/data-folder.ts"
import type { UnkeptFiles } from "../../../core/model/unkept-files.ts"
import { writeAtomically } from "../../../lib/atomic-file.ts"
import { errorText } from "../../../lib/error-text.ts"
import { discard } from "../../../lib/file-trees.ts"
import type { ContainerFiles, ContainerSpec } from "../../../ports/containers.ts"
import { journalSuffixes } from "./layer-contents.ts"

const maxBytes = 1024 ** 3
const maxCopiesPerRegion = 20
/** No data folder has `+` in its name. */
const noteFile = "+about.json"

/**
 * The files that were copied from the private layers of removed instances, in `rescued/APP/REGION/INSTANCE`. Each path
 * is laid out like the data folder that it would have. Only an operator deletes a copy.
 */
export class RescuedFiles {
  readonly #root: string

  constructor(dir: string) {
    this.#root = resolve(dir, "rescued")
  }

  list(): readonly UnkeptFiles[] {
    if (!existsSync(this.#root)) return []
    return globSync(`*/*/*/${noteFile}`, { cwd: this.#root })
      .sort()
      .flatMap((note) => {
        try {
          return JSON.parse(readFileSync(join(this.#root, note), "utf8")) as UnkeptFiles
        } catch {
          // An operator is deleting it.
          return []
        }
      })
  }

  async save(
    { app, region, instance, service }: ContainerSpec["about"] & Pick<UnkeptFiles, "service">,
    paths: UnkeptFiles["paths"],
    files: Pick<ContainerFiles, "copy">,
  ): Promise<void> {
    const home = join(this.#root, app, region)
    await mkdir(home, { recursive: true, mode: 0o700 })
    const own = service === undefined ? instance : `${instance}.${service}`
    const isFull = (await readdir(home)).filter((name) => name !== own).length >= maxCopiesPerRegion
    const folder = join(home, isFull ? "not-copied" : own)
    await discard(folder)
    await mkdir(folder)
    const problem = isFull
      ? `${home} already holds ${maxCopiesPerRegion} copies`
      : await copyAll(paths, files, folder)
    const note: UnkeptFiles = { app, instance, service, paths, copy: { folder, problem } }
    await writeAtomically(join(folder, noteFile), JSON.stringify(note))
  }
}

/** Stops at the first problem, and resolves with it. */
async function copyAll(
  paths: UnkeptFiles["paths"],
  { copy }: Pick<ContainerFiles, "copy">,
  folder: string,
): Promise<string | undefined> {
  const { bavail, bsize } = statfsSync(folder)
  let left = Math.min(maxBytes, (bavail * bsize) / 2)
  const names = new Set<string>()
  for (const { path, isFile } of paths) {
    // A copy may contain links, so no second one is unpacked into the same folder.
    const usual = dataFolderName(path).slice(-200)
    const name = names.has(usual) ? `${usual}+${names.size}` : usual
    names.add(name)
    try {
      for (const suffix of isFile ? ["", ...journalSuffixes] : [""])
        left -= await copy(path + suffix, join(folder, name), left)
    } catch (error) {
      return errorText(error)
    }
  }
  return undefined
}
