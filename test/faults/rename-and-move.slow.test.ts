import { renameSync } from "node:fs"
import { join } from "node:path"
import { afterAll, describe, expect, it } from "vitest"
import { sleep, slowMinute } from "../../src/testing/wait.ts"
import { git } from "../support/cluster.ts"
import { clusterForTests, commandLineOf, smallPapi, stopAtFirstFailure } from "../support/for-tests.ts"
import { immunity as run } from "../support/run.ts"

const pipeline = ([port]: readonly number[]): string =>
  smallPapi(`regions:
  - { name: production, listen: ${port}, bake: 0s, compare: none }
`).replace("drain: 1s", "drain: 1s, data: uploads, config: env")

const server = (version: string): string => `const fs = process.getBuiltinModule("fs")
process.getBuiltinModule("http").createServer((request, response) => {
  if (request.method === "POST") fs.writeFileSync("uploads/photo", "")
  response.end(["${version}", process.env.MAIL_KEY, ...fs.readdirSync("uploads")].join(" "))
}).listen(process.env.PORT, "127.0.0.1")
`

const papi = await clusterForTests(1, pipeline)
const immunity = commandLineOf(papi)
const site = `http://127.0.0.1:${papi.ports[1]}/`
const moved = join(papi.dir, "moved")
const why = ["--reason", "test", "--yes"]

const shows = (text: string): Promise<void> =>
  expect.poll(async () => (await fetch(site)).text(), { timeout: slowMinute }).toBe(text)
const suggests = (command: string): Promise<true> =>
  papi.until(command, async () => (await papi.app()).todo.includes(command) || undefined, slowMinute)

/** The failpoints of the control plane's next starts. */
const failpoints: string[] = []

/** Repeats a command while the control plane is killed before and after each of its next appends. */
async function throughKills(appends: number, path: string, body: object): Promise<void> {
  await papi.quiet()
  for (let i = 0; i < appends; i++) failpoints.push("before-append", "after-append")
  const last = papi.starts + failpoints.length + 1
  papi.kill()
  const isDone = async (): Promise<true | undefined> => {
    await papi.call("POST", `/v1/apps/papi/${path}`, { ...body, reason: "test" })
    return papi.starts === last || undefined
  }
  await papi.until("the last start", isDone, 2 * slowMinute)
}

const failures: unknown[] = []
let visits = 0
let isVisiting = true
afterAll(() => {
  isVisiting = false
})

async function visit(): Promise<void> {
  for (; isVisiting; visits++) {
    const body = await fetch(site).then((response) => response.text(), String)
    if (!/^v\d s3cret photo$/.test(body)) failures.push(body)
    await sleep(50)
  }
}

describe("under traffic, an application", { timeout: 4 * slowMinute }, () => {
  stopAtFirstFailure()

  it("has a secret, a file and a preview", async () => {
    papi.serve(() => failpoints.shift())
    await papi.add()
    await papi.call("POST", "/v1/apps/papi/configuration", {
      changes: [{ key: "MAIL_KEY", value: "s3cret", secret: true }],
      reason: "test",
    })
    papi.commit("first", "none", { "server.js": server("v1") })
    await shows("v1 s3cret")
    await fetch(site, { method: "POST" })
    git(papi.repository, "branch", "next")
    expect(await immunity("preview", "papi", "next")).toMatchObject({ code: 0 })
    void visit()
  })

  it("is renamed as its status suggests, although the control plane is killed", async () => {
    const file = pipeline(papi.ports.slice(1)).replace("app: papi", "app: store")
    papi.commit("new name", "none", { "server.js": server("v2"), "immunity.yaml": file })
    await suggests("immunity app rename papi store --reason WHY")
    await throughKills(1, "name", { name: "store" })
    await shows("v2 s3cret photo")
    expect((await immunity("status")).stdout).toMatch(/^store /m)
    expect((await immunity("status", "papi")).stdout).toMatch(/^store /)
  })

  it("keeps its names and keys, and takes none from another application", async () => {
    expect((await immunity("app", "add", papi.repository, "--name", "papi")).stderr).toContain(
      "former name of store",
    )
    expect((await immunity("app", "rename", "store", "papi-next", ...why)).stderr).toContain(
      "belongs to another application",
    )
    const [key, former] = await Promise.all(
      ["store", "papi"].map((name) => immunity("app", "image-key", name)),
    )
    expect(key?.stdout).toBe(former?.stdout)
  })

  it("is given another repository or name only by an administrator of the server", async () => {
    const created = await immunity("token", "create", "team", "--role", "administer", "--app", "store")
    const env = { IMMUNITY_SERVER: papi.url, IMMUNITY_TOKEN: created.stdout.trim() }
    const asTeam = (...args: readonly string[]) => run(["app", ...args, ...why], env)
    expect(await asTeam("source", "store", "--branch", "main")).toMatchObject({ code: 0 })
    expect((await asTeam("source", "store", "--url", "/other")).stderr).toContain("lacks the role")
    expect((await asTeam("rename", "store", "market")).stderr).toContain("lacks the role")
  })

  it("follows a moved repository with its preview, although the control plane is killed", async () => {
    renameSync(papi.repository, moved)
    papi.commit("moved", "none", { "server.js": server("v3") }, moved)
    await suggests("immunity app source store --url URL")
    expect(
      (await immunity("app", "source", "store", "--branch", "typo", "--url", moved, ...why)).stderr,
    ).toContain("has no branch typo")
    await throughKills(2, "source", { url: moved })
    await shows("v3 s3cret photo")
    await papi.until(
      "the preview",
      async () => (await papi.plane.app("papi-next")).source === moved || undefined,
      slowMinute,
    )
  })

  it("does not deploy an unrelated history unasked, and rolls back to a release with its first name", async () => {
    await papi.quiet()
    const other = papi.repositoryOf("other", "examples/papi", pipeline(papi.ports.slice(1)))
    papi.commit("unrelated", "none", { "server.js": server("other") }, other)
    expect((await immunity("app", "add", other, "--name", "store")).stderr).toContain("already added")
    expect((await immunity("app", "source", "store", "--url", other, ...why)).stdout).toContain(
      "does not contain",
    )
    await suggests("To deploy this commit: immunity deploy store")
    const first = git(moved, "rev-parse", "next").trim()
    expect(await immunity("rollback", "store", "--to", first, ...why)).toMatchObject({ code: 0 })
    await shows("v1 s3cret photo")
    isVisiting = false
    expect(failures).toEqual([])
    expect(visits).toBeGreaterThan(0)
  })
})
