import { statfsSync } from "node:fs"
import { formatCount } from "../core/model/format-numbers.ts"

/** No backup or copy takes this space, because the application may keep its own data on the same disk. */
export const reservedBytes: number = 500 * 1024 ** 2
const checkIntervalMs = 50

/** The most that is read from a live database in a second. */
const bytesPerSecond = 50 * 1024 ** 2

/** The time to pause, for a copy that began at `since` and has read so many bytes. */
export const pauseAfter = (bytes: number, since: number): number =>
  Math.max(0, since + (bytes / bytesPerSecond) * 1_000 - performance.now())

export const formatSize = (bytes: number): string => `${formatCount(Math.ceil(bytes / 1024 ** 2))} MB`

/** Why so many bytes cannot be written to a folder; undefined if they can. */
export function lackOfRoom(folder: string, bytes: number): string | undefined {
  const { bavail, bsize } = statfsSync(folder)
  const needed = bytes + reservedBytes
  return bavail * bsize >= needed
    ? undefined
    : `the disk has ${formatSize(bavail * bsize)} free, and a copy needs ${formatSize(needed)}; free some space`
}

export function requireRoom(folder: string, bytes: number): void {
  const problem = lackOfRoom(folder, bytes)
  if (problem !== undefined) throw new Error(problem)
}

/** Runs work that writes to a folder, and aborts it before the disk is full. */
export async function withinFreeSpace<T>(
  folder: string,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const full = new AbortController()
  const timer = setInterval(() => {
    if (lackOfRoom(folder, 0) !== undefined)
      full.abort(new Error(`the disk had less than ${formatSize(reservedBytes)} left; free some space`))
  }, checkIntervalMs)
  try {
    return await work(AbortSignal.any([signal, full.signal]))
  } catch (error) {
    throw full.signal.reason ?? error
  } finally {
    clearInterval(timer)
  }
}
