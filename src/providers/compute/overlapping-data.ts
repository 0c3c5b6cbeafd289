import { readdir, stat } from "node:fs/promises"
import { basename, dirname, join } from "node:path"

const separator = "__"

/**
 * Throws if a data folder is about to be created although files of its path are kept under another entry of
 * `run.data`, as after a change from a file to its folder. Running instances still write there, so the files cannot
 * be moved safely. `names`: each name that its path may have. `listed`: the data folders of the same release.
 */
export async function refuseOverlap(
  kept: string,
  names: readonly string[],
  listed: readonly string[],
): Promise<void> {
  const home = dirname(kept)
  const others = await readdir(home).catch((): string[] => [])
  if (others.includes(basename(kept))) return
  for (const other of others.filter((name) => !/\+|\.new$/.test(name)))
    for (const name of names) {
      const isInside = other.startsWith(name + separator) && !listed.includes(join(home, other))
      const isAround = name.startsWith(other + separator)
      if (!isInside && !isAround) continue
      const holder = join(home, other, ...(isAround ? name.slice(other.length).split(separator) : []))
      if (await hasContent(holder))
        throw new Error(
          `run.data has changed, and the application would no longer see the data in ${holder}. Restore the earlier entry; or turn on maintenance mode, copy that data to its place in the new folder ${kept}, and retry. To start empty, create that folder`,
        )
    }
}

async function hasContent(path: string): Promise<boolean> {
  const found = await stat(path).catch(() => undefined)
  return found?.isDirectory() ? (await readdir(path)).length > 0 : found !== undefined
}
