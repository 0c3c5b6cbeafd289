/**
 * Measures rollouts by each strategy, then scaling and rollback. Options: --only rollouts|operations, --json,
 * --compute process|docker|both, --sizes 3,10, --strategies canary, --files 0,20000 (added to the artifact).
 */
import { join } from "node:path"
import { parseArgs } from "node:util"
import { buildBaseImage } from "../../src/tools/containers/base-image.ts"
import { type OwnEngine, startEngine } from "../../src/tools/containers/own-engine.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { type Direct, plainContainers, plainProcesses } from "./direct.ts"
import { measureOperations, type Operation } from "./operations.ts"
import { batches, type Runtime, type Strategy, strategies, trial } from "./trial.ts"

const { values } = parseArgs({
  options: {
    compute: { type: "string", default: "both" },
    sizes: { type: "string", default: "3,10,30" },
    strategies: { type: "string", default: strategies.join(",") },
    "start-up": { type: "string", default: "1000" },
    only: { type: "string" },
    files: { type: "string", default: "0,20000" },
    json: { type: "boolean", default: false },
  },
})
const sizes = values.sizes.split(",").map(Number)
const startMs = Number(values["start-up"])
if (sizes.some((size) => !(size > 0)) || Number.isNaN(startMs))
  throw new Error("--sizes and --start-up are numbers")
const fileCounts = values.files.split(",").map(Number)
if (!fileCounts.every((count) => Number.isInteger(count) && count >= 0))
  throw new Error(`--files must be whole numbers such as 0,20000, not "${values.files}"`)
if (![undefined, "rollouts", "operations"].includes(values.only))
  throw new Error(`--only must be rollouts or operations, not "${values.only}"`)
const operations: (Operation & { readonly compute: string; readonly files: number })[] = []
const chosen = values.strategies.split(",").map((name): Strategy => {
  const found = strategies.find((strategy) => strategy === name)
  if (!found) throw new Error(`${name} is not a strategy; choose among ${strategies.join(", ")}`)
  return found
})
const log = (line: string) => process.stderr.write(`${line}\n`)
const round = (seconds: number) => Math.round(seconds * 100) / 100

async function sumOfStarts(direct: Direct, strategy: Strategy, size: number): Promise<number> {
  let sum = 0
  for (const count of batches(strategy, size)) sum += await direct.start(count)
  await direct.stop()
  return sum / 1_000
}

async function composed(direct: Direct, size: number): Promise<number> {
  await direct.start(size)
  const began = performance.now()
  await direct.stop()
  await direct.start(size)
  const seconds = (performance.now() - began) / 1_000
  await direct.stop()
  return seconds
}

async function measure(compute: string, direct: Direct, runtime: Runtime) {
  const rows = []
  for (const size of values.only === "operations" ? [] : sizes) {
    const compose = round(await composed(direct, size))
    for (const strategy of chosen) {
      const started = () => sumOfStarts(direct, strategy, size)
      const idleLimit = round(await started())
      const { replaced, swapBack, drill, failed, answers, ...measured } = await trial(
        strategy,
        size,
        startMs,
        runtime,
        started,
      )
      const limit = round(measured.limit)
      const overhead = round(replaced / limit - 1)
      const row = {
        compute,
        size,
        strategy,
        replaced: round(replaced),
        limit,
        /** Seconds, like all times here: `limit` without requests from users. */
        idleLimit,
        /** The excess of `replaced` over `limit`, as a share of `limit`. */
        overhead,
        /** The downtime when everything stops and then starts, as with `docker compose down && up`. */
        compose,
        swapBack: round(swapBack),
        drill: round(drill),
        failed,
        answers,
      }
      log(
        `${compute} ${size} ${strategy}: replaced in ${row.replaced} s, limit ${limit} s (${idleLimit} s where nobody asks), overhead ${Math.round(overhead * 100)} %; compose ${compose} s without an answer; swapped back in ${row.swapBack} s; rebuilt in a drill in ${row.drill} s; ${failed} of ${answers} failed`,
      )
      rows.push(row)
    }
  }
  for (const files of values.only === "rollouts" ? [] : fileCounts)
    for (const row of await measureOperations(files, startMs, runtime, direct)) {
      log(
        `${row.passed ? "ok  " : "FAIL"} ${compute}, ${files} added files, ${row.operation}: ${row.seconds} s, of which start-up ${row.startUp} s and overhead ${row.overhead} s; ${row.failed} of ${row.requests} requests failed`,
      )
      operations.push({ compute, files, ...row })
    }
  await direct.close()
  return rows
}

async function withContainers(): Promise<{ readonly rows: readonly object[]; readonly skipped?: string }> {
  const folder = temporaryFolder("immunity-engine")
  let engine: OwnEngine | undefined
  try {
    const started = await startEngine(join(folder, "podman"))
    if ("impossible" in started) {
      log(`SKIPPED, containers: ${started.impossible}`)
      return { rows: [], skipped: started.impossible }
    }
    engine = started
    const base = await buildBaseImage(engine.socket)
    const direct = await plainContainers(engine.socket, base, startMs)
    return { rows: await measure("docker", direct, { socket: engine.socket, base }) }
  } finally {
    engine?.close()
    removeFolder(folder)
  }
}

const plain = values.compute === "docker" ? [] : await measure("process", plainProcesses(startMs), undefined)
const contained = values.compute === "process" ? { rows: [] } : await withContainers()
const result = {
  startUpSeconds: startMs / 1_000,
  rows: [...plain, ...contained.rows],
  operations,
  ...("skipped" in contained ? { skipped: contained.skipped } : {}),
}
if (operations.some(({ passed }) => !passed)) process.exitCode = 1
if (values.json) process.stdout.write(`${JSON.stringify(result)}\n`)
