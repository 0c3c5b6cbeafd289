import { hash } from "node:crypto"
import {
  closeSync,
  constants,
  type Dirent,
  existsSync,
  lstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  realpathSync,
} from "node:fs"
import { mkdir, rm, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { yielder } from "../lib/file-trees.ts"
import { hasSqliteHeader, sqliteHeaderBytes } from "../lib/sqlite-header.ts"

/** `name`: its path below the region's folder. `path`: its real path. */
export type DataFile = {
  readonly name: string
  readonly path: string
  readonly kind: "folder" | "sqlite" | "other"
  readonly bytes: number
  readonly modifiedAt: number
  readonly readAt: number
}

/** The name of a snapshot that was restored beside a file. */
export const restoredName = (name: string, snapshot: string): string => `${name}.restored-${snapshot}`
const belongsToDatabase = /-(wal|shm|journal)$|\.restored-\d{8}-\d{6}(\.partial)?$/

/**
 * Opens a path that an application controls. It fails if a link leads elsewhere, where this process may have access
 * and the application has none.
 */
export function openExactly(path: string, flags: number = constants.O_RDONLY): number {
  const descriptor = openSync(path, flags | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  if (readlinkSync(`/proc/self/fd/${descriptor}`) === path) return descriptor
  closeSync(descriptor)
  throw new Error(`${path} is behind a symbolic link; move it into the data folder`)
}

function reading<T>(path: string, read: (descriptor: number) => T): T {
  const descriptor = openExactly(path)
  try {
    return read(descriptor)
  } finally {
    closeSync(descriptor)
  }
}

/** The real path of a file among a region's data folders. Only an operator can make such a folder itself a link. */
export function realPathIn(home: string, name: string): string {
  const [folder = "", ...rest] = name.split("/")
  return join(realpathSync(join(home, folder)), ...rest)
}

/** The other entries of a region's folder are the provider's own. */
const folderNamesIn = (home: string): readonly string[] =>
  existsSync(home) ? readdirSync(home).filter((name) => !name.includes("+")) : []

/** The real paths of a region's data folders. */
export const dataFoldersIn = (home: string): readonly string[] =>
  folderNamesIn(home).flatMap((name) => (existsSync(join(home, name)) ? realPathIn(home, name) : []))

/** The content of a region's data folders, the upper levels first. It follows no link inside them. */
export async function listDataFiles(home: string, maxEntries = 20_000): Promise<readonly DataFile[]> {
  const pause = yielder()
  const files = folderNamesIn(home).flatMap((name) => describeFile(name, realPathIn(home, name)) ?? [])
  for (const { name, path, kind } of files) {
    if (kind !== "folder") continue
    // A folder of uploads must not use up the limit before its neighbours are seen.
    for (const entry of entriesOf(path).slice(0, Math.floor((maxEntries - files.length) / 2))) {
      const file = describeFile(join(name, entry.name), join(path, entry.name))
      if (file) files.push(file)
      await pause()
    }
  }
  return files
}

function entriesOf(folder: string): readonly Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true }).filter(({ name }) => !belongsToDatabase.test(name))
  } catch {
    return []
  }
}

/** Undefined for anything but a folder or a readable file. */
export function describeFile(name: string, path: string): DataFile | undefined {
  try {
    const found = lstatSync(path)
    const about = { name, path, bytes: found.size, modifiedAt: found.mtimeMs, readAt: found.atimeMs }
    if (!found.isFile()) return found.isDirectory() ? { ...about, kind: "folder" } : undefined
    const header = Buffer.alloc(sqliteHeaderBytes)
    if (found.size % 512 === 0) reading(path, (descriptor) => readSync(descriptor, header))
    return { ...about, kind: hasSqliteHeader(header.toString("latin1")) ? "sqlite" : "other" }
  } catch {
    return undefined
  }
}

/** A private part of a throwaway folder, which outlasts its environments. It keeps what equal copies are made from. */
export const originalsIn = (dir: string, name: string): string => join(dir, "originals", hash("sha1", name))

/**
 * The file from which a database's copies of one extent are made. `save` writes it if this is the first of them, and
 * the file of another extent is removed then, to free the disk.
 */
export async function originalOf(
  dir: string,
  database: string,
  extent: string,
  save: (file: string) => Promise<unknown>,
): Promise<string> {
  const folder = originalsIn(dir, `database ${database}`)
  const file = join(folder, extent)
  if (existsSync(`${file}.complete`)) return file
  await rm(folder, { recursive: true, force: true })
  await mkdir(folder, { recursive: true, mode: 0o700 })
  await save(file)
  await writeFile(`${file}.complete`, "")
  return file
}
