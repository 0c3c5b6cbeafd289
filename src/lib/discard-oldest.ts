import { readdir, stat } from "node:fs/promises"
import { join } from "node:path"
import { discard } from "./file-trees.ts"

/** Removes all but the newest `count` entries of a folder. The path `spared` stays in any case. */
export async function discardOldest(folder: string, count: number, spared?: string): Promise<void> {
  const paths = (await readdir(folder)).map((name) => join(folder, name))
  const entries = await Promise.all(paths.map(async (path) => ({ path, at: (await stat(path)).mtimeMs })))
  for (const { path } of entries.sort((a, b) => b.at - a.at).slice(count))
    if (path !== spared) await discard(path)
}
