import { renameSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { beforeAll, describe, expect, it, vi } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { makeWritable } from "../../src/tools/demo/leftovers.ts"
import { clusterForTests, commandLineOf } from "../support/for-tests.ts"

vi.setConfig({ testTimeout: 6 * slowMinute })

/** A pipeline whose monitoring system does not respond. */
const pipeline = ([production]: readonly number[]): string => `version: 1
app: papi
build: { command: node --check server.js }
start: node server.js
run: { health: { path: /healthz, every: 200ms, healthy: 1 }, drain: 1s, keep: 1 }
regions:
  - { name: production, listen: ${production}, size: 2, compare: none, bake: 0s }
metrics:
  http: true
  sources: { prom: { type: prometheus, url: "http://127.0.0.1:9" } }
  list: { load: { source: prom, kind: gauge, query: "load" } }
`

const cluster = await clusterForTests(1, pipeline)
const run = commandLineOf(cluster)

describe("the pool that is kept", () => {
  beforeAll(async () => {
    cluster.serve()
  }, slowMinute)

  const serving = async (): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${cluster.ports[1]}/`)
    await response.arrayBuffer()
    return response.headers.get("x-release") ?? `${response.status}`
  }
  const instances = async () => {
    const { instances: all } = await cluster.agent.observe(["papi"], AbortSignal.timeout(60_000))
    return all.filter(({ state }) => state === "ready").map(({ id }) => id)
  }

  it("takes over the traffic with its configuration while repository, builder, artifacts and metrics are unavailable", async () => {
    const first = cluster.commit("first version", "none")
    await cluster.add()
    await cluster.climb(first, "succeeded")
    const before = await instances()
    const second = cluster.commit("second version", "none")
    await cluster.climb(second, "succeeded")
    expect(await serving()).toBe(second)
    expect(await instances()).toEqual(expect.arrayContaining([...before]))

    renameSync(cluster.repository, `${cluster.repository}.gone`)
    for (const folder of ["git", join("agent", "artifacts"), join("agent", "sources")]) {
      const path = join(cluster.dir, "server", folder)
      makeWritable(path)
      rmSync(path, { recursive: true, force: true })
      // From now on, nothing can be fetched, built or transferred.
      writeFileSync(path, "broken")
    }
    const number = (await cluster.app()).rollouts[0]?.number ?? 0
    await cluster.call("POST", `/v1/apps/papi/rollouts/${number}/rollback`, { reason: "a customer called" })
    await cluster.until("the first version", async () => (await serving()) === first || undefined, slowMinute)
    const view = await cluster.until(
      "the end of the way back",
      async () => {
        const now = await cluster.rollout(number)
        return now.summary.phase === "rolled-back" ? now : undefined
      },
      2 * slowMinute,
    )
    expect(view.back).toEqual({ to: first.slice(0, 7), milliseconds: expect.any(Number) })
    expect((await instances()).sort()).toEqual([...before].sort())
    const why = await run("why", `papi#${number}`)
    expect(why.stdout).toMatch(/rollback all traffic was on [0-9a-f]{7} [0-9.]+s after the decision/)
  })
})
