import { execFileSync } from "node:child_process"
import { closeSync, openSync, readdirSync, readFileSync, readSync, statSync } from "node:fs"
import { join } from "node:path"
import { decodeText } from "../../core/model/decode-text.ts"

/** The files of a project for detection; paths are relative to its folder. */
export type Project = {
  /** Files that belong to the repository, without installed packages and build results. */
  readonly files: readonly string[]
  /** Files below a folder outside the repository, such as an installed package. */
  readonly installed: (folder: string) => readonly string[]
  /** `binary` and `script` are executable. */
  readonly kindOf: (path: string) => "binary" | "script" | "plain"
  /** The text of a file; undefined where it is missing or too large for source code. */
  readonly read: (path: string) => string | undefined
}

const maxFiles = 2_000
const maxBytes = 1024 ** 2

export function projectIn(folder: string): Project {
  const installed = (path: string): readonly string[] => filesBelow(folder, path)
  return {
    files: keptByGit(folder)?.filter((path) => !isInstalled(path)) ?? installed(""),
    kindOf: (path) => kindOf(join(folder, path)),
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

/** The part of a project in one of its folders. */
export const below = (project: Project, folder: string): Project => ({
  files: project.files.flatMap((file) =>
    file.startsWith(`${folder}/`) ? file.slice(folder.length + 1) : [],
  ),
  installed: (path) => project.installed(`${folder}/${path}`).map((file) => file.slice(folder.length + 1)),
  kindOf: (path) => project.kindOf(`${folder}/${path}`),
  read: (path) => project.read(`${folder}/${path}`),
})

function kindOf(file: string): ReturnType<Project["kindOf"]> {
  const found = statSync(file, { throwIfNoEntry: false })
  if (!found?.isFile() || (found.mode & 0o111) === 0) return "plain"
  return headOf(file, 4) === "\x7fELF" ? "binary" : "script"
}

/** The first bytes of a file, as Latin-1; empty if it cannot be read. */
export function headOf(file: string, bytes: number): string {
  try {
    const [descriptor, buffer] = [openSync(file, "r"), Buffer.alloc(bytes)]
    const length = readSync(descriptor, buffer)
    closeSync(descriptor)
    return buffer.toString("latin1", 0, length)
  } catch {
    return ""
  }
}

/** Files that git would commit; undefined outside a repository. */
export function keptByGit(folder: string): readonly string[] | undefined {
  try {
    const args = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    const output = execFileSync("git", args, {
      cwd: folder,
      encoding: "utf8",
      maxBuffer: 64 * maxBytes,
      stdio: ["ignore", "pipe", "ignore"],
    })
    return output.split("\0").filter((path) => path !== "")
  } catch {
    return undefined
  }
}

const isInstalled = (path: string): boolean => /(^|\/)(node_modules|\.git|\.venv|venv|vendor)\//.test(path)

function filesBelow(root: string, start: string): readonly string[] {
  const found: string[] = []
  const folders = [start]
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
