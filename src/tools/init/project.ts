import { execFileSync } from "node:child_process"
import { readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { decodeText } from "../../core/model/decode-text.ts"

/** The files of a project for detection; paths are relative to its folder. */
export type Project = {
  /** Files that belong to the repository, without installed packages and build results. */
  readonly files: readonly string[]
  /** Files below a folder outside the repository, such as an installed package. */
  readonly installed: (folder: string) => readonly string[]
  /** The text of a file; undefined where it is missing or too large for source code. */
  readonly read: (path: string) => string | undefined
}

const maxFiles = 2_000
const maxBytes = 1024 ** 2

export function projectIn(folder: string): Project {
  const installed = (below: string): readonly string[] => filesBelow(folder, below)
  return {
    files: keptByGit(folder) ?? installed(""),
    installed,
    read(path) {
      try {
        const file = join(folder, path)
        return statSync(file).size > maxBytes ? undefined : decodeText(readFileSync(file))
      } catch {
        return undefined
      }
    },
  }
}

/** Files that git would commit; undefined outside a repository. */
function keptByGit(folder: string): readonly string[] | undefined {
  try {
    const args = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    const output = execFileSync("git", args, {
      cwd: folder,
      encoding: "utf8",
      maxBuffer: 64 * maxBytes,
      stdio: ["ignore", "pipe", "ignore"],
    })
    return output.split("\0").filter((path) => path !== "" && !isInstalled(path))
  } catch {
    return undefined
  }
}

const isInstalled = (path: string): boolean => /(^|\/)(node_modules|\.git|\.venv|venv|vendor)\//.test(path)

function filesBelow(root: string, below: string): readonly string[] {
  const found: string[] = []
  const folders = [below]
  for (let folder = folders.shift(); folder !== undefined; folder = folders.shift()) {
    for (const entry of entriesOf(join(root, folder))) {
      const path = folder === "" ? entry.name : `${folder}/${entry.name}`
      if (entry.isDirectory()) {
        if (!isInstalled(`${entry.name}/`)) folders.push(path)
      } else found.push(path)
      if (found.length >= maxFiles) return found
    }
  }
  return found
}

const entriesOf = (folder: string) => {
  try {
    return readdirSync(folder, { withFileTypes: true })
  } catch {
    return []
  }
}
