// A server with 2 GB over time. Run it as root, with one of these arguments:
//   releases [COUNT]  disk use, networks and memory over 100 releases, with a docker system prune halfway
//   memory            builds that want more memory than there is, beside visitors
//   idle [single]     the CPU time of the agent and the engine with ten idle products, or ten single containers
import { execFileSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { setTimeout } from "node:timers/promises"
import type { AppView } from "../../src/api/contract/views.ts"
import { processesOf } from "../../src/tools/demo/leftovers.ts"
import { fieldOf, openServer, patienceMs, productFiles, type Server, singleContainerFiles } from "./server.ts"

const [mode = "", option] = process.argv.slice(2)
const measure = new Map([
  ["releases", releases],
  ["memory", memory],
  ["idle", idle],
]).get(mode)
if (!measure) throw new Error(`"${mode}" is no measurement; use releases, memory or idle`)
await using cleanup = new AsyncDisposableStack()
await measure(await openServer(cleanup, 10))

function report(figures: object): void {
  console.log(JSON.stringify(figures))
}

async function release({ cluster }: Server, version: number): Promise<void> {
  const commit = cluster.commit(
    `Version ${version}`,
    "none",
    productFiles({ port: cluster.ports[1], version }),
  )
  if (version === 1) await cluster.add()
  await cluster.climb(commit, "succeeded", cluster.plane, patienceMs)
}

/** Returns the status that it leads to. */
async function failBuild({ cluster }: Server, steps: Parameters<typeof productFiles>[1]): Promise<string> {
  const commit = cluster.commit(
    "Break the build",
    "none",
    productFiles({ port: cluster.ports[1], version: Date.now() }, steps),
  )
  const failed = async (): Promise<AppView | undefined> => {
    const app = await cluster.app()
    return app.commits.some((one) => commit.startsWith(one.commit) && one.state === "failed")
      ? app
      : undefined
  }
  return (await cluster.until("the failure of a build", failed, patienceMs)).sentence
}

async function releases(server: Server): Promise<void> {
  const { cluster, docker, immunity } = server
  const last = Number(option ?? 100)
  const serving = async (): Promise<string> =>
    (await fetch(`http://127.0.0.1:${cluster.ports[1]}/api/`)).text()
  async function rollBack(...to: readonly string[]): Promise<void> {
    await immunity("rollback", "papi", ...to, "--reason", "benchmark", "--yes")
    await immunity("lock", "release", "papi", "--reason", "benchmark", "--yes")
  }
  for (let version = 1; version <= last; version++) {
    await release(server, version)
    if (version % 10 === 2)
      await failBuild(server, version % 20 === 2 ? { api: "exit 1" } : { web: "exit 1" })
    if (version % 10 === 3) await rollBack()
    if (version % 10 === 5) {
      execFileSync("git", ["branch", `feature-${version}`], { cwd: cluster.repository })
      for (const duration of ["1h", "0m"])
        await immunity("preview", "papi", `feature-${version}`, "--for", duration, "--yes")
    }
    if (version === last / 2) {
      docker("system", "prune", "--all", "--force")
      server.pullBaseImages()
    }
    if (version === 0.3 * last || version === last) report({ version, ...(await settledUsage(server)) })
  }
  // The kept pool is stopped, so that this rollback needs the image.
  await immunity("pools", "release", "papi", "--region", "production", "--reason", "benchmark", "--yes")
  await rollBack()
  report({ servingAfterRollback: await serving() })
}

/** Agents keep each artifact for ten minutes, and are asked again ten minutes later. A real server has that time. */
async function settledUsage({ cluster, docker, engineFolder, ownProcesses }: Server): Promise<object> {
  execFileSync("sh", ["-c", 'touch -h -d "1 hour ago" "$0"/server/agent/artifacts/*', cluster.dir])
  const memoryOf = ({ pid }: { readonly pid: number }): number =>
    fieldOf(`/proc/${pid}/smaps_rollup`, "Pss") / 1_024
  const lines = (...args: readonly string[]): number =>
    docker(...args)
      .split("\n")
      .filter(Boolean).length
  const megabytesIn = (folder: string): number =>
    Number.parseInt(execFileSync("du", ["-smx", folder], { encoding: "utf8" }), 10)
  await setTimeout(11 * 60_000)
  return {
    engineMegabytes: megabytesIn(engineFolder),
    dataMegabytes: megabytesIn(`${cluster.dir}/server`),
    images: lines("images", "--all", "--quiet"),
    containers: lines("ps", "--all", "--quiet"),
    networks: lines("network", "ls", "--quiet"),
    volumes: lines("volume", "ls", "--quiet"),
    memoryMegabytes: ownProcesses().map(memoryOf).map(Math.round),
  }
}

async function memory(server: Server): Promise<void> {
  const { cluster, cgroup, docker } = server
  await release(server, 1)
  const greedy = `node -e "for (const all = []; ; ) all.push(Buffer.alloc(2 ** 25, 1))"`
  const containers = (): string => docker("ps", "--quiet", "--no-trunc")
  for (const [builder, steps] of Object.entries({ classic: { api: greedy }, BuildKit: { web: greedy } })) {
    const [before, kills] = [containers(), cgroup.kills]
    const visits: Promise<number | undefined>[] = []
    const visit = async (): Promise<number | undefined> => {
      const began = performance.now()
      const response = await fetch(`http://127.0.0.1:${cluster.ports[1]}/api/`).catch(() => undefined)
      return response?.ok && (await response.text()) ? performance.now() - began : undefined
    }
    const timer = setInterval(() => visits.push(visit()), 50)
    const status = await failBuild(server, steps).finally(() => clearInterval(timer))
    const times = await Promise.all(visits)
    report({
      ...{ builder, status, requests: times.length },
      failed: times.filter((ms) => ms === undefined).length,
      slowestMs: Math.round(Math.max(...times.map((ms) => ms ?? 0))),
      killsOfOwnProcesses: cgroup.kills - kills,
      hasSameContainers: containers() === before,
    })
  }
}

async function idle({ cluster, engineFolder, ownProcesses }: Server): Promise<void> {
  for (const [at, port] of cluster.ports.slice(1).entries()) {
    const app = `shop${at}`
    const repository = cluster.repositoryOf(app, `${engineFolder}/../empty`, "")
    const files =
      option === "single" ? singleContainerFiles(app, port) : productFiles({ app, port, version: 1 })
    cluster.commit("Open", "none", files, repository)
    await cluster.add(cluster.plane, app, repository)
    const isLive = async (): Promise<true | undefined> =>
      (await cluster.plane.app(app)).rollouts.some(({ phase }) => phase === "succeeded") || undefined
    await cluster.until(app, isLive, patienceMs)
  }
  // The files of a new container are checked more often.
  await setTimeout(300_000)
  const processes = [
    ...ownProcesses(),
    ...processesOf(engineFolder).filter(({ name }) => /: \S*(dockerd|containerd)/.test(name)),
  ]
  /** With its children that have ended, such as runc; in hundredths of a second. */
  const ticksOf = ({ pid }: { readonly pid: number }): number =>
    readFileSync(`/proc/${pid}/stat`, "utf8")
      .replace(/.*\) /, "")
      .split(" ")
      .slice(11, 15)
      .reduce((sum, one) => sum + Number(one), 0)
  const [seconds, before] = [120, processes.map(ticksOf)]
  await setTimeout(seconds * 1_000)
  const percentOfCore: Record<string, number> = {}
  for (const [at, one] of processes.entries()) {
    const name =
      /shim|dockerd|containerd(?= )|agent|router|serve/.exec(
        one.name.replaceAll(/ \/\S+/g, (path) => ` ${path.split("/").at(-1)}`),
      )?.[0] ?? one.name
    percentOfCore[name] = (percentOfCore[name] ?? 0) + (ticksOf(one) - (before[at] ?? 0)) / seconds
  }
  report({ percentOfCore })
}
