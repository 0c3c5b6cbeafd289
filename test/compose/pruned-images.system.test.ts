import { afterAll, expect, it } from "vitest"
import { testFolder } from "../../src/testing/folders.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { filesOf, roles } from "./notes-product.ts"
import { openSite } from "./site.ts"
import { dockerWithStandIns } from "./stand-ins.ts"

const engine = await dockerWithStandIns()
afterAll(() => engine?.close())

it.skipIf(!engine)(
  "rolls back after docker system prune, with a rebuild and then from the backup",
  { timeout: 20 * slowMinute },
  async () => {
    if (!engine) return
    // Tags stand in for a registry, from which the base images would be pulled again.
    const bases = ["node:24", "nginx:1"].map((name) => {
      const id = engine.command("inspect", "--format={{.Id}}", name).trim()
      engine.command("run", "--detach", "--network=none", "--entrypoint=sleep", id, "3600")
      return { name, id }
    })
    const region = "size: 1, compare: none, strategy: blue-green, bake: 0s"
    const { cluster, text, immunity, unlock } = await openSite(engine, {
      keys: roles,
      region,
      files: filesOf(1),
    })
    const run = async (...args: string[]) => {
      const { code, stdout, stderr } = await immunity(...args)
      expect(code, stdout + stderr).toBe(0)
      return stdout + stderr
    }
    const titles = async () => (await cluster.timeline()).map(({ title }) => title)
    async function releaseAndPrune(version: number, before?: () => Promise<unknown>) {
      await cluster.climb(cluster.commit(`Version ${version}`, "none", filesOf(version)), "succeeded")
      await before?.()
      await cluster.call("POST", "/v1/apps/papi/regions/production/release-pools", { reason: "done" })
      await expect
        .poll(() => cluster.call<unknown[]>("GET", "/v1/apps/papi/servers"), { timeout: 2 * slowMinute })
        .toHaveLength(2)
      // No rebuild may begin before the base images have their names again.
      cluster.plane.signal("SIGSTOP")
      engine?.command("system", "prune", "--all", "--force")
      for (const { name, id } of bases) engine?.command("tag", id, name)
      cluster.plane.signal("SIGCONT")
    }
    await text("/api/any/notes/kept", "POST")

    await releaseAndPrune(2)
    await expect
      .poll(titles, { timeout: slowMinute })
      .toContainEqual(expect.stringMatching(/^Recovering the image/))
    const output = await run("rollback", "papi", "--reason", "x", "--yes")
    expect(output).toMatch(/the image of \w+ (is no longer on server local|was lost and built again)/)
    expect([await text("/api/version"), await text("/api/any/notes")]).toEqual(["1 hello", "kept\n"])
    expect(await titles()).toContainEqual(expect.stringMatching(/^The image of \w+ was built again$/))

    await unlock()
    await run("backup", "set", testFolder())
    await releaseAndPrune(3, () => run("backup", "now"))
    await expect
      .poll(titles, { timeout: 5 * slowMinute })
      .toContainEqual(expect.stringMatching(/^The image of \w+ is back$/))
    await run("rollback", "papi", "--reason", "x", "--yes")
    expect(await text("/api/version")).toBe("1 hello")
    await unlock()
  },
)
