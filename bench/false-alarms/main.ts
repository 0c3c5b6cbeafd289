/**
 * Splits recorded traffic between two identical releases, and counts the splits that the default analysis stops:
 * node bench/false-alarms/main.ts REQUESTS.csv[.gz] [--splits 2000] [--seed 1] [--modes sticky] [--404-as-500]
 */
import { readFileSync } from "node:fs"
import { parseArgs } from "node:util"
import { gunzipSync } from "node:zlib"
import { parse } from "csv-parse/sync"
import { leansTowardsWorse } from "../../src/core/analysis/undecided.ts"
import { median } from "../router/figures.ts"
import type { Recorded } from "./recorded.ts"
import { analyzeSplit, isAlarm, type Mode } from "./split.ts"
import { type Ending, Step } from "./step.ts"

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    splits: { type: "string", default: "2000" },
    seed: { type: "string", default: "1" },
    modes: { type: "string", default: "per request,sticky" },
    "404-as-500": { type: "boolean", default: false },
  },
})
const [file] = positionals
const [splits, seed] = [Number(values.splits), Number(values.seed)]
const allModes: readonly Mode[] = ["per request", "sticky", "uncorrected"]
const modes = allModes.filter((mode) => values.modes.split(",").includes(mode))
if (file === undefined)
  throw new Error("Name a CSV file with the columns client, method, path, status and bytes.")
if (!(splits > 0 && Number.isInteger(seed) && modes.length > 0))
  throw new Error(`--splits and --seed must be whole numbers, and --modes some of: ${allModes.join(",")}`)

const text = file.endsWith(".gz") ? gunzipSync(readFileSync(file)) : readFileSync(file)
const rows = parse<Record<"client" | "method" | "path" | "status" | "bytes", string>>(text, {
  columns: true,
  bom: true,
})
const requests = rows.map(({ client, method, path, status, bytes }, i): Recorded => {
  if (!client || !method || !path || !Number(status))
    throw new Error(`Line ${i + 2} of ${file} needs a client, method, path and status.`)
  const size = Number(bytes) || 0
  // Access logs have no latency. Deriving it from the size keeps slow requests clustered by client.
  const ms = 5 + size / 2_000
  return {
    client,
    method,
    target: path,
    status: status === "404" && values["404-as-500"] ? 500 : Number(status),
    bytes: size,
    ms,
  }
})

for (const mode of modes) {
  let alarms = 0
  let suspected = 0
  const endings: Ending[] = []
  for (let i = 0; i < splits; i++) {
    const step = new Step()
    const verdicts = await analyzeSplit(requests, mode, seed + i, { onFact: (fact) => step.decide(fact) })
    endings.push(step.ending)
    const alarm = verdicts.find((verdict) => isAlarm(verdict) || leansTowardsWorse([verdict]))
    if (verdicts.some(({ paths }) => paths)) suspected += 1
    if (!alarm) continue
    alarms += 1
    if (alarms <= 5) console.error(`seed ${seed + i}: ${alarm.metric} ${alarm.kind}: ${alarm.because}`)
  }
  console.log(
    `${mode}: ${alarms} false alarms in ${splits} splits (${(100 * alarms) / splits}%); ${suspected} ended with a suspected endpoint`,
  )
  for (const [how, same] of Map.groupBy(endings, (ending) => ending.how))
    console.log(
      `  with early ends, ${same.length} steps ended as "${how}" (median ${median(same.map(({ seconds }) => seconds))}s)`,
    )
  if (mode !== "uncorrected" && alarms > 0.005 * splits) process.exitCode = 1
}
