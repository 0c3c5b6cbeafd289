import { existsSync } from "node:fs"
import { dirname, join, relative } from "node:path"

/** The repository that contains an absolute path, and the folder's path in it, which is "" at its top. */
export function repositoryAt(path: string): { readonly url: string; readonly folder: string } | undefined {
  const isRoot = (dir: string) => existsSync(join(dir, ".git")) || existsSync(join(dir, "HEAD"))
  for (let dir = path; dirname(dir) !== dir; dir = dirname(dir))
    if (isRoot(dir)) return { url: dir, folder: relative(dir, path) }
  return undefined
}
