import { afterAll, expect, it, onTestFinished } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { filesOf, roles } from "./notes-product.ts"
import { openSite } from "./site.ts"
import { dockerWithStandIns } from "./stand-ins.ts"
import { stopDocker } from "./stop-docker.ts"

const engine = await dockerWithStandIns()
afterAll(() => engine?.close())

it.skipIf(!engine)("blames no release for restarts of Docker", { timeout: 15 * slowMinute }, async () => {
  if (!engine) return
  const region = "size: 1, compare: none, strategy: blue-green, bake: 0s"
  const { cluster, text } = await openSite(engine, { keys: roles, region, files: filesOf(1) })
  await cluster.climb(cluster.commit("Version 2", "none", filesOf(2)), "succeeded")
  const status = async () => {
    const { sentence, todo } = await cluster.app()
    return `${sentence} ${todo}`
  }
  const wait = { timeout: 3 * slowMinute }
  const losses = async () => (await cluster.timeline()).filter(({ type }) => type === "instance-crashed")

  for (const round of [1, 2]) {
    const before = (await losses()).length
    const start = stopDocker(engine, "SIGTERM")
    await expect
      .poll(status, wait)
      .toMatch(/container engine on server local is not running.*systemctl start docker/)
    // The first time, the containers are still running because of live-restore.
    if (round === 2) await expect.poll(status, wait).toMatch(/^Outage.*container engine/)
    expect(await status()).not.toMatch(/immunity rollback|push a commit/)
    await start()
    await expect.poll(async () => (await losses()).length, wait).toBeGreaterThan(before)
    await expect.poll(status, wait).toMatch(/^Healthy/)
    await cluster.quiet()
  }
  for (const { title, because } of await losses())
    expect(`${title}: ${because}`).toMatch(/was lost: .*ended with a restart of the container engine/)
  expect(await text("/api/version")).toBe("2 hello")
})

it.skipIf(!engine)(
  "gives no other container the address of an instance that ended with Docker",
  { timeout: 10 * slowMinute },
  async () => {
    if (!engine) return
    // Docker chooses the same ports after each start.
    await stopDocker(engine, "SIGTERM")()
    const region = "size: 1, compare: none, bake: 0s"
    const { text } = await openSite(engine, { keys: roles, region, files: filesOf(1) })
    const portsOf = (filter: string): readonly string[] =>
      engine.command("ps", "--filter", filter, "--format", "{{.Ports}}").match(/\d+(?=->)/g) ?? []
    const former = portsOf("label=immunity.group")
    expect(former.length).toBeGreaterThan(0)

    await stopDocker(engine, "SIGTERM")()
    const ports = ["8000", "8001", "8002", "8003"].flatMap((port) => ["--publish", `127.0.0.1::${port}`])
    engine.command("run", "--detach", "--name", "other", ...ports, "node:24", "sleep", "600")
    onTestFinished(() => void engine.command("rm", "--force", "other"))
    expect(portsOf("name=other")).toHaveLength(4)
    expect(portsOf("name=other").filter((port) => former.includes(port))).toEqual([])
    await expect.poll(() => text("/api/version"), { timeout: 3 * slowMinute }).toBe("1 hello")
  },
)
