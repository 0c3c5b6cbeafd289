import { execFileSync } from "node:child_process"
import {
  closeSync,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  realpathSync,
  statSync,
} from "node:fs"
import { join, relative } from "node:path"
import { decodeText } from "../../core/model/decode-text.ts"

/** The files of a project for detection; paths are relative to its folder. */
export type Project = {
  /** Files that belong to the repository, without installed packages and build results. */
  readonly files: readonly string[]
  readonly isExecutable: (path: string) => boolean
  /** The text of a file; undefined where it is missing or too large for source code. */
  readonly read: (path: string) => string | undefined
}

const maxFiles = 2_000
const maxBytes = 1024 ** 2

export function projectIn(folder: string): Project {
  const files = keptByGit(folder)?.filter((path) => !isInstalled(path)) ?? filesBelow(folder)
  return {
    files,
    isExecutable: (path) =>
      ((statSync(join(folder, path), { throwIfNoEntry: false })?.mode ?? 0) & 0o111) !== 0,
    read(path) {
      try {
        const file = join(folder, path)
        // A committed link may lead to a developer's own secrets.
        if (
          lstatSync(file).isSymbolicLink() &&
          !files.includes(relative(realpathSync(folder), realpathSync(file)))
        )
          return undefined
        return statSync(file).size > maxBytes ? undefined : decodeText(readFileSync(file))
      } catch {
        return undefined
      }
    },
  }
}

/** The part of a project in one of its folders. */
export const below = (project: Project, folder: string): Project =>
  folder === "."
    ? project
    : {
        files: project.files.flatMap((file) =>
          file.startsWith(`${folder}/`) ? file.slice(folder.length + 1) : [],
        ),
        isExecutable: (path) => project.isExecutable(`${folder}/${path}`),
        read: (path) => project.read(`${folder}/${path}`),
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

function filesBelow(root: string): readonly string[] {
  const found: string[] = []
  const folders = [""]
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

/** The output of git in the working folder; undefined if it fails. */
export function git(...args: readonly string[]): string | undefined {
  try {
    return execFileSync("git", args, { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] }).trim()
  } catch {
    return undefined
  }
}
