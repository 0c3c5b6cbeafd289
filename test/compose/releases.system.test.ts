import { afterAll, describe, expect, it } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { api, composeFile, filesOf, roles } from "./notes-product.ts"
import { openSite } from "./site.ts"
import { dockerWithStandIns } from "./stand-ins.ts"

const engine = await dockerWithStandIns()
afterAll(() => engine?.close())

describe.skipIf(!engine)("a product that runs from its Compose file", () => {
  if (!engine) return

  const imageOf = (service: string) =>
    new Set(
      engine.command("ps", "--filter", `name=_${service}$`, "--format", "{{.Image}}").trim().split("\n"),
    )

  it("keeps its data, rebuilds only what has changed, and names the container at fault", {
    timeout: 15 * slowMinute,
  }, async () => {
    const { cluster, text, immunity, unlock } = await openSite(engine, {
      keys: roles,
      region: "compare: none, bake: 20s",
      files: filesOf(1),
    })
    expect(await text("/")).toContain("Notes 1")
    expect(await text("/api/any/notes/milk", "POST")).toBe("milk\n")
    await expect.poll(() => text("/api/any/bot")).toBe("bot 1 saw 1 hello\n")

    const { "web/index.html": _, ...onlyApi } = filesOf(2)
    await cluster.climb(cluster.commit("Change the API", "none", onlyApi), "succeeded")
    expect(await text("/api/any/notes")).toBe("milk\n")
    expect([imageOf("web").size, imageOf("proxy").size, imageOf("api").size]).toEqual([1, 1, 2])
    await expect.poll(() => text("/api/any/bot")).toBe("bot 1 saw 1 hello\nbot 2 saw 2 hello\n")

    expect(await immunity("run", "papi", "--service", "api", "--", "cat", "notes/all")).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("milk"),
    })
    expect((await immunity("logs", "papi")).stdout).toMatch(/proxy │ .*"POST|proxy │ .*"GET/)

    const broken = cluster.commit("Break the API", "none", {
      "api/api.js": 'throw new Error("no such column")',
    })
    await cluster.climb(broken, ["failed", "rolled-back"])
    expect((await cluster.rollout(3)).summary.sentence).toMatch(
      /its container api exited with code 1: Error: no such column/,
    )
    expect(await text("/api/any/notes")).toBe("milk\n")
    await unlock()

    const crashing = cluster.commit("Crash later", "none", {
      "api/api.js": api(2, 'if (what === "crash") process.exit(3)'),
    })
    await cluster.climb(crashing, "baking")
    await cluster.until(
      "the rollback",
      async () => {
        await text("/api/any/crash").catch(() => undefined)
        return (await cluster.rollout(4)).summary.word === "Rolled back" || undefined
      },
      4 * slowMinute,
    )
    expect((await cluster.rollout(4)).summary).toMatchObject({
      word: "Rolled back",
      sentence: expect.stringContaining("its container api exited with code 3"),
    })
    await unlock()

    const renamed = composeFile.replaceAll('"notes:', '"files:').replace("  notes:", "  files:")
    const losing = cluster.commit("Rename the volume", "none", {
      "compose.yml": renamed,
      "api/api.js": api(2),
    })
    const halted = await cluster.until(
      "the halt",
      async () => (await cluster.rollout(5)).summary.word === "Halted" || undefined,
      2 * slowMinute,
    )
    expect(halted).toBe(true)
    const accepted = await immunity(
      "accept",
      "papi#5",
      "move folder volumes/notes to volumes/files",
      "--reason",
      "x",
      "--yes",
    )
    expect(accepted, accepted.stderr).toMatchObject({ code: 0 })
    await cluster.climb(losing, "succeeded")
    expect(await text("/api/any/notes")).toBe("milk\n")
  })
})
