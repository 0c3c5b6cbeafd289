import { setTimeout } from "node:timers/promises"
import { afterAll, describe, expect, it, onTestFinished } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { processesOf } from "../../src/tools/demo/leftovers.ts"
import { phaseOf } from "../support/control-plane.ts"
import { inPart } from "../support/part.ts"
import { filesOf, roles } from "./notes-product.ts"
import { groupsIn, openSite } from "./site.ts"
import { dockerWithStandIns } from "./stand-ins.ts"
import { stopDocker } from "./stop-docker.ts"

const engine = await dockerWithStandIns()
afterAll(() => engine?.close())

describe.skipIf(!engine)("SIGKILL during the release of a group", () => {
  if (!engine) return

  const containers = (...filters: readonly string[]) =>
    engine
      .command("ps", "--all", "--format", "{{.Names}}", ...filters.flatMap((one) => ["--filter", one]))
      .split("\n")
      .filter(Boolean)

  it.for(inPart(["a container", "the agent", "Docker"]))(
    "of %s leaves no orphan and loses no write",
    { timeout: 20 * slowMinute },
    async (victim) => {
      const { cluster, site, text, unlock } = await openSite(engine, {
        keys: roles,
        region: "compare: none, bake: 4s",
        files: filesOf(1),
      })
      const acknowledged: string[] = []
      const writing = new AbortController()
      onTestFinished(() => writing.abort())
      const writer = (async () => {
        for (let count = 0; !writing.signal.aborted; count++) {
          const init = { method: "POST", signal: AbortSignal.timeout(5_000) }
          const response = await fetch(`${site}/api/any/notes/n${count}`, init).catch(() => undefined)
          if (response?.ok) acknowledged.push(`n${count}`)
          await Promise.all([response?.arrayBuffer().catch(() => undefined), setTimeout(100)])
        }
      })()
      const steps = {
        created: async (commit: string) => containers(`label=immunity.release=${commit}`).length > 0,
        "partly started": async (commit: string) =>
          containers(`label=immunity.release=${commit}`, "status=running").length > 0,
        serving: async (commit: string) =>
          ["shifting", "baking"].includes(await phaseOf(cluster.plane, commit)),
        succeeded: async (commit: string) => (await phaseOf(cluster.plane, commit)) === "succeeded",
      }

      for (const [index, [step, isReached]] of Object.entries(steps).entries()) {
        const commit = cluster.commit(step, "none", filesOf(index + 2))
        await cluster.until(
          `the step "${step}"`,
          async () => (await isReached(commit)) || undefined,
          4 * slowMinute,
        )
        if (victim === "Docker") await stopDocker(engine, "SIGKILL")()
        else if (victim === "the agent")
          for (const { pid, name } of processesOf(cluster.dir))
            name.includes("main.js agent") && process.kill(pid, "SIGKILL")
        else {
          const [name] = [
            ...containers(`label=immunity.release=${commit}`, "status=running"),
            ...containers("status=running"),
          ]
          engine.command("kill", name ?? "")
        }
        await cluster.climb(commit, ["succeeded", "failed", "rolled-back"])
        await cluster.quiet()
        await unlock()

        const known = async () =>
          (await cluster.agent.observe(["papi"], AbortSignal.timeout(10_000))).instances
        await cluster.until(
          `no orphan after "${step}"`,
          async () => {
            const instances = await known()
            const isWhole =
              instances.every(({ state }) => state === "ready") &&
              containers("status=running").length === containers().length
            return (
              (isWhole && String(instances.map(({ id }) => id).sort()) === String(groupsIn(engine))) ||
              undefined
            )
          },
          2 * slowMinute,
        )
        await expect.poll(() => text("/api/version"), { timeout: slowMinute }).toMatch(/^\d hello$/)
      }

      writing.abort()
      await writer
      const stored = (await text("/api/any/notes")).split("\n")
      expect(acknowledged.length).toBeGreaterThan(50)
      expect(acknowledged.filter((note) => !stored.includes(note))).toEqual([])
    },
  )
})
