import { describe, expect, it, vi } from "vitest"
import { sleep, slowMinute } from "../../src/testing/wait.ts"
import { clusterForTests, commandLineOf } from "../support/for-tests.ts"

vi.setConfig({ testTimeout: 4 * slowMinute })

const file = (port: number | undefined) => `version: 1
app: papi
start: flock -n data/lock node server.js
release: sh migrate.sh
processes: { worker: "cp version data/worker.new && mv -f data/worker.new data/worker && exec sleep 600" }
run: { config: env, data: data, drain: 1s, health: { every: 200ms, healthy: 1 } }
regions: [{ name: production, listen: ${port}, strategy: recreate, bake: 0s }]
`

const server = `const { existsSync, readFileSync } = process.getBuiltinModule("fs")
const read = (path) => (existsSync(path) ? readFileSync(path, "utf8") : "")
process.getBuiltinModule("http").createServer((request, response) => request.resume().on("end", () =>
  response.end(JSON.stringify({ version: read("version"), worker: read("data/worker"), migrations: read("data/migrations"), color: process.env.COLOR }))
)).listen(process.env.PORT, "127.0.0.1")`
const migration = 'printf "%s " "$(cat version)$COLOR" >> data/migrations'

const cluster = await clusterForTests(1, ([port]) => file(port))
const run = commandLineOf(cluster)
const request = () => fetch(`http://127.0.0.1:${cluster.ports[1]}/`, { method: "POST", body: "order" })
const served = async () => (await request()).json()
const eventually = (probe: () => Promise<unknown>) =>
  expect.poll(probe, { timeout: 2 * slowMinute, interval: 200 })
const commit = (version: string, files = {}) =>
  cluster.commit(version, "none", { version, "server.js": server, "migrate.sh": migration, ...files })

describe("a singleton application with a worker and migrations", () => {
  let first = ""

  it("is added under the name in its file, and migrates before it starts", async () => {
    cluster.serve()
    first = commit("v1")
    await eventually(async () => (await run("app", "add", cluster.repository)).code).toBe(0)
    await cluster.climb(first, "succeeded")
    await eventually(served).toEqual({ version: "v1", worker: "v1", migrations: "v1 " })
  })

  it("migrates once despite a control-plane crash, and holds requests between the releases", async () => {
    const statuses = new Set<number>()
    let isOver = false
    const traffic = (async () => {
      for (; !isOver; await sleep(20)) {
        const response = await request()
        await response.text()
        statuses.add(response.status)
      }
    })()
    const second = commit("v2", { "migrate.sh": `${migration}; sleep 2` })
    await eventually(served).toMatchObject({ migrations: "v1 v2 " })
    cluster.kill()
    await cluster.climb(second, "succeeded")
    isOver = true
    await traffic
    expect([...statuses]).toEqual([200])
    expect(await served()).toEqual({ version: "v2", worker: "v2", migrations: "v1 v2 " })
  })

  it("keeps serving when a migration fails, and shows its log", async () => {
    await cluster.climb(
      commit("v3", { "migrate.sh": "echo applying 0003; echo no such table; exit 3" }),
      "failed",
    )
    const retried = await run("retry", "papi", "--reason", "test", "--yes")
    expect(retried.code).toBe(5)
    expect(retried.stderr).toContain("| applying 0003")
    expect(await served()).toMatchObject({ version: "v2" })
  })

  it("stops a migration that hangs, and waits until it has exited", async () => {
    commit("v4", { "migrate.sh": "trap 'exit 0' TERM; echo waiting for a lock; sleep 600 & wait" })
    const log = async () => (await run("logs", "papi-release-r5-0")).stdout
    await eventually(log).toContain("waiting for a lock")
    const { code, stderr } = await run("rollback", "papi", "--yes")
    expect([code, stderr]).toEqual([0, expect.stringContaining("is stopped before it has finished")])
    expect((await cluster.timeline()).map(({ title }) => title).slice(0, 4)).toContain(
      "Release command failed",
    )
  })

  it("rolls back by two releases under a lock, after listing the commits and keys", async () => {
    await run("config", "set", "papi", "COLOR=red", "--reason", "test", "--yes")
    await eventually(served).toMatchObject({ version: "v2", color: "red" })
    await run("lock", "add", "papi", "--reason", "incident", "--yes")
    const { code, stderr } = await run("rollback", "papi", "--to", first.slice(0, 7), "--yes")
    expect(code).toBe(0)
    expect(stderr).toMatch(/commit removed: \w+ v2\n.*COLOR/)
    await eventually(served).toEqual({ version: "v1", worker: "v1", migrations: "v1 v2 v2red " })
  })

  it("scales and enters maintenance, with an audit record of each", async () => {
    expect((await run("scale", "papi", "worker=two", "--yes")).code).toBe(2)
    expect((await run("scale", "papi", "worker=0", "--yes")).stdout).toContain("worker 0/0")
    await run("maintenance", "on", "papi", "--message", "Back at noon", "--yes")
    const page = await request()
    expect([page.status, await page.text()]).toEqual([503, expect.stringContaining("Back at noon")])
    const bypass = await run("maintenance", "on", "papi", "--bypass", "--json", "--yes")
    const opened = await fetch(JSON.parse(bypass.stdout).bypass[0], { redirect: "manual" })
    const cookie = opened.headers.getSetCookie()[0]?.split(";", 1)[0] ?? ""
    expect((await fetch(new URL("/", opened.url), { headers: { cookie } })).status).toBe(200)
    expect(await (await request()).text()).toContain("Back at noon")
    await run("maintenance", "off", "papi", "--yes")
    expect(await served()).toMatchObject({ version: "v1" })
    const recorded = (await cluster.timeline()).filter(({ by }) => by !== "immunity").map(({ type }) => type)
    expect(recorded.slice(0, 4)).toEqual([
      "maintenance-ended",
      "maintenance-started",
      "maintenance-started",
      "scaled",
    ])
  })

  it("follows the new rollout when an earlier commit is deployed again", async () => {
    await run("lock", "release", "papi", "--reason", "test", "--yes")
    const { code, stdout } = await run("deploy", "papi", first, "--yes")
    expect(code).toBe(0)
    expect(stdout).not.toContain("papi#1 ")
  })
})
