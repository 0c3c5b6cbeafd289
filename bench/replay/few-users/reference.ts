import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Row } from "./worker.ts"

/** For each bad case, whether its rollout stopped it at 20 requests per second. */
export type Reference = Readonly<Record<string, boolean>>

/** This many users send about 20 requests per second. */
export const referenceUsers = 160

const path = join(import.meta.dirname, "reference.json")

export const readReference = (): Reference => JSON.parse(readFileSync(path, "utf8")) as Reference

/** With several seeds, the majority decides. Cases that were not replayed keep their result. */
export function updateReference(rows: readonly Row[]): void {
  const results = Map.groupBy(
    rows.filter(({ outcome }) => outcome !== "error"),
    ({ name }) => name,
  )
  const updated = [...results].map(([name, own]) => [
    name,
    2 * own.filter(({ outcome }) => outcome === "stopped").length > own.length,
  ])
  writeFileSync(
    path,
    `${JSON.stringify({ ...readReference(), ...Object.fromEntries(updated) }, undefined, 2)}\n`,
  )
}
