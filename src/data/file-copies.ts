import { createHash, hash } from "node:crypto"
import { constants, createReadStream, createWriteStream, existsSync, type ReadStream } from "node:fs"
import { copyFile, mkdir, rm, stat, truncate, utimes, writeFile } from "node:fs/promises"
import { dirname, join } from "node:path"
import { buffer } from "node:stream/consumers"
import { pipeline } from "node:stream/promises"
import type { FileChange } from "../core/migration/observation.ts"
import { lackOfRoom } from "../lib/disk.ts"
import { type DataFile, listDataFiles, openExactly, originalsIn } from "./data-files.ts"

const maxFiles = 2_000
const maxBytes = 128 * 1024 ** 2
/** Keys and settings are this small. They are copied even if the disk has no room for `maxBytes`. */
const smallBytes = 256 * 1024
const maxSmallFiles = 500
/** A folder with more files probably holds uploads, which a start rarely needs. */
const maxNeighbours = 50
/** The edits of a larger file are not compared, because that needs both versions in memory. */
const maxEditedBytes = 16 * 1024 ** 2

/**
 * The files of a region's data folders besides its databases, as they were at one moment, so that all runs of a trial
 * get equal copies. A file past the limits is represented by a sparse one of the same size, whose use is noticed.
 */
export class FileCopies {
  readonly #liveHome: string
  readonly #originals: string
  readonly #files: ReadonlyMap<string, DataFile>
  readonly #copied: ReadonlySet<string>

  private constructor(
    liveHome: string,
    dir: string,
    files: readonly DataFile[],
    copied: ReadonlySet<string>,
  ) {
    this.#liveHome = liveHome
    this.#originals = originalsIn(dir, "files")
    this.#files = new Map(files.map((file) => [file.name, file]))
    this.#copied = copied
  }

  /** `listed`: the content of the data folders in `liveHome`. `dir`: a throwaway folder. */
  static async take(liveHome: string, listed: readonly DataFile[], dir: string): Promise<FileCopies> {
    const originals = originalsIn(dir, "files")
    await mkdir(originals, { recursive: true, mode: 0o700 })
    const copied = new Map<string, DataFile>()
    for (const file of chooseFiles(listed, lackOfRoom(dir, 2 * maxBytes) === undefined ? maxBytes : 0)) {
      const original = join(originals, file.name)
      await mkdir(dirname(original), { recursive: true })
      try {
        await pipeline(read(file.path, 2 * file.bytes + smallBytes), createWriteStream(original))
        copied.set(file.name, { ...file, bytes: (await stat(original)).size })
      } catch {
        // The application has removed or replaced it meanwhile.
        await rm(original, { force: true })
      }
    }
    const files = listed.filter(({ kind }) => kind !== "sqlite").map((one) => copied.get(one.name) ?? one)
    return new FileCopies(liveHome, dir, files, new Set(copied.keys()))
  }

  /** Fills the data folders of a throwaway environment. Those in `emptied` get no files. */
  async placeIn(home: string, emptied: readonly string[] = []): Promise<void> {
    for (const { name, kind, bytes, modifiedAt } of this.#files.values()) {
      const path = join(home, name)
      if (kind === "folder") await mkdir(path, { recursive: true })
      if (kind === "folder" || emptied.includes(dataFolderOf(name))) continue
      await mkdir(dirname(path), { recursive: true })
      if (this.#copied.has(name))
        await copyFile(join(this.#originals, name), path, constants.COPYFILE_FICLONE)
      else await writeFile(path, "").then(() => truncate(path, bytes))
      // Tools such as collectstatic compare modification times. The first read of the file sets its access time.
      await utimes(path, 0, new Date(Math.floor(modifiedAt)))
    }
  }

  /** Compares the data folders of a throwaway environment with the originals, except for these databases. */
  async changesIn(home: string, databases: readonly string[]): Promise<readonly FileChange[]> {
    const present = await filesIn(home, databases)
    const changes: FileChange[] = []
    for (const file of present.values()) {
      const change = await this.#changeOf(file)
      if (change) changes.push({ ...change, name: file.name, content: await contentOf(file.path) })
    }
    for (const { name, kind } of this.#files.values())
      if (kind === "other" && !present.has(name)) changes.push({ name, kind: "removed" })
    return changes
  }

  /** The hash of a file before any run; undefined if there was no such file. */
  async originalContent(name: string): Promise<string | undefined> {
    if (this.#copied.has(name)) return contentOf(join(this.#originals, name))
    const path = this.#files.get(name)?.path ?? join(this.#liveHome, name)
    return existsSync(path) ? contentOf(path) : undefined
  }

  async #changeOf(now: DataFile): Promise<Pick<FileChange, "kind" | "edit"> | undefined> {
    const old = this.#files.get(now.name)
    // The listing of a large folder is incomplete, so the file may exist all the same.
    if (old?.kind !== "other")
      return { kind: existsSync(join(this.#liveHome, now.name)) ? "uncopied" : "created" }
    const isWritten = now.bytes !== old.bytes || Math.round(now.modifiedAt) !== Math.floor(old.modifiedAt)
    if (!this.#copied.has(now.name)) {
      if (now.readAt > 0 && now.bytes > 0) return { kind: "uncopied" }
      if (!isWritten) return undefined
      const isStillSparse = (await buffer(read(now.path, 1)))[0] === 0
      return { kind: now.bytes > old.bytes && isStillSparse ? "appended" : "uncopied" }
    }
    if (!isWritten) return undefined
    const original = join(this.#originals, now.name)
    if ((await contentOf(now.path, old.bytes)) === (await contentOf(original)))
      return now.bytes === old.bytes ? undefined : { kind: "appended" }
    const isSmallEnough = Math.max(old.bytes, now.bytes) <= maxEditedBytes
    return { kind: "rewritten", edit: isSmallEnough ? await editBetween(original, now.path) : undefined }
  }
}

export const dataFolderOf = (name: string): string => name.split("/")[0] ?? name

/** The hash of each file in the data folders of a throwaway environment, by its name. */
export async function contentsIn(
  home: string,
  databases: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const contents = new Map<string, string>()
  for (const { name, path } of (await filesIn(home, databases)).values())
    contents.set(name, await contentOf(path))
  return contents
}

async function filesIn(home: string, databases: readonly string[]): Promise<ReadonlyMap<string, DataFile>> {
  const listed = await listDataFiles(home, Number.POSITIVE_INFINITY)
  const files = listed.filter(({ kind, name }) => kind !== "folder" && !databases.includes(name))
  return new Map(files.map((file) => [file.name, file]))
}

/** The small files of the upper levels, and then as many others as fit. Those that look like uploads come last. */
function chooseFiles(listed: readonly DataFile[], budget: number): ReadonlySet<DataFile> {
  const files = listed.filter(({ kind }) => kind === "other")
  const chosen = new Set(files.filter(({ bytes }) => bytes <= smallBytes).slice(0, maxSmallFiles))
  const byFolder = [...Map.groupBy(files, ({ name }) => dirname(name)).values()]
  const crowding = (neighbours: readonly DataFile[]): number => Math.max(neighbours.length, maxNeighbours)
  let left = budget
  for (const file of byFolder.sort((a, b) => crowding(a) - crowding(b)).flat()) {
    if (chosen.has(file) || file.bytes > left || chosen.size >= maxFiles) continue
    chosen.add(file)
    left -= file.bytes
  }
  return chosen
}

/** Reads the first bytes of a file that an application controls. */
const read = (path: string, bytes = Number.POSITIVE_INFINITY): ReadStream =>
  createReadStream("", { fd: openExactly(path), start: 0, end: bytes - 1 })

async function contentOf(path: string, bytes?: number): Promise<string> {
  const digest = createHash("sha256")
  if (bytes !== 0) for await (const chunk of read(path, bytes)) digest.update(chunk)
  return digest.digest("hex")
}

/** Compares two versions piece by piece. A piece is a line, or a member in JSON or CSV, so no format has to be known. */
async function editBetween(original: string, edited: string): Promise<FileChange["edit"]> {
  const piecesOf = async (path: string): Promise<readonly string[]> =>
    (await buffer(read(path))).toString("latin1").split(/[\n,]/)
  const surplus = new Map<string, number>()
  for (const piece of await piecesOf(original)) surplus.set(piece, (surplus.get(piece) ?? 0) + 1)
  for (const piece of await piecesOf(edited)) surplus.set(piece, (surplus.get(piece) ?? 0) - 1)
  const lost: string[] = []
  let added = 0
  for (const [piece, count] of surplus) {
    if (count > 0) lost.push(hash("sha1", `${count} ${piece}`))
    else added -= count
  }
  return { lost, added }
}
