// The files of a commit for commands that run in a working folder.
import { spawnSync } from "node:child_process"
import { existsSync, lstatSync, readdirSync, readFileSync, readlinkSync, type Stats } from "node:fs"
import { dirname, join, posix, resolve } from "node:path"
import { decodeText } from "../core/model/decode-text.ts"
import { type CommitFiles, maxCommitFileBytes } from "../ports/source.ts"
import { repositoryAt } from "./local-repository.ts"

type Kind = "file" | "link" | "submodule"

export const kindOfMode = (mode: string): Kind =>
  mode === "120000" ? "link" : mode === "160000" ? "submodule" : "file"

/** What git would commit in the repository of this immunity.yaml. Outside a repository, all that is in its folder. */
export function workingFiles(file: string): CommitFiles {
  const { url: top, folder } = placeOf(file)
  const listed = git(top, ["ls-files", "-z", "--cached", "--others", "--exclude-standard"])
  const entries = new Map<string, Kind>()
  for (const path of listed?.toString("utf8").split("\0").slice(0, -1) ?? pathsBelow(top)) {
    const stats = statsOf(join(top, path))
    if (stats)
      entries.set(
        path.replace(/\/$/, ""),
        stats.isSymbolicLink() ? "link" : stats.isDirectory() ? "submodule" : "file",
      )
  }
  return {
    folder,
    entries,
    read(path) {
      const [kind, full] = [entries.get(path), join(top, path)]
      if (kind === "link") return readlinkSync(full)
      const stats = kind && statsOf(full)
      return stats?.isFile() && stats.size <= maxCommitFileBytes ? decodeText(readFileSync(full)) : undefined
    },
  }
}

/** A commit of the repository of this immunity.yaml. */
export function filesAt(commit: string, file: string): CommitFiles {
  const { url: top, folder } = placeOf(file)
  const listed = git(top, ["ls-tree", "-r", "-z", commit])?.toString("utf8") ?? ""
  const found = [...listed.matchAll(/(\d+) \w+ (\w+)\t([^\0]+)\0/g)]
  const ids = new Map(found.map(([, , id, path]) => [path, id]))
  return {
    folder,
    entries: new Map(found.map(([, mode = "", , path = ""]) => [path, kindOfMode(mode)])),
    read(path) {
      const id = ids.get(path)
      const blob = id === undefined ? undefined : git(top, ["cat-file", "blob", id], maxCommitFileBytes)
      return blob && decodeText(blob)
    },
  }
}

function placeOf(file: string): { readonly url: string; readonly folder: string } {
  const folder = dirname(resolve(file))
  return repositoryAt(folder) ?? { url: folder, folder: "" }
}

function git(cwd: string, args: readonly string[], maxBuffer = 256 * 1024 ** 2): Buffer | undefined {
  const { status, stdout } = spawnSync("git", args, { cwd, maxBuffer })
  return status === 0 ? stdout : undefined
}

/** The index may list a file that has been deleted, or whose folder has become a file. */
const statsOf = (path: string): Stats | undefined =>
  existsSync(`${dirname(path)}/`) ? lstatSync(path, { throwIfNoEntry: false }) : undefined

const maxPaths = 100_000

function pathsBelow(top: string): readonly string[] {
  const [paths, folders]: [string[], string[]] = [[], [""]]
  for (const folder of folders) {
    if (paths.length + folders.length > maxPaths) break
    for (const entry of readdirSync(join(top, folder), { withFileTypes: true }))
      if (entry.name !== "node_modules")
        (entry.isDirectory() ? folders : paths).push(posix.join(folder, entry.name))
  }
  return paths
}
