import { chmodSync, type Dirent, lstatSync, readdirSync } from "node:fs"
import { rm } from "node:fs/promises"
import { join } from "node:path"
import { setImmediate } from "node:timers/promises"
import { nameOf, onDisk } from "./file-names.ts"

const longestBlockMs = 5

/** Await the result between synchronous file calls, which cost a fraction of those through the thread pool. */
export function yielder(): () => Promise<void> {
  let since = performance.now()
  return async () => {
    if (performance.now() - since < longestBlockMs) return
    await setImmediate()
    since = performance.now()
  }
}

/** Visits everything below a folder without following links; a folder comes before its content. */
export async function visitTree(
  folder: string,
  visit: (path: string, entry: Dirent<Buffer>) => unknown,
  pause: () => Promise<void> = yielder(),
): Promise<void> {
  for (const entry of readdirSync(onDisk(folder), { withFileTypes: true, encoding: "buffer" })) {
    const path = join(folder, nameOf(entry.name))
    await visit(path, entry)
    await (entry.isDirectory() ? visitTree(path, visit, pause) : pause())
  }
}

/** Removes a tree whose folders are read-only. */
export async function discard(folder: string): Promise<void> {
  try {
    if (lstatSync(folder).isDirectory()) {
      chmodSync(folder, 0o700)
      await visitTree(folder, (path, entry) => entry.isDirectory() && chmodSync(onDisk(path), 0o700))
    }
  } catch {
    // The removal reports any problem that matters.
  }
  await rm(folder, { recursive: true, force: true })
}

/** Whether a relative path is one of the folders or lies below one. */
export const isWithin = (path: string, folders: readonly string[]): boolean =>
  folders.some((folder) => path === folder || path.startsWith(`${folder}/`))

/** The folders above an absolute path, the outermost first and without `/`. */
export const ancestors = (path: string): readonly string[] =>
  path
    .split("/")
    .slice(1, -1)
    .map((_, i, parts) => `/${parts.slice(0, i + 1).join("/")}`)
