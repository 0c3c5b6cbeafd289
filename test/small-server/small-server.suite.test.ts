// Five releases of an application that holds 100 MB, with the file of `immunity init`, under one memory limit for the
// control plane, the agent, the router, the databases, the instances and all jobs. `--releases 1` shortens it.

import { execFileSync } from "node:child_process"
import { readFileSync, rmSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { expect, it, vi } from "vitest"
import { megabyte } from "../../src/lib/free-memory.ts"
import { processesOf } from "../../src/tools/demo/leftovers.ts"
import { Cluster } from "../support/cluster.ts"
import { suiteOption } from "../support/suite-options.ts"
import { MemoryCgroup, noMemoryCgroup } from "./memory-cgroup.ts"

const releases = Number(suiteOption("releases") ?? 5)
/** Both regions are tried before the sandbox migrates, and production again before its own migration. */
const trialsPerRelease = 3

const manifest = {
  name: "papi",
  scripts: { start: "node server.cjs", migrate: "node migrate.cjs" },
  dependencies: { pg: "^8" },
}

const schemaOf = (release: number): string =>
  `CREATE TABLE IF NOT EXISTS orders (id int); ALTER TABLE orders ADD COLUMN IF NOT EXISTS note${release} text`

it("deploys each release without killing a production process", async ({ skip }) => {
  skip(noMemoryCgroup !== undefined, noMemoryCgroup)
  // The usual temporary folder may be in memory, where the server's files would count against its limit.
  vi.stubEnv("TMPDIR", "/var/tmp")
  using cgroup = new MemoryCgroup(1_024 * megabyte)
  await using cleanup = new AsyncDisposableStack()
  const cluster = await Cluster.open(2, () => "", { app: "test/small-server/shop", before: cgroup.enter })
  cleanup.defer(async () => void (await cluster.close()))
  initialize(cluster)
  let peak = 0
  cleanup.use(setInterval(() => (peak = Math.max(peak, cgroup.used)), 100))

  cluster.serve()
  const first = cluster.commit("Open", "none")
  await cluster.add()
  await cluster.climb(first, "succeeded")
  const lasting = lastingProcesses(cluster)
  const statuses: number[] = []
  const visit = async (): Promise<void> => {
    const response = await fetch(`http://127.0.0.1:${cluster.ports[2]}/`).catch(() => undefined)
    await response?.arrayBuffer()
    statuses.push(response?.status ?? 0)
  }
  cleanup.use(setInterval(visit, 50))
  for (let release = 1; release <= releases; release++) {
    const commit = cluster.commit(`Add note ${release}`, "none", { "schema.sql": schemaOf(release) })
    await cluster.climb(commit, "succeeded", cluster.plane, 20 * 60_000)
    console.log(`release ${release}: at most ${Math.round(peak / megabyte)} MB, ${cgroup.kills} kills so far`)
  }

  const timeline = await cluster.timeline()
  const reasons = (type: string): readonly string[] =>
    timeline.filter((entry) => entry.type === type).map(({ because }) => because)
  for (const type of ["exploration-ended", "migration-trial-ended", "pools-released"])
    console.log(`${type}:\n  ${reasons(type).join("\n  ")}`)
  console.log(`${statuses.length} requests`)
  expect(reasons("instance-crashed")).toEqual([])
  expect(statuses.filter((status) => status !== 200)).toEqual([])
  expect(lastingProcesses(cluster)).toEqual(lasting)
  const trials = reasons("migration-trial-ended").filter((text) => text.startsWith("tried"))
  expect(trials).toHaveLength(releases * trialsPerRelease)
})

/** Writes the project's files as its developer would, on another machine. Only the ports of init's file are changed. */
function initialize({ repository: cwd, ports }: Cluster): void {
  const file = join(cwd, "immunity.yaml")
  rmSync(file)
  writeFileSync(join(cwd, "package.json"), JSON.stringify(manifest))
  writeFileSync(join(cwd, "schema.sql"), schemaOf(0))
  execFileSync("npm", ["install", "--package-lock-only", "--silent"], { cwd })
  execFileSync(resolve("bin/immunity"), ["init", "--app", "papi"], { cwd, stdio: "ignore" })
  const free = ports.slice(1)
  const text = readFileSync(file, "utf8").replaceAll(/listen: \d+/g, () => `listen: ${free.shift()}`)
  expect(text).toMatch(/bridge: true.*db: postgresql.*keepFor.*explore: true/s)
  writeFileSync(file, text)
}

/** The control plane, the agent, the router and the databases, none of which may be a first victim. */
function lastingProcesses({ dir }: Cluster): readonly number[] {
  const pids = processesOf(dir)
    .filter(
      ({ name }) =>
        / (serve|agent|router) |bin\/postgres |: postgres -/.test(name) && !name.includes("throwaway"),
    )
    .map(({ pid }) => pid)
  const scoreOf = (pid: number | "self"): string => readFileSync(`/proc/${pid}/oom_score_adj`, "utf8")
  expect(pids.length).toBeGreaterThanOrEqual(5)
  expect(pids.map(scoreOf)).toEqual(pids.map(() => scoreOf("self")))
  return pids
}
