import { rmSync, statSync, truncateSync } from "node:fs"
import { open, statfs } from "node:fs/promises"
import { dirname } from "node:path"
import { StoreFull } from "../ports/store-full.ts"

const size = 16 * 1024 * 1024
/** Space is freed in small parts, because whatever has filled the disk also takes what is left over. */
const slice = 64 * 1024

/** `decision`: may use the whole reserve. `measurement`: leaves half of it, and is refused below that. */
export type Priority = "decision" | "measurement"

/** A 16 MiB file that is shortened on a full disk, so that rollbacks can still be recorded. */
export type DiskReserve = {
  readonly state: () => "kept" | "spent"
  /** Repeats a write that finds the disk full, after freeing space. `compact` lets the database reuse its log. */
  readonly write: <T>(
    priority: Priority,
    write: () => Promise<T>,
    compact: () => Promise<unknown>,
  ) => Promise<T>
  /** Recreates the reserve if the disk has enough space again. */
  readonly restore: () => Promise<void>
}

/** For a store in memory, on PostgreSQL, or opened read-only. */
export const noDiskReserve: DiskReserve = {
  state: () => "spent",
  write: (_, write) => write(),
  restore: async () => {},
}

/** Creates the reserve if there is enough space; frees a part of it on a disk too full to open a database. */
export async function openDiskReserve(storePath: string): Promise<DiskReserve> {
  const path = `${storePath}.ballast`
  const restore = async (): Promise<void> => {
    if (sizeOf(path) < size && (await freeBytes(storePath)) > 4 * size) await fill(path)
  }
  const release = (bytes: number): void => {
    const left = sizeOf(path) - bytes
    if (left > 0) truncateSync(path, left)
    else rmSync(path, { force: true })
  }
  await restore()
  if ((await freeBytes(storePath)) < size / 16) release(size / 4)
  return {
    state: () => (sizeOf(path) >= size ? "kept" : "spent"),
    restore,
    async write(priority, write, compact) {
      const floor = priority === "decision" ? 0 : size / 2
      // These writes would fit into the reused log, and then take the rest of the reserve from the next decision.
      if (floor > 0 && sizeOf(path) <= floor && (await freeBytes(storePath)) < size / 16)
        throw new StoreFull(storePath)
      for (let attempt = 0; ; attempt++) {
        try {
          if (attempt > 0) await compact()
          return await write()
        } catch (error) {
          if (!(error instanceof StoreFull)) throw error
          if (attempt === 0) continue
          const available = sizeOf(path) - floor
          if (available <= 0) throw error
          release(Math.min(available, slice * attempt))
        }
      }
    },
  }
}

/** Bytes that this user may still write on the disk of a path. */
export async function freeBytes(path: string): Promise<number> {
  const disk = await statfs(dirname(path))
  return disk.bavail * disk.bsize
}

function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0
}

async function fill(path: string): Promise<void> {
  const file = await open(path, "a", 0o600)
  try {
    // Written with data, because a sparse file reserves no space.
    await file.appendFile(Buffer.alloc(size - sizeOf(path)))
    await file.sync()
  } catch {
    // The disk has filled up again. The partial file is a smaller reserve, which the next call completes.
  } finally {
    await file.close()
  }
}
