import { existsSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { realEngine } from "../../../test/support/engine.ts"
import { placeholder } from "../../core/model/services.ts"
import { ServiceContainers } from "../../providers/containers/service-containers.ts"
import { testFolder } from "../../testing/folders.ts"
import { serviceSpec } from "../../testing/service-specs.ts"
import { restoreServices, saveServices } from "../backup/services.ts"
import { containerOf, containersOf, networkOf } from "./containers.ts"
import { runningService } from "./services.fixture.ts"

const engine = await realEngine()
afterAll(() => engine?.close())

/** Each start adds its argument to a file in both folders. */
const server = `const fs = require("node:fs")
const files = ["/own/starts", "/declared/starts"]
for (const file of files) fs.appendFileSync(file, process.argv[2])
process.on("SIGTERM", () => process.exit())
require("node:http").createServer((_, response) => response.end([...files.map((file) => fs.readFileSync(file)), process.env.KEY].join())).listen(7700)`

const image = "localhost/search:1"
const definition = {
  image,
  port: 7_700,
  volumes: ["/declared"],
  env: { KEY: placeholder("password") },
  args: [],
}

describe.skipIf(!engine)("an image without an engine", { timeout: 600_000 }, () => {
  if (!engine) return

  beforeAll(async () => {
    const Dockerfile = `FROM ${engine.base.slice(7)}\nCOPY server.js ./\nUSER app\nVOLUME /own\nENTRYPOINT ["node", "server.js"]\nCMD ["a"]\n`
    const built = await engine.build({ Dockerfile, "server.js": server }, undefined, "Dockerfile")
    engine.command("tag", built.kind === "built" ? built.digest : built.because, image)
  }, 600_000)

  it("keeps its declared volumes and its own in a new container", async () => {
    const search = await runningService(serviceSpec(definition), engine.socket)
    await search.ready()
    await search.apply({ definition: { ...definition, args: ["b"] }, appliedAt: 1, hasData: true })
    await search.ready()
    const { port, password } = (await search.local()).record
    expect(await (await fetch(`http://127.0.0.1:${port}`)).text()).toBe(`ab,ab,${password}`)
    expect(engine.command("ps", "--format", "{{.Ports}}").trim()).toBe(`127.0.0.1:${port}->7700/tcp`)
  })

  it("publishes no port for an application in containers where other machines might reach it", async () => {
    const { reach } = await new ServiceContainers(engine.socket, "test").loopbackPorts()
    const spec = serviceSpec(definition, { region: "closed", prefersImage: true })
    const search = await runningService(spec, engine.socket)
    await search.ready()
    const { port, password } = (await search.local()).record
    expect(engine.command("ps", "--format", "{{.Ports}}").includes(`:${port}->`)).toBe(reach === "server")
    const page = async () =>
      (await fetch(`http://127.0.0.1:${port}`, { headers: { connection: "close" } })).text()
    expect(await page()).toBe(`a,a,${password}`)
    await search.restartAgent()
    await search.ready()
    expect(await page()).toBe(`a,a,${password}`)
    await search.apply({
      definition: { ...definition, args: ["b"] },
      prefersImage: false,
      appliedAt: 1,
      hasData: true,
    })
    await search.ready()
    expect(engine.command("ps", "--format", "{{.Ports}}")).toContain(`127.0.0.1:${port}->7700/tcp`)
    expect(await page()).toBe(`ab,ab,${password}`)
  })

  it("carries the files outside its volumes into a new container, and into a volume once there is one", async () => {
    const Dockerfile = `FROM ${engine.base.slice(7)}\nCOPY server.js ./\nCOPY seed.db /\nUSER 0\nENTRYPOINT ["node", "server.js"]\nCMD ["a"]\n`
    // It drops its privileges, as the entrypoints of most images do.
    const code = server.replace(
      /\[.*\]/,
      `["/srv/search/index/000001.dat", "/seed.db"]
fs.mkdirSync("/srv/search/index", { recursive: true })
if (!fs.existsSync(files[0])) for (const path of ["/srv/search/index", "/seed.db"]) fs.chownSync(path, 1234, 1234)
process.setuid(1234)`,
    )
    const built = await engine.build(
      { Dockerfile, "server.js": code, "seed.db": "" },
      undefined,
      "Dockerfile",
    )
    engine.command("tag", built.kind === "built" ? built.digest : built.because, "localhost/documents:1")
    const first = { ...definition, image: "localhost/documents:1", volumes: [], env: { KEY: "" } }
    const search = await runningService(serviceSpec(first, { region: "layers" }), engine.socket)
    const { port } = (await search.local()).record
    const starts = async () => (await fetch(`http://127.0.0.1:${port}`)).text()
    const isWarned = {
      state: "ready",
      isCurrent: true,
      problem: expect.stringMatching(/\/srv.*outside its volumes/),
    }
    await search.becomes(isWarned)
    await search.apply({ definition: { ...first, args: ["b"] }, appliedAt: 1, hasData: true })
    await search.becomes(isWarned)
    expect(await starts()).toBe("ab,ab,")

    const staged = testFolder()
    const transfer = { ...(await search.local()), staged, gaps: [], signal: AbortSignal.timeout(300_000) }
    const saved = await saveServices(transfer)
    await search.apply({
      definition: { ...first, args: ["c"], volumes: ["/srv/search"] },
      appliedAt: 2,
      hasData: true,
    })
    await search.becomes({ state: "ready", isCurrent: true })
    expect(await starts()).toBe("abc,abc,")
    expect(readFileSync(join(search.home, "storage/data/%2Fsrv%2Fsearch/index/000001.dat"), "utf8")).toBe(
      "abc",
    )

    await search.services().stopAll()
    await search.restartAgent(async () => {
      engine.clear()
      rmSync(search.home, { recursive: true })
      await restoreServices(transfer, saved, "20270101-000000-abc")
    })
    await search.becomes(isWarned)
    const recovered = (await search.local()).record.port
    expect(await (await fetch(`http://127.0.0.1:${recovered}`)).text()).toBe("abb,abb,")
  })

  it("keeps running when its image moves a volume, until an administrator carries the data over", async () => {
    const tagWith = async (volume: string) => {
      const Dockerfile = `FROM ${engine.base.slice(7)}\nCOPY server.js ./\nUSER app\nVOLUME ${volume}\nENTRYPOINT ["node", "server.js"]\nCMD ["a"]\n`
      const built = await engine.build(
        { Dockerfile, "server.js": server.replace("/own", volume) },
        undefined,
        "Dockerfile",
      )
      engine.command("tag", built.kind === "built" ? built.digest : built.because, "localhost/moving:1")
    }
    await tagWith("/own")
    const spec = serviceSpec(
      { ...definition, image: "localhost/moving:1", env: { KEY: "" } },
      { region: "moves" },
    )
    const search = await runningService(spec, engine.socket)
    const starts = async () => (await fetch(`http://127.0.0.1:${(await search.local()).record.port}`)).text()
    await search.ready()
    await tagWith("/srv/own")
    await search.apply({ appliedAt: 1, hasData: true })
    await search.becomes({
      state: "ready",
      isCurrent: false,
      problem: expect.stringContaining("services apply shop db --region moves --move '/own=/srv/own'"),
    })
    expect(await starts()).toBe("a,a,")
    await search.apply({ appliedAt: 2, hasData: true, volumeMoves: { "/own": "/srv/own" } })
    await expect.poll(() => starts().catch(String), { timeout: 120_000 }).toBe("aa,aa,")
    await search.apply({ appliedAt: 3, hasData: true })
    await expect.poll(() => starts().catch(String), { timeout: 120_000 }).toBe("aaa,aaa,")
  })

  it("keeps its files when its region is renamed", async () => {
    const spec = serviceSpec(
      { ...definition, env: { KEY: "" }, image: "localhost/documents:1", volumes: [] },
      { region: "before" },
    )
    const search = await runningService(spec, engine.socket)
    const { port } = (await search.local()).record
    await search.becomes({ state: "ready" })
    await search
      .services()
      .move("shop", { from: "before", to: "after", undoes: false }, AbortSignal.timeout(300_000))
    await search.apply({ region: "after", hasData: true })
    await search.becomes({ state: "ready" })
    expect(await (await fetch(`http://127.0.0.1:${port}`)).text()).toBe("aa,aa,")
    expect(engine.command("ps", "--all")).not.toContain("shop.before")
  })

  it("keeps its container when it is stopped, and still counts as a user of its network", async () => {
    const search = await runningService(serviceSpec(definition, { region: "resting" }), engine.socket)
    await search.ready()
    await search.apply({ state: "stopped", hasData: true })
    await search.becomes({ state: "stopped" })
    expect(engine.command("ps", "--all")).toContain("shop.resting")
    const service = await search.local()
    const containers = await containersOf(service)
    expect(await containers.hasContainersIn(networkOf(service).name)).toBe(true)
    await containers.remove(containerOf(service), 0)
    expect(await containers.hasContainersIn(networkOf(service).name)).toBe(false)
  })

  it("says why it exits, and leaves nothing behind with its preview", async () => {
    const spec = serviceSpec({ ...definition, volumes: [] }, { region: "preview", isPreview: true })
    const search = await runningService(spec, engine.socket)
    await search.becomes({ state: "failed", problem: expect.stringContaining("ENOENT") })
    await search.apply({ state: "deleted" })
    await expect.poll(search.facts, { timeout: 120_000 }).toBeUndefined()
    expect(existsSync(search.home)).toBe(false)
    expect(engine.command("ps", "--all") + engine.command("network", "ls")).not.toContain("shop.preview")
  })
})
