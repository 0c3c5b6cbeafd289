import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { agentFolderMode } from "../../../src/installation/folders.ts"
import { socketsOf } from "../../../src/providers/compute/machine-inspection.ts"
import { findHaproxy } from "../../../src/providers/router/haproxy/program.ts"
import { sleep, until } from "../../../src/testing/wait.ts"
import { processesOf } from "../../../src/tools/demo/leftovers.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { oneRegion, type Testbed, withTestbed } from "./support/testbed.ts"

/**
 * F3: kill -9 of the router while the control plane is dead; the next one serves from its own file. Of two
 * workers, one is killed, and only its requests may fail. HAProxy as well.
 */
async function killRouters(findings: Findings, scale: Scale): Promise<void> {
  const times = scale.runs ?? (scale.quick ? 2 : 20)
  await withTestbed(findings, scale, {}, async (testbed) => {
    await testbed.begin()
    await testbed.cluster.plane.end()
    await killAgain(testbed, times, () => find(testbed, "main.js router"))
  })
  await withTestbed(findings, scale, { prepare: twoWorkers }, async (testbed) => {
    await testbed.begin()
    await testbed.cluster.plane.end()
    for (let kill = 0; kill < times; kill++) await killWorker(testbed)
  })
  findings.figures.haproxy = findHaproxy() ? "killed as well" : "SKIPPED: HAProxy is not installed"
  if (findHaproxy()) {
    const pipeline = (ports: readonly number[]) => oneRegion(ports, "router: haproxy\n")
    await withTestbed(findings, scale, { pipeline }, async (testbed) => {
      await testbed.begin()
      await testbed.cluster.plane.end()
      await killAgain(testbed, Math.ceil(times / 4), () => find(testbed, "router/haproxy"))
    })
  }
}

const twoWorkers = (dir: string): void => {
  const router = join(dir, "server", "router")
  mkdirSync(join(dir, "server"), { mode: agentFolderMode() })
  mkdirSync(router, { mode: 0o700 })
  writeFileSync(join(router, "settings.json"), '{ "workers": 2 }\n')
}

const find = (testbed: Testbed, words: string): readonly number[] =>
  processesOf(testbed.cluster.dir).flatMap(({ pid, name }) => (name.includes(words) ? [pid] : []))

/** Kills the processes with traffic and measures the time until the next response. */
async function killAgain(testbed: Testbed, times: number, carriers: () => readonly number[]): Promise<void> {
  for (let kill = 0; kill < times; kill++) {
    const found = carriers()
    testbed.findings.expect(found.length > 0, "there is no router to kill")
    const excused = testbed.excuse()
    const killed = performance.now()
    for (const pid of found) process.kill(pid, "SIGKILL")
    await until("the router to serve again", () => responds(testbed))
    testbed.findings.recoveries.push(performance.now() - killed)
    excused()
    await sleep(1_000)
  }
}

const responds = async (testbed: Testbed): Promise<true | undefined> => {
  const url = `http://127.0.0.1:${testbed.cluster.ports[1]}/items`
  return (await fetch(url, { signal: AbortSignal.timeout(2_000) })).status === 200 || undefined
}

async function killWorker(testbed: Testbed): Promise<void> {
  const [router = 0] = find(testbed, "main.js router")
  // The command line of a worker does not name its folder, so workers are found by their parent.
  const workers = () =>
    readFileSync(`/proc/${router}/task/${router}/children`, "utf8").trim().split(" ").map(Number)
  const bothServe = async () => workers().filter(hasTcpSocket).length === 2
  await until("two workers to serve", bothServe)
  const excused = testbed.excuse(/^(?!.*ECONNREFUSED)/)
  const killed = performance.now()
  const [victim = 0] = workers()
  process.kill(victim, "SIGKILL")
  // Its connections are lost, and stay open until it has exited. No new connection may be refused.
  await until("the worker to exit", async () => !workers().includes(victim))
  await sleep(100)
  excused()
  await until("the worker's successor to serve", bothServe)
  testbed.findings.recoveries.push(performance.now() - killed)
  await sleep(1_000)
}

/** A worker exists for some time before it serves. It has no TCP socket until its first connection. */
function hasTcpSocket(pid: number): boolean {
  const own = socketsOf(pid)
  const rows = readFileSync("/proc/net/tcp", "utf8").split("\n")
  return rows.some((row) => own.has(row.trim().split(/ +/)[9] ?? ""))
}

export const f03: Fault = {
  id: "F3",
  title: "kill -9 of the router, of one of two workers, and of HAProxy, with the control plane dead",
  run: killRouters,
}
