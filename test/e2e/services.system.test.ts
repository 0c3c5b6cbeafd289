import { cpSync, existsSync, globSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { installedPrograms, versionOf } from "../../src/data/services/programs.ts"
import { slowMinute, until } from "../../src/testing/wait.ts"
import { processesOf } from "../../src/tools/demo/leftovers.ts"
import { Cluster, git } from "../support/cluster.ts"
import { realEngine } from "../support/engine.ts"
import { commandLineOf, stopAtFirstFailure } from "../support/for-tests.ts"
import { inPart } from "../support/part.ts"
import { suiteOption } from "../support/suite-options.ts"

// Flags: --releases 2, the number of releases as containers.

const initdb = installedPrograms("postgresql").find((path) => path.startsWith("/usr/lib/"))
const major = initdb && Number.parseInt(versionOf(initdb), 10)
const tools = "sh nice flock rm ln grep head tail sed sleep cat chmod mv memcached"
  .split(" ")
  .map((name) => `/usr/bin/${name}`)
const hasPrograms = initdb && installedPrograms("redis").length > 0 && tools.every((path) => existsSync(path))
const postgres = [
  dirname(initdb ?? ""),
  ...globSync(`/usr/lib/postgresql/${major}/lib/{plpgsql,dict_snowball}.so`),
  "/usr/share/postgresql",
  "/usr/lib/locale/C.utf8",
]
const engine = hasPrograms ? await realEngine(undefined, [...tools, ...postgres]) : undefined
afterAll(() => engine?.close())

/** Stand-ins for official images. There is none for Redis, so containers reach the machine's program. */
async function buildImages(): Promise<void> {
  for (const [name, lines] of [
    [
      `postgres:${major}`,
      `ENV PATH=/usr/bin:${dirname(initdb ?? "")}\nRUN echo nobody:x:65534:65534::/:/none >>/etc/passwd`,
    ],
    ["memcached:1", 'USER app\nCMD ["memcached"]'],
  ]) {
    const built = await engine?.build(
      { Dockerfile: `FROM ${engine.base.slice(7)}\n${lines}\n` },
      undefined,
      "Dockerfile",
    )
    if (built?.kind !== "built") throw new Error(built?.because)
    engine?.command("tag", built.digest, `docker.io/library/${name}`)
  }
}

const wait = { timeout: 3 * slowMinute }

const kinds = [
  { kind: "processes", releases: 20, start: "start: node server.js", more: "" },
  {
    kind: "containers",
    releases: Number(suiteOption("releases") ?? 2),
    start: "build: { dockerfile: Dockerfile }",
    more: ", memo: { image: memcached:1, port: 11211 }",
  },
]

describe.skipIf(!engine).for(inPart(kinds))(
  "the services of $kind under steady writes",
  { timeout: 15 * slowMinute },
  ({ kind, releases, start, more }) => {
    if (!engine) return
    stopAtFirstFailure()
    const isContainer = kind === "containers"
    const pipeline = ([sandbox, production]: readonly number[]) => `version: 1
app: papi
${start}
release: node server.js migrate
services: { db: postgresql:${major}, cache: redis${more} }
run: { health: { path: /healthz, every: 200ms, healthy: 1 }, drain: 1s }
regions:
  - { name: sandbox, listen: ${sandbox}, size: 1, bake: 0s }
  - { name: production, listen: ${production}, size: 1, compare: none, bake: 0s }
`
    let cluster: Cluster
    let isWriting = true
    let writer: Promise<void> | undefined
    const acknowledged: number[] = []
    const get = async (path = "/", region = 2) =>
      (
        await fetch(`http://127.0.0.1:${cluster.ports[region]}${path}`, {
          signal: AbortSignal.timeout(20_000),
        })
      ).json()
    const home = (name: string) => join(cluster.dir, "server/agent/services/papi/production", name)
    const containerOf = (name: string) =>
      engine.command("ps", "--quiet", "--filter", `name=papi.production.${name}`).trim()
    const pidOf = (name: string): number =>
      isContainer && name !== "cache"
        ? Number(engine.command("inspect", "--format", "{{.State.Pid}}", containerOf(name)))
        : JSON.parse(readFileSync(join(home(name), "storage/process.json"), "utf8")).pid
    const pids = () => ["db", "cache"].map(pidOf)
    async function immunity(...args: string[]) {
      const { code, stdout, stderr } = await commandLineOf(cluster)(...args)
      expect(code, stdout + stderr).toBe(0)
      return stdout
    }
    /** One that is draining may have exited since it was listed. */
    const killContainers = async (...filter: string[]) => {
      const ids = engine
        .command("ps", "--quiet", ...filter)
        .split("\n")
        .filter(Boolean)
      const kills = await Promise.allSettled(ids.map((id) => engine.call("POST", `/containers/${id}/kill`)))
      expect(kills.map(({ status }) => status)).toContain("fulfilled")
    }
    async function unlock() {
      for (const { id } of (await cluster.app()).locks)
        await cluster.call("POST", `/v1/apps/papi/locks/${id}/release`, { reason: "a test" })
    }
    async function write() {
      for (let id = 1; isWriting; id++, await sleep(50)) {
        const response = await fetch(`http://127.0.0.1:${cluster.ports[2]}/${id}`, {
          method: "POST",
          signal: AbortSignal.timeout(20_000),
        }).catch(() => undefined)
        await response?.body?.cancel()
        if (response?.ok) acknowledged.push(id)
      }
    }
    async function expectNothingLost() {
      const before = acknowledged.length
      await expect.poll(() => acknowledged.length, wait).toBeGreaterThan(before + 10)
      const expected = [...acknowledged]
      const { db, cache } = (await get()) as Record<string, number[]>
      expect([db, cache].map((ids) => expected.filter((id) => !ids?.includes(id)))).toEqual([[], []])
    }

    beforeAll(async () => {
      if (isContainer) await buildImages()
      cluster = await Cluster.open(2, pipeline, { args: ["--engine", isContainer ? engine.socket : "none"] })
      for (const path of globSync("node_modules/{pg,pg-*,pgpass,postgres-*,split2,xtend}"))
        cpSync(path, join(cluster.repository, path), { recursive: true })
    }, 5 * slowMinute)
    afterAll(async () => {
      isWriting = false
      await writer
      expect(await cluster.close()).toEqual([])
    }, 3 * slowMinute)

    it("start before the application, separately for each region", async () => {
      cluster.serve()
      const first = cluster.commit("Open", "none", {
        "server.js": readFileSync("test/support/ledger-app.cjs", "utf8"),
        "package.json": "{}",
        ".dockerignore": ".git\n",
        Dockerfile: `FROM ${engine.base.slice(7)}\nCOPY . ./\nCMD ["node", "server.js"]\n`,
      })
      await cluster.add()
      await cluster.climb(first, "succeeded")
      writer = write()
      await expectNothingLost()
      expect(await get("/", 1)).toEqual({ db: [], cache: [] })
      expect(await get("/host")).toBe(isContainer ? "db" : "127.0.0.1")
      if (isContainer) expect(await get("/memo")).toContain("VERSION")

      expect(await immunity("status", "papi")).toMatch(
        /production: service db \(PostgreSQL [\d.]+\) is ready/,
      )
      const logs = await immunity("logs", "papi")
      expect(logs).toMatch(/papi\.production\.db +\| .*ready to accept connections/)
      expect(logs).toContain("connecting to")
      const { password } = JSON.parse(readFileSync(join(home("db"), "service.json"), "utf8"))
      expect(logs + JSON.stringify(await cluster.timeline())).not.toContain(password)
    })

    it("keep running through releases, rollbacks, a drill and the death of every other process", async () => {
      const before = pids()
      for (let i = 1; i <= releases; i++) {
        await cluster.climb(cluster.commit(`Release ${i}`, "none"), "succeeded")
        if (i % 7 !== 1) continue
        await immunity("rollback", "papi", "--reason", "a test", "--yes")
        await unlock()
      }
      await cluster.quiet()
      await cluster.until(
        "a drill",
        () => cluster.call("POST", "/v1/apps/papi/drill", { region: "production", reason: "a test" }),
        wait.timeout,
      )
      await expect.poll(async () => (await cluster.app()).drills[0]?.state, wait).toBe("passed")
      const observe = () =>
        until("the agent", () => cluster.agent.observe(["papi"], AbortSignal.timeout(20_000)), wait.timeout)
      cluster.kill()
      process.kill(Number((await observe()).router?.pid), "SIGKILL")
      await expectNothingLost()
      process.kill(Number((await observe()).pid), "SIGKILL")
      await observe()
      if (isContainer) await killContainers("--filter", "label=immunity.region=production")
      else
        for (const { pid, name } of processesOf(cluster.dir))
          if (name.endsWith(": node server.js")) process.kill(pid, "SIGKILL")
      await expectNothingLost()
      expect(pids()).toEqual(before)
    })

    it("return after their own death", async () => {
      const before = pids()
      for (const pid of before) process.kill(pid, "SIGKILL")
      if (isContainer) engine.command("kill", containerOf("memo"), containerOf("cache"))
      await expectNothingLost()
      expect(pids().filter((pid) => before.includes(pid))).toEqual([])
      if (isContainer) await expect.poll(() => get("/memo"), wait).toContain("VERSION")
    })

    it("return after a reboot", async () => {
      await cluster.quiet()
      await cluster.plane.end()
      await expect
        .poll(() => processesOf(cluster.dir).map(({ pid }) => process.kill(pid, "SIGKILL")), wait)
        .toEqual([])
      if (isContainer) await killContainers()
      cluster.serve()
      await expectNothingLost()
      await cluster.quiet()
      process.stdout.write(`${kind}: ${acknowledged.length} acknowledged writes, ${releases} releases\n`)
    })

    it("can be exported and imported, and are deleted only by a command after a removal", async () => {
      isWriting = false
      await writer
      const file = join(cluster.dir, "db.sql")
      await immunity("services", "export", "papi", "db", file, "--region", "production")
      await immunity("services", "import", "papi", "db", file, "--region", "sandbox", "--yes")
      await expect.poll(() => get("/", 1), wait).toEqual({ ...((await get()) as object), cache: [] })

      const deletion = ["services", "delete", "papi", "db", "--region", "production", "--yes"]
      expect((await commandLineOf(cluster)(...deletion)).stderr).toContain("has not been stopped")
      if (!isContainer) await expectOwnServicesInPreview()
      await immunity("app", "remove", "papi", "--reason", "a test", "--yes")
      const states = async () =>
        new Set(
          (await cluster.agent.observe(["papi"], AbortSignal.timeout(20_000))).services?.map(
            ({ state }) => state,
          ),
        )
      await expect.poll(states, wait).toEqual(new Set(["stopped"]))
      if (isContainer) expect(engine?.command("ps", "--all")).not.toContain("papi.production.db")
      await immunity(...deletion)
      expect(["db", "cache"].map((name) => existsSync(join(home(name), "storage")))).toEqual([false, true])
    })

    async function expectOwnServicesInPreview() {
      git(cluster.repository, "branch", "idea")
      const [url = ""] =
        /http:\/\/127\.0\.0\.1:\d+(?![\d/])/.exec(await immunity("preview", "papi", "idea")) ?? []
      expect(await (await fetch(url)).json()).toEqual({ db: [], cache: [] })
      const stored = () => globSync(join(cluster.dir, "server/agent/services/papi-idea/preview/*"))
      expect(stored()).toHaveLength(2)
      await immunity("app", "remove", "papi-idea", "--reason", "a test", "--yes")
      await expect.poll(stored, wait).toEqual([])
    }
  },
)
