import { lstatSync, opendirSync, readdirSync, readFileSync } from "node:fs"
import { basename, dirname, join } from "node:path"
import { writableRoot } from "../core/model/data-folder.ts"
import type { AgentFolder } from "../ports/agent.ts"

/** A folder with more entries than this counts as having data, so that a survey is always quick. */
const maxEntries = 500
/** A folder with data is not read again for this long. An empty one is read each time. */
const rememberedMs = 10_000

/**
 * Tells which data folders of a server hold data. One that cannot be read counts as holding some. Each report of the
 * agent has a survey, and these small reads cost several times as much in the thread pool, so they are synchronous.
 */
export class FolderSurvey {
  readonly #root: string
  readonly #filledAt = new Map<string, number>()

  constructor(root: string) {
    this.#root = root
  }

  folders(): readonly AgentFolder[] {
    const folders: AgentFolder[] = []
    for (const app of namesIn(this.#root).filter((name) => name !== writableRoot))
      for (const region of namesIn(join(this.#root, app)))
        for (const name of folderNamesIn(join(this.#root, app, region)))
          folders.push({
            app,
            region,
            name,
            hasData: this.#hasData(join(this.#root, app, region, name)),
          })
    return folders
  }

  #hasData(folder: string): boolean {
    const now = performance.now()
    if (now - (this.#filledAt.get(folder) ?? Number.NEGATIVE_INFINITY) < rememberedMs) return true
    const isFilled = hasData(folder)
    if (isFilled) this.#filledAt.set(folder, now)
    else this.#filledAt.delete(folder)
    return isFilled
  }
}

/** Whether any data folder of a region holds data. It throws if they cannot be listed. */
export const holdsData = (home: string): boolean =>
  readdirSync(home).some((name) => isDataFolder(name) && hasData(join(home, name)))

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder).sort()
  } catch {
    return []
  }
}

const isDataFolder = (name: string): boolean => !name.includes("+")

const folderNamesIn = (home: string): readonly string[] => namesIn(home).filter(isDataFolder)

/** The files with which a release has created the folder are no data, until one of them changes. */
function hasData(folder: string): boolean {
  try {
    const seed = seedOf(folder)
    let [entries, files] = [0, 0]
    using listing = opendirSync(folder, { recursive: true })
    for (let entry = listing.readSync(); entry; entry = listing.readSync()) {
      if (++entries > maxEntries) return true
      if (entry.isDirectory() || (entry.isFile() && isPlaceholder(entry.name))) continue
      if (!seed || ++files > seed.files) return true
      if (lstatSync(join(entry.parentPath, entry.name)).mtimeMs > seed.at) return true
    }
    return false
  } catch {
    return true
  }
}

export const isPlaceholder = (name: string): boolean => /^\.(gitkeep|gitignore|keep)$/.test(name)

/** The number of files in a folder's initial content, and when that was recorded; undefined if it had none. */
function seedOf(dataFolder: string): { readonly files: number; readonly at: number } | undefined {
  const file = seedFile(dataFolder)
  const found = lstatSync(file, { throwIfNoEntry: false })
  return found && { files: readFileSync(file, "utf8").split("\n").length, at: found.mtimeMs }
}

/** Lists the files with which a release has created a data folder. No data folder has `+` in its name. */
export const seedFile = (dataFolder: string): string =>
  join(dirname(dataFolder), `.${basename(dataFolder)}+seed`)
