import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { allCases } from "../incidents/sets.ts"
import { describeOutcome, type Row, type Settings } from "./row.ts"

type Outcomes = Readonly<Record<string, string>>

const path = join(import.meta.dirname, "expected.json")

/** The settings for which expected.json has the outcomes. */
export const recordedWith: Settings = {
  seed: 1,
  rate: 20,
  size: "2",
  window: undefined,
  windowMs: undefined,
  historyMs: 3 * 60_000,
  maxWatchMs: 15 * 60_000,
  measureMs: 2_500,
}

/** One sentence for each row whose outcome is not the recorded one. */
export function changedOutcomes(rows: readonly Row[]): readonly string[] {
  const expected = readExpected()
  return rows
    .filter((row) => describeOutcome(row) !== expected[row.name])
    .map(
      (row) =>
        `"${row.name}" changed from ${expected[row.name] ?? "no record"} to ${describeOutcome(row)}: ${row.because}`,
    )
}

/** Keeps the outcomes of the cases that were not replayed, as long as they exist. */
export function updateExpected(rows: readonly Row[]): void {
  const known = {
    ...readExpected(),
    ...Object.fromEntries(rows.map((row) => [row.name, describeOutcome(row)])),
  }
  const outcomes = Object.fromEntries(allCases.map(({ name }) => [name, known[name]]))
  writeFileSync(path, `${JSON.stringify(outcomes, undefined, 2)}\n`)
}

const readExpected = (): Outcomes => JSON.parse(readFileSync(path, "utf8")) as Outcomes
