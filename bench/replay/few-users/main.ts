/** Replays releases of an application with few users on a virtual clock. bench/incidents/README.md has the flags. */
import { writeFileSync } from "node:fs"
import { availableParallelism } from "node:os"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { millisecondsOf, positiveOf } from "../../incidents/flags.ts"
import { runInWorkers } from "../workers.ts"
import { planChains } from "./chain.ts"
import { readReference, referenceUsers, updateReference } from "./reference.ts"
import { describeGood, describeRun, summaryOfGood, summaryOfRuns } from "./report.ts"
import { type Timing, timings } from "./schedule.ts"
import { chosenCases } from "./sets.ts"
import type { ChainReply, Row, Task } from "./worker.ts"

const { values } = parseArgs({
  options: {
    sets: { type: "string", default: "tracker" },
    only: { type: "string", default: "" },
    users: { type: "string", default: "3,12,50" },
    timing: { type: "string", default: timings.join(",") },
    seed: { type: "string", default: "1" },
    processes: { type: "string", default: String(availableParallelism()) },
    /** The time between two measurements of a rollout. */
    measure: { type: "string" },
    json: { type: "string" },
    /** Runs the bad cases at 20 requests per second, and records the results in reference.json. */
    reference: { type: "boolean", default: false },
    /** The number of good releases to replay for each seed. */
    good: { type: "string" },
    /** Replays only this chain of the good releases. */
    chain: { type: "string" },
  },
})
const worker = join(import.meta.dirname, "worker.ts")
const processes = positiveOf("processes", values.processes)
const measureMs = millisecondsOf("measure", values.measure ?? (values.good === undefined ? "2500ms" : "10s"))
const seeds = values.seed.split(",").map((seed) => positiveOf("seed", seed))
if (values.good !== undefined && values.reference) throw new Error("choose either --good or --reference")
if (values.good === undefined && values.chain !== undefined) throw new Error("--chain needs --good")

const all =
  values.good === undefined
    ? await replayCases(values.reference)
    : await replayGood(positiveOf("good", values.good))
if (values.json) writeFileSync(values.json, `${JSON.stringify(all, undefined, 2)}\n`)

async function replayCases(isReference: boolean): Promise<readonly object[]> {
  const cases = chosenCases(values.sets, values.only).filter(({ isBad }) => isBad || !isReference)
  const teams = isReference
    ? [referenceUsers]
    : values.users.split(",").map((users) => positiveOf("users", users))
  const chosenTimings = (isReference ? "in-use" : values.timing).split(",").map(timingOf)
  const runs = teams.flatMap((users) =>
    chosenTimings.flatMap((timing) => seeds.map((seed) => ({ users, timing, seed }))),
  )
  const tasks = runs.flatMap((run) =>
    cases.map(
      (of): Task => ({
        name: `${of.name}, ${run.users} users, ${run.timing}`,
        of,
        isReference,
        measureMs,
        ...run,
      }),
    ),
  )
  const rows = await runInWorkers<Row>(worker, tasks, processes, (row) => console.log(describeRun(row)))
  if (isReference) updateReference(rows)
  console.log(`\n${summaryOfRuns(rows, readReference())}`)
  if (rows.some(({ outcome }) => outcome === "error")) process.exitCode = 1
  return rows
}

async function replayGood(releases: number): Promise<readonly object[]> {
  const only = values.chain === undefined ? undefined : positiveOf("chain", values.chain)
  const replies: (ChainReply & { readonly seed: number })[] = []
  for (const seed of seeds) {
    const chains = planChains(releases, seed).filter(({ number }) => number === (only ?? number))
    if (chains.length === 0) throw new Error(`--good ${releases} has no chain ${only}`)
    const rerun = `npm run bench -- few-users --good ${releases} --seed ${seed}${values.measure ? ` --measure ${values.measure}` : ""}`
    const tasks = chains.map((chain): Task => ({ name: `chain ${chain.number}`, measureMs, ...chain }))
    const own = await runInWorkers<ChainReply>(worker, tasks, processes, ({ rows }) => {
      for (const line of rows.flatMap((row) => describeGood(row, rerun))) console.log(line)
    })
    replies.push(...own.map((reply) => ({ ...reply, seed })))
  }
  const rows = replies.flatMap((reply) => reply.rows.map((row) => ({ seed: reply.seed, ...row })))
  const cpuSeconds = replies.reduce((sum, reply) => sum + reply.cpuSeconds, 0)
  console.log(`\n${summaryOfGood(rows)}\n\n${(cpuSeconds / rows.length).toFixed(2)} CPU seconds per release`)
  if (rows.some(({ error }) => error !== undefined)) process.exitCode = 1
  return rows
}

function timingOf(text: string): Timing {
  const timing = timings.find((known) => known === text)
  if (!timing) throw new Error(`--timing must list some of ${timings.join(",")}, not "${text}"`)
  return timing
}
