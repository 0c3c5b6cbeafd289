/**
 * Replays faults and outside trouble on each shape of application, with the production engine and router on a virtual
 * clock. The seeds of a case take turns through the chosen shapes, timings and numbers of users.
 */
import { writeFileSync } from "node:fs"
import { availableParallelism } from "node:os"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { positiveOf } from "../../incidents/flags.ts"
import { median } from "../../router/figures.ts"
import { tableOf } from "../few-users/report.ts"
import { runInWorkers } from "../workers.ts"
import { cases, shapes, timings } from "./cases.ts"
import type { Result, Task } from "./run.ts"
import type { Row } from "./worker.ts"

const { values } = parseArgs({
  options: {
    /** A regular expression for the names of the cases. */
    only: { type: "string", default: "" },
    shapes: { type: "string", default: Object.keys(shapes).join(",") },
    timings: { type: "string", default: timings.join(",") },
    users: { type: "string", default: "1,3,12" },
    /** The number of runs of each case, and the seed of the first. */
    seeds: { type: "string", default: "27" },
    from: { type: "string", default: "1" },
    /** The columns by which the results are divided, besides the case. */
    by: { type: "string", default: "users" },
    processes: { type: "string", default: String(availableParallelism()) },
    json: { type: "string" },
  },
})

const tasks = Object.entries(cases)
  .filter(([name]) => new RegExp(values.only).test(name))
  .flatMap(([name, of]): readonly Task[] => {
    const settings = of.shapes
      .filter((shape) => values.shapes.split(",").includes(shape))
      .flatMap((shape) =>
        (of.timings ?? timings)
          .filter((timing) => values.timings.split(",").includes(timing))
          .map((timing) => ({ shape, timing })),
      )
      .flatMap((setting) =>
        values.users.split(",").map((users) => ({ ...setting, users: positiveOf("users", users) })),
      )
    const seeds = Array.from(
      { length: positiveOf("seeds", values.seeds) },
      (_, n) => positiveOf("from", values.from) + n,
    )
    return seeds.flatMap((seed) => {
      const setting = settings[seed % settings.length]
      return setting ? { name, seed, ...setting } : []
    })
  })
if (tasks.length === 0) throw new Error("no case matches --only, --shapes and --timings")

const worker = join(import.meta.dirname, "worker.ts")
const rows = await runInWorkers<Row>(worker, tasks, positiveOf("processes", values.processes), printIfWrong)
if (values.json) writeFileSync(values.json, `${JSON.stringify(rows)}\n`)
console.log(`\n${summaryOf(rows.filter((row) => "story" in row))}`)
if (rows.some((row) => "error" in row)) process.exitCode = 1

function printIfWrong(row: Row): void {
  const label = `${row.name} [${row.shape}, ${row.timing}, ${row.users} users, seed ${row.seed}]`
  if ("error" in row) console.log(`${label}: ${row.error}`)
  else if (cases[row.name]?.isBad ? !row.isRolledBack : row.isStopped)
    console.log(`${label}: ${row.story.join(", ")}. ${row.status}`)
}

function summaryOf(results: readonly (Task & Result)[]): string {
  const columns = (["shape", "timing", "users"] as const).filter((column) =>
    values.by.split(",").includes(column),
  )
  const groups = Map.groupBy(results, (row) => [row.name, ...columns.map((column) => row[column])].join(", "))
  const lines = [...groups].map(([label, own]) => {
    const requests = own.map(({ pages, saves }) => pages + saves)
    return [
      label,
      own.length,
      own.filter(({ isStopped }) => isStopped).length,
      own.filter(({ isRolledBack }) => isRolledBack).length,
      (requests.reduce((sum, one) => sum + one, 0) / own.length).toFixed(1),
      median(requests),
      median(own.map(({ jobs }) => jobs)),
      Math.max(...own.map(({ jobs }) => jobs)),
      median(own.map(({ seconds }) => seconds)),
    ]
  })
  const head = [
    "Case",
    "Runs",
    "Stopped",
    "Rolled back",
    "Failed requests",
    "Median",
    "Median failed jobs",
    "Most",
    "Median seconds",
  ]
  return tableOf([head, ...lines])
}
