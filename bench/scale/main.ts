/**
 * Measures `immunity serve` with many applications, idle and during rollouts; only the agent is simulated:
 * node bench/scale/main.ts [--sizes 100,1000] [--databases sqlite,postgres] [--rest 30] [--json]
 */
import { chmodSync, mkdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { freePort } from "../../conformance/support/program.ts"
import { systemClock } from "../../src/providers/clock/system.ts"
import { sleep, until } from "../../src/testing/wait.ts"
import { temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { ControlPlane } from "../../test/support/control-plane.ts"
import { PostgresServer, postgresBin } from "../../test/support/postgres.ts"
import { type Database, fill } from "./fill.ts"
import { nameOf, template } from "./history.ts"
import { cpuOf, residentMb, Server } from "./processes.ts"
import { Repositories } from "./repositories.ts"
import { roll } from "./roll.ts"
import { rowsIn } from "./rows.ts"

const { values } = parseArgs({
  options: {
    sizes: { type: "string", default: "100,1000,10000" },
    databases: { type: "string", default: "sqlite,postgres" },
    /** Seconds of measurement while idle, after a minute for the work that a start causes. */
    rest: { type: "string", default: "30" },
    rollouts: { type: "string", default: "100" },
    /** Earlier releases of each application: 58 events for the first, 80 for each later one. */
    releases: { type: "string", default: "1" },
    /** The applications are within the watch of their last release. It needs at least two releases. */
    watched: { type: "boolean", default: false },
    /** Requests per second in each region. */
    requests: { type: "string", default: "50" },
    json: { type: "boolean", default: false },
  },
})
const sizes = values.sizes.split(",").map(Number)
const rest = Number(values.rest)
const rollouts = Number(values.rollouts)
const releases = Number(values.releases)

const log = (text: string) => process.stderr.write(`${text}\n`)
/**
 * Milliseconds for the work that a start causes: overdue polls, time limits that expire unused, and V8's
 * garbage collection, which begins some fifteen seconds after most allocations end.
 */
const settlesWithin = 60_000
const targets = { restCpuPercent: 5, memoryMb: 1_024, p99Ms: 1_000 }

const snapshotCount = "select count(*) as n from snapshot"

const median = (numbers: readonly number[]): number =>
  [...numbers].sort((a, b) => a - b)[Math.floor(numbers.length / 2)] ?? Number.NaN
const round = (number: number): number => Number(number.toPrecision(3))

/** CPU time of one process, in percent of a core. */
async function cpuPercent(pid: number | undefined, forMs: number): Promise<number> {
  const before = cpuOf(pid)
  const began = performance.now()
  await sleep(forMs)
  return ((cpuOf(pid) - before) / ((performance.now() - began) / 1_000)) * 100
}

async function once(act: () => Promise<unknown>): Promise<number> {
  const began = performance.now()
  await act()
  return performance.now() - began
}

async function timed(act: () => Promise<unknown>): Promise<number> {
  const took: number[] = []
  for (let i = 0; i < 9; i++) took.push(await once(act))
  return median(took)
}

async function measure(kind: Database["kind"], apps: number, server: PostgresServer | undefined) {
  const folder = temporaryFolder("immunity-scale")
  const dir = join(folder, "server")
  mkdirSync(dir)
  for (const one of [folder, dir]) chmodSync(one, 0o711)
  const repositories = new Repositories(folder, apps, releases)
  // The last applications get new commits.
  const moving = Array.from({ length: Math.min(rollouts, apps) }, (_, i) => nameOf(apps - 1 - i))
  const atRest = template(repositories.url, repositories.commits, values.watched)
  const database: Database =
    kind === "sqlite"
      ? { kind, path: join(dir, "immunity.db") }
      : { kind, url: server?.create(`scale_${apps}`) ?? "" }
  const events = await fill(database, atRest, apps, systemClock)
  const agent = await Server.start(dir, {
    apps,
    template: atRest,
    requestsPerSecond: Number(values.requests),
  })
  const args = database.kind === "postgres" ? ["--db", database.url] : []
  const plane = new ControlPlane({ dir, port: await freePort(), args })
  const headers = () => ({ authorization: `Bearer ${plane.token}` })
  const page = () => fetch(plane.url, { headers: headers() }).then((response) => response.text())
  try {
    /** The milliseconds until the first response, and until each application has received its first command. */
    const start = async () => {
      // Reset before the start, since the first commands may arrive before the first response.
      agent.forget()
      const began = performance.now()
      plane.start()
      const isWell = async () => (await fetch(`${plane.url}/healthz`)).ok
      await until("the control plane answers", isWell, 300_000)
      const answersMs = performance.now() - began
      await until("every application was adopted", async () => agent.apps.size === apps, 600_000)
      return { answersMs, adoptedMs: performance.now() - began }
    }
    log(`${kind}: ${apps} applications, ${events} events`)
    const firstStart = await start()
    // The first start reads all events; later ones use snapshots, as with any existing store.
    const kept = async () => (await rowsIn<{ n: number | string }>(database, snapshotCount))[0]?.n
    await until("every application has a snapshot", async () => Number(await kept()) === apps, 300_000)
    await plane.end()
    const { answersMs, adoptedMs } = await start()
    const settlingCpuPercent = await cpuPercent(plane.pid, settlesWithin)
    const restCpuPercent = await cpuPercent(plane.pid, rest * 1_000)
    const restMemoryMb = residentMb(plane.pid)
    log(
      `at rest: ${round(restCpuPercent)} % of a core (${round(settlingCpuPercent)} % in the minute before), ${restMemoryMb} MB; back after ${Math.round(adoptedMs)} ms`,
    )
    // The first request computes the list entry of every application, later ones only those that changed.
    const firstPageMs = await once(page)
    const pageMs = await timed(page)
    const listMs = await timed(() => plane.call("GET", "/v1/apps?limit=50"))
    const rolled = await roll(plane, agent, repositories, moving, database)
    const found = {
      database: kind,
      applications: apps,
      regions: apps * 4,
      releases: apps * releases,
      events,
      settlingCpuPercent: round(settlingCpuPercent),
      restCpuPercent: round(restCpuPercent),
      restMemoryMb,
      restart: { answersMs: Math.round(answersMs), adoptedMs: Math.round(adoptedMs) },
      // As with a new version, which ignores existing snapshots.
      firstStart: {
        answersMs: Math.round(firstStart.answersMs),
        adoptedMs: Math.round(firstStart.adoptedMs),
      },
      pages: { firstOverviewMs: round(firstPageMs), overviewMs: round(pageMs), listMs: round(listMs) },
      ...rolled,
      rollingMemoryMb: residentMb(plane.pid),
    }
    log(JSON.stringify(found))
    return found
  } finally {
    await plane.end()
    await agent.stop()
    rmSync(folder, { recursive: true, force: true })
  }
}

type Measured = Awaited<ReturnType<typeof measure>>

/** The growth of a cost relative to the number of applications, from one size to the next: 1 is linear. */
const growth = (all: readonly Measured[], of: (one: Measured) => number) =>
  all.slice(1).map((one, i) => {
    const last = all[i]
    return last ? round(of(one) / of(last) / (one.applications / last.applications)) : Number.NaN
  })

const results: Measured[] = []
for (const kind of values.databases.split(",") as readonly Database["kind"][]) {
  const server = kind === "postgres" && postgresBin ? new PostgresServer(postgresBin) : undefined
  if (kind === "postgres" && !server) continue
  await server?.start()
  try {
    for (const apps of sizes) results.push(await measure(kind, apps, server))
  } finally {
    await server?.close()
  }
}
const largest = results.filter(({ applications }) => applications === Math.max(...sizes))
const byDatabase = Object.groupBy(results, ({ database }) => database)
const summary = {
  standIns:
    "compute, jobs and router are in memory behind the real agent protocol; serve, store, git and API are real",
  targets,
  held: largest.every(
    ({ restCpuPercent, restMemoryMb, eventToAction }) =>
      restCpuPercent < targets.restCpuPercent &&
      restMemoryMb < targets.memoryMb &&
      eventToAction.p99Ms < targets.p99Ms,
  ),
  growth: Object.fromEntries(
    Object.entries(byDatabase).map(([database, all = []]) => [
      database,
      {
        restCpu: growth(all, ({ restCpuPercent }) => restCpuPercent),
        memory: growth(all, ({ restMemoryMb }) => restMemoryMb),
        restart: growth(all, ({ restart }) => restart.adoptedMs),
      },
    ]),
  ),
  results,
}
if (!values.json)
  console.table(
    results.map(({ eventToAction, approvalToStart: _, restart, firstStart, pages, ...one }) => ({
      ...one,
      ...restart,
      firstStartMs: firstStart.adoptedMs,
      ...pages,
      p50Ms: eventToAction.p50Ms,
      p99Ms: eventToAction.p99Ms,
    })),
  )
console.log(JSON.stringify(summary))
