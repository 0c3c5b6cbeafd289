import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest"
import { type Backends, startBackends } from "../../bench/incidents/shared/backends.ts"
import { type Disturbance, sharedCases } from "../../bench/incidents/shared/cases.ts"
import { changedFiles, firstFiles } from "../../bench/incidents/shared/files.ts"
import { SharedTraffic } from "../../bench/incidents/shared/traffic.ts"
import { sleep, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { postgresBin } from "../support/postgres.ts"

type Process = {
  readonly pid: number | undefined
  readonly port: number
  readonly errors: () => string
  readonly exited: Promise<unknown>
  readonly stop: () => Promise<unknown>
  readonly status: (path: string, method?: string) => Promise<number>
}

const hasRedis = spawnSync("redis-server", ["--version"]).status === 0
let backends: Backends

/** Runs a process of the first release, or of the case whose name contains the text. */
async function start(role: string, name?: string): Promise<Process> {
  const of =
    name && (sharedCases.find((candidate) => candidate.name.includes(name)) ?? expect.unreachable(name))
  const cwd = temporaryFolder("immunity-shared-case")
  mkdirSync(join(cwd, "migrations"))
  for (const [path, text] of Object.entries({ ...(await firstFiles()), ...(of && changedFiles(of)) }))
    writeFileSync(join(cwd, path), text)
  const [port = 0] = await freePorts(1)
  const child = spawn(process.execPath, ["service.mjs", role], {
    cwd,
    env: { ...backends.env, PORT: String(port) },
  })
  const exited = once(child, "exit")
  let errors = ""
  child.stderr.on("data", (chunk: Buffer) => {
    errors += chunk
  })
  const stop = (): Promise<unknown> => {
    child.kill("SIGKILL")
    return exited
  }
  onTestFinished(() => stop().then(() => removeFolder(cwd)))
  const status = async (path: string, method = "GET"): Promise<number> => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { method })
    await response.arrayBuffer()
    return response.status
  }
  if (role === "web") await until("the web process", () => status("/healthz"))
  return { pid: child.pid, port, errors: () => errors, exited, stop, status }
}

const untilStatus = (web: Process, path: string, status: number): Promise<unknown> =>
  until(`${path} to return ${status}`, async () => (await web.status(path)) === status, 30_000)

describe.skipIf(!postgresBin || !hasRedis)("the cases of the set shared, without Immunity", () => {
  beforeAll(async () => {
    backends = await startBackends()
  })
  afterAll(() => backends[Symbol.asyncDispose]())

  it("serves every request and confirms orders with the first release", async () => {
    await (await start("migrate")).exited
    const [web, worker] = await Promise.all([start("web"), start("worker")])
    using traffic = new SharedTraffic(web.port, 100)
    await until("100 responses", () => traffic.outcomes.length >= 100)
    await until(
      "an order",
      async () => (await backends.database.query("select bool_or(is_confirmed) from orders")) === "t",
    )
    expect(traffic.outcomes.filter(({ isError }) => isError)).toEqual([])
    expect(web.errors() + worker.errors()).toBe("")
  })

  it.each([
    ["a query starves", "web", "/products", "GET"],
    ["a background job starves", "worker", "/checkout", "POST"],
    ["a timer starves", "web", "/healthz", "GET"],
  ])("%s the old release, which recovers without the new one", async (name, role, path, method) => {
    const [old, fresh] = await Promise.all([start("web"), start(role, name)])
    await until("a failure of the old release", async () => {
      // Sent together, because a request that follows a blocked one arrives when the lock is almost over.
      const trigger = (role === "web" ? fresh : old).status(path, method)
      const [status] = await Promise.all([old.status("/products"), trigger])
      return status === 500
    })
    await fresh.stop()
    await untilStatus(old, "/products", 200)
  })

  it("fails only the old release on an entry of the new cache format", async () => {
    const [old, fresh] = await Promise.all([start("web"), start("web", "cache entry")])
    const statuses = []
    for (const web of [old, fresh, old, fresh]) statuses.push(await web.status("/products/21"))
    expect(statuses).toEqual([200, 200, 500, 200])
  })

  it("logs an error for a job", async () => {
    const [web, worker] = await Promise.all([start("web"), start("worker", "worker logs")])
    await web.status("/checkout", "POST")
    await until("the error", () => worker.errors().includes("TypeError"))
  })

  it("leaks files, connections and memory", async () => {
    const [files, , memory] = await Promise.all(
      ["file descriptors", "database connections", "memory leaks"].map((name) => start("web", name)),
    )
    const openFiles = (): number => readdirSync(`/proc/${files?.pid}/fd`).length
    const residentKb = (): number =>
      Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${memory?.pid}/status`, "utf8"))?.[1])
    const before = { files: openFiles(), kb: residentKb() }
    for (let i = 0; i < 2_000; i++) await memory?.status("/products/1")
    expect(residentKb() - before.kb).toBeGreaterThan(2_000 * 8)
    // A leaked connection is the only kind that has never run a query.
    const unused =
      "select count(*) from pg_stat_activity where backend_type = 'client backend' and query = ''"
    while ((await backends.database.query(unused)) === "0") await sleep(1_000)
    expect(openFiles() - before.files).toBeGreaterThan(15)
  })

  it("fails all requests, or one endpoint, of the new release when the token expires", async () => {
    const webs = await Promise.all([
      start("web"),
      start("web", "all requests fail"),
      start("web", "one endpoint fails"),
    ])
    const statuses = (): Promise<number[]> =>
      Promise.all(webs.flatMap((web) => [web.status("/products"), web.status("/account")]))
    expect(await statuses()).toEqual([200, 200, 200, 200, 200, 200])
    await backends.expireToken(0)
    expect(await statuses()).toEqual([200, 200, 500, 500, 200, 500])
  })

  it.each<[Disturbance, (outcomes: SharedTraffic["outcomes"]) => boolean]>([
    ["database-restart", (outcomes) => outcomes.some(({ isError }) => isError)],
    ["slow-dependency", (outcomes) => outcomes.some(({ ms }) => ms >= 1_500)],
    ["traffic-spike", (outcomes) => outcomes.length > 120],
    ["batch-job", (outcomes) => outcomes.some(({ ms }) => ms > 300)],
  ])("%s is noticeable, and the service recovers", async (kind, isNoticeable) => {
    const web = await start("web")
    using traffic = new SharedTraffic(web.port, 20)
    await backends.disturb(kind, 2_000, traffic)
    await until("its effect", () => isNoticeable(traffic.outcomes), 2_000)
    await untilStatus(web, "/products", 200)
  })

  it("breaks only checkout, on both releases, with the migration", async () => {
    const old = await start("web")
    expect(await old.status("/checkout", "POST")).toBe(200)
    await (await start("migrate", "a migration")).exited
    for (const web of [old, await start("web", "a migration")])
      expect([await web.status("/checkout", "POST"), await web.status("/account")]).toEqual([500, 200])
  })
})
