import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { replaceFileSync } from "../lib/atomic-file.ts"

/** For each renamed application, its names from the identifier to the present one. */
type Names = readonly (readonly string[])[]

const fileIn = (dir: string): string => join(dir, "app-names.json")

/** Copies the journal's names to the data folder, for the commands that work on it without a control plane. */
export function saveAppNames(dir: string, names: Names): void {
  if (names.length > 0 || existsSync(fileIn(dir))) replaceFileSync(fileIn(dir), JSON.stringify(names))
}

/** The identifier of the application that has or had this name. */
export const identifyApp = (dir: string, name: string): string => namesWith(dir, name)?.[0] ?? name

export const presentAppName = (dir: string, name: string): string => namesWith(dir, name)?.at(-1) ?? name

function namesWith(dir: string, name: string): readonly string[] | undefined {
  if (!existsSync(fileIn(dir))) return undefined
  return (JSON.parse(readFileSync(fileIn(dir), "utf8")) as Names).find((names) => names.includes(name))
}
