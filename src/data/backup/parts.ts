import { mkdir, open, rm } from "node:fs/promises"
import { dirname } from "node:path"
import { setTimeout } from "node:timers/promises"
import type { BackupGap } from "../../core/model/backups.ts"
import type { AppName } from "../../core/model/ids.ts"
import { pauseAfter, requireRoom, withinFreeSpace } from "../../lib/disk.ts"
import { errorText } from "../../lib/error-text.ts"
import type { ServiceServer } from "../services/records.ts"

/** The saving or restoring of one server. `staged` is the folder of everything but the live files. */
export type Transfer = ServiceServer & {
  readonly staged: string
  readonly gaps: BackupGap[]
  readonly signal: AbortSignal
  /** Announces the work on a part. */
  readonly begin?: (app: AppName, label: string) => void
}

/** Runs the work on one part. If that fails or would fill the disk, it records a gap, and the other parts go on. */
export async function tryPart<T>(
  { staged, gaps, signal, begin }: Transfer,
  app: AppName,
  label: string,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T | undefined> {
  try {
    begin?.(app, label)
    requireRoom(staged, 0)
    return await withinFreeSpace(staged, signal, work)
  } catch (error) {
    signal.throwIfAborted()
    gaps.push({ app, problem: `${label}: ${errorText(error)}` })
    return undefined
  }
}

/** Leaves either the complete file or none. */
export async function creating(file: string, write: () => Promise<unknown>): Promise<void> {
  await mkdir(dirname(file), { recursive: true })
  await write().catch(async (error: unknown) => {
    await rm(file, { force: true, recursive: true })
    throw error
  })
}

const flushBytes = 4 * 1024 ** 2

/** Writes at a limited rate, and flushes in steps, because one large flush would delay those of the databases. */
export const writeGently = (
  file: string,
  chunks: AsyncIterable<Uint8Array | string>,
  signal: AbortSignal,
): Promise<void> =>
  creating(file, async () => {
    await using out = await open(file, "w", 0o600)
    let [bytes, since] = [0, performance.now()]
    for await (const chunk of chunks) {
      await out.writeFile(chunk, { signal })
      bytes += chunk.length
      if (bytes < flushBytes) continue
      await out.datasync()
      await setTimeout(pauseAfter(bytes, since))
      ;[bytes, since] = [0, performance.now()]
    }
  })
