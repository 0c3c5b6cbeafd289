import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

/** Seconds by the name of a job or of a file of `npm test`, measured on two cores beside other jobs. */
export type Durations = Readonly<Record<string, number>>

const path = join(import.meta.dirname, "../../test/durations.json")

export const readDurations = (): Durations => JSON.parse(readFileSync(path, "utf8"))

export function writeDurations(durations: Durations): void {
  const sorted = Object.entries(durations).toSorted(([a], [b]) => (a < b ? -1 : 1))
  writeFileSync(path, `${JSON.stringify(Object.fromEntries(sorted), undefined, 2)}\n`)
}

/** A new file counts as a long one until it is measured, so that it starts early and has room in the budget. */
export function assumedSeconds(file: string): number {
  if (/\.(suite|cluster)\.test\./.test(file)) return 600
  return /\.test\.tsx?$/.test(file) ? 180 : 300
}

/** The duration of a whole file, which may be recorded in parts. */
export function secondsOfFile(file: string, durations: Durations): number {
  if (durations[file] !== undefined) return durations[file]
  const parts = Object.entries(durations).filter(([name]) => name.startsWith(`${file} `))
  return parts.length === 0 ? assumedSeconds(file) : parts.reduce((sum, [, seconds]) => sum + seconds, 0)
}
