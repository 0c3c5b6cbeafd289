import { posix } from "node:path"
import type { CommitFiles } from "../../ports/source.ts"
import type { Sources } from "./env-files.ts"
import { foldersAbove, leavesProject, maxPathLength } from "./paths.ts"

/** `path` has no symbolic link in it. The content of a `submodule` is not known before the build. */
export type Found = {
  readonly kind: "file" | "folder" | "submodule" | "absent" | "outside"
  readonly path: string
}

/** The part of a commit below the build's root, which is "." here. */
export type Commit = Sources & {
  readonly find: (path: string) => Found
  /** Whether a folder has more than the files that only make git keep it. */
  readonly hasContent: (folder: string) => boolean
}

const maxLinks = 20
const placeholder = /(^|\/)(\.(git)?(keep|ignore)|\.?(empty|placeholder)|\.keepme)$/i

/** `root` is "" for the whole repository. */
export function commitBelow(root: string, { entries: all, read }: CommitFiles): Commit {
  const prefix = root && `${root}/`
  const entries = new Map(
    [...all].flatMap(([path, kind]) =>
      path.startsWith(prefix) ? [[path.slice(prefix.length), kind] as const] : [],
    ),
  )
  const [folders, filled] = [new Set(["."]), new Set(["."])]
  for (const path of entries.keys())
    for (const set of placeholder.test(path) ? [folders] : [folders, filled])
      for (let folder = posix.dirname(path); !set.has(folder); folder = posix.dirname(folder)) set.add(folder)

  function find(written: string, links = 0): Found {
    const path = posix.normalize(written).replace(/(?<=.)\/$/, "")
    if (leavesProject(path) || links > maxLinks || path.length > maxPathLength)
      return { kind: "outside", path }
    const first = [...foldersAbove(path), path].find((one) => entries.has(one))
    if (first === undefined) return { kind: folders.has(path) ? "folder" : "absent", path }
    const kind = entries.get(first)
    if (kind !== "link")
      return { kind: kind === "submodule" ? kind : first === path ? "file" : "absent", path }
    const target = read(prefix + first)
    if (!target || target.startsWith("/")) return { kind: "outside", path }
    return find(posix.join(posix.dirname(first), target, path.slice(first.length)), links + 1)
  }

  return {
    files: [...entries.keys()],
    find: (path) => find(path),
    hasContent: (folder) => filled.has(folder),
    read(path) {
      const found = find(path)
      return found.kind === "file" ? read(prefix + found.path) : undefined
    },
  }
}
