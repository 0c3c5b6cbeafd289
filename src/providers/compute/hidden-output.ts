import { hash } from "node:crypto"
import { lstatSync } from "node:fs"
import { readFile, writeFile } from "node:fs/promises"
import { basename, join, relative } from "node:path"
import { sha256 } from "../../lib/file-hash.ts"
import { onDisk } from "../../lib/file-names.ts"
import { visitTree } from "../../lib/file-trees.ts"
import { isPlaceholder, seedFile } from "../../lib/folder-survey.ts"

/** Records the initial content of a data folder, which the application may change without a warning. */
export async function recordSeed(dataFolder: string, shipped: string): Promise<void> {
  const files = await hashesIn(shipped)
  if (files.length > 0) await writeFile(seedFile(dataFolder), files.map(fingerprint).join("\n"))
}

/** A warning if the release ships files in `folder` that instances will not see. */
export async function hiddenOutput(
  folder: string,
  dataFolder: string,
  shipped: string,
  describe: (folder: string, file: string) => string = describeHidden,
): Promise<readonly string[]> {
  const seed = new Set((await readFile(seedFile(dataFolder), "utf8").catch(() => "")).split("\n"))
  for (const file of await hashesIn(shipped)) {
    if (seed.has(fingerprint(file)) || (await contains(dataFolder, file).catch(() => false))) continue
    return [describe(folder, file.path.toWellFormed())]
  }
  return []
}

const describeHidden = (folder: string, file: string): string =>
  `run.data: ${folder} hides this release's ${folder}/${file}, because a data folder keeps its existing content. If the folder holds build output or a cache, move it from run.data to run.writable.`

export const shipsFiles = async (folder: string): Promise<boolean> => (await hashesIn(folder)).length > 0

type ShippedFile = { readonly path: string; readonly size: number; readonly sha256: string }

async function hashesIn(folder: string): Promise<readonly ShippedFile[]> {
  const files: ShippedFile[] = []
  if (!lstatSync(folder, { throwIfNoEntry: false })?.isDirectory()) return files
  await visitTree(folder, async (path, entry) => {
    if (!entry.isFile() || isPlaceholder(basename(path))) return
    const { size } = lstatSync(onDisk(path))
    files.push({ path: relative(folder, path), size, sha256: await sha256(onDisk(path), size) })
  })
  return files
}

async function contains(folder: string, file: ShippedFile): Promise<boolean> {
  const path = onDisk(join(folder, file.path))
  const found = lstatSync(path)
  return found.isFile() && found.size === file.size && (await sha256(path, file.size)) === file.sha256
}

const fingerprint = (file: ShippedFile): string => hash("sha256", `${file.path}\0${file.sha256}`, "hex")
