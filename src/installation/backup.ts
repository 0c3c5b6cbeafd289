import { createReadStream, existsSync } from "node:fs"
import { open, rename, rm } from "node:fs/promises"
import { resolve } from "node:path"
import { createInterface } from "node:readline"
import { exit, Stop } from "../lib/exit.ts"
import { systemClock } from "../providers/clock/system.ts"
import { openSharedStore, openStore, type Store } from "../store/store.ts"
import { foldersIn } from "./folders.ts"

export type Where = { readonly dir: string; readonly db?: string }

/** Writes a store to a file, which gets its name only once it is complete. */
export async function backup(file: string, where: Where): Promise<void> {
  if (existsSync(file)) throw new Stop(exit.usage, `${file} already exists; choose another file name`)
  const store = await storeAt(where, true)
  const part = `${file}.part`
  const out = await open(part, "w", 0o600)
  let lines = 0
  try {
    for await (const line of store.backup()) {
      await out.write(line)
      lines++
    }
    // Syncs before renaming, so that only a complete backup has the final name.
    await out.sync()
    await out.close()
    await rename(part, file)
  } catch (error) {
    await out.close().catch(() => undefined)
    await rm(part, { force: true })
    throw error
  } finally {
    await store.close()
  }
  process.stdout.write(
    `Backed up ${lines - 2} rows to ${resolve(file)}. The backup contains the full history, but not the server's secrets.\n`,
  )
}

/** Restores a backup into an empty store. */
export async function restore(file: string, where: Where): Promise<void> {
  if (!existsSync(file)) throw new Stop(exit.usage, `${file} does not exist; check the path`)
  const store = await storeAt(where, false)
  try {
    const rows = await store.restore(linesOf(file))
    process.stdout.write(
      `Restored ${rows} rows. Next, run immunity serve. Releases deployed after the backup keep running, and their applications stay paused until you run immunity resume.\n`,
    )
  } finally {
    await store.close()
  }
}

/** Opens the file only when it is iterated, because earlier lines would be lost. */
export async function* linesOf(file: string): AsyncIterable<string> {
  yield* createInterface({ input: createReadStream(file), crlfDelay: Number.POSITIVE_INFINITY })
}

/** The store of a data folder, or the shared one. */
export function storeAt({ dir, db = process.env.IMMUNITY_DB }: Where, readOnly: boolean): Promise<Store> {
  const clock = systemClock
  if (db !== undefined) return openSharedStore({ url: db, clock })
  return openStore({ path: foldersIn(dir).store, clock, readOnly })
}
