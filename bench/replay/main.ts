/**
 * Replays the cases of the incident benchmark on a virtual clock, and compares their outcomes with expected.json. Usage:
 * node bench/replay/main.ts [--sets errors,silent] [--only REGEXP] [--rates 20,2] [--seed 1,2] [--json FILE] [--update]
 */
import { writeFileSync } from "node:fs"
import { availableParallelism } from "node:os"
import { parseArgs } from "node:util"
import { chosenCases, millisecondsOf, positiveOf, ratesOf } from "../incidents/flags.ts"
import { isStopped, sets } from "../incidents/sets.ts"
import { median } from "../router/figures.ts"
import { changedOutcomes, recordedWith, updateExpected } from "./expected.ts"
import { describeOutcome, type Row, type Settings } from "./row.ts"
import { replayAll } from "./workers.ts"

const { values } = parseArgs({
  options: {
    sets: { type: "string", default: Object.keys(sets).join(",") },
    only: { type: "string", default: "" },
    kind: { type: "string" },
    rates: { type: "string", default: String(recordedWith.rate) },
    seed: { type: "string", default: String(recordedWith.seed) },
    window: { type: "string" },
    history: { type: "string", default: `${recordedWith.historyMs}ms` },
    watch: { type: "string", default: `${recordedWith.maxWatchMs}ms` },
    /** The time between two measurements. */
    measure: { type: "string", default: `${recordedWith.measureMs}ms` },
    processes: { type: "string", default: String(availableParallelism()) },
    json: { type: "string" },
    /** Records the outcomes of the chosen cases in expected.json. */
    update: { type: "boolean" },
  },
})
const chosen = chosenCases(values)
const runs = ratesOf(values.rates).flatMap((rate) =>
  values.seed.split(",").map(
    (seed): Settings => ({
      ...recordedWith,
      rate,
      seed: positiveOf("seed", seed),
      window: values.window,
      windowMs: values.window === undefined ? undefined : millisecondsOf("window", values.window),
      historyMs: millisecondsOf("history", values.history),
      maxWatchMs: millisecondsOf("watch", values.watch),
      measureMs: millisecondsOf("measure", values.measure),
    }),
  ),
)
const isRecorded = (settings: Settings): boolean => JSON.stringify(settings) === JSON.stringify(recordedWith)
if (values.update && !runs.every(isRecorded))
  throw new Error(
    "--update records the default settings; choose its cases only with --sets, --only and --kind",
  )

const rows: Row[] = []
for (const settings of runs) {
  const own = await replayAll(
    chosen.map(({ name }) => ({ name, settings })),
    positiveOf("processes", values.processes),
    (row) => console.log(`${row.name}: ${describeOutcome(row)}, ${row.seconds}s: ${row.because}`),
  )
  rows.push(...own)
  if (values.json) writeFileSync(values.json, `${JSON.stringify(rows, undefined, 2)}\n`)
  console.log(`\nSeed ${settings.seed}, ${settings.rate} requests per second:`)
  for (const [set, ofSet] of Map.groupBy(own, (row) => row.set)) console.log(`${set}: ${summaryOf(ofSet)}`)
  if (values.update) updateExpected(own)
  const changes = isRecorded(settings) ? changedOutcomes(own) : []
  for (const change of changes) console.log(change)
  if (changes.length > 0 || own.some(({ outcome }) => outcome === "error")) process.exitCode = 1
}

function summaryOf(all: readonly Row[]): string {
  const [bad, harmless] = [all.filter(({ isBad }) => isBad), all.filter(({ isBad }) => !isBad)]
  const [stopped, promoted] = [
    bad.filter(isStopped),
    harmless.filter(({ outcome }) => outcome === "succeeded"),
  ]
  const middle = (some: readonly Row[], key: "seconds" | "affected"): number | string =>
    some.length === 0 ? "-" : median(some.map((row) => row[key]))
  return (
    `stopped ${stopped.length} of ${bad.length} bad releases (median ${middle(stopped, "seconds")}s, ${middle(stopped, "affected")} affected requests), ` +
    `promoted ${promoted.length} of ${harmless.length} harmless ones (median ${middle(promoted, "seconds")}s)`
  )
}
