import { beforeAll, describe, expect, it, vi } from "vitest"
import type { DrillView } from "../../src/api/contract/views.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { clusterForTests, commandLineOf, smallPapi } from "../support/for-tests.ts"

vi.setConfig({ testTimeout: 4 * slowMinute })

const pipeline = ([production]: readonly number[]) =>
  smallPapi(`test: node test.js
regions:
  - { name: production, listen: ${production}, size: 2, traffic: production, bake: 0s }
`)

const cluster = await clusterForTests(1, pipeline)
const run = commandLineOf(cluster)

describe("a drill rebuilds a copy of a region from its artifacts", () => {
  const running = async () =>
    (await cluster.agent.observe(["papi"], AbortSignal.timeout(60_000))).instances.map(({ id }) => id).sort()

  beforeAll(async () => {
    cluster.serve()
    cluster.commit("first version", "none")
    await cluster.add()
    await cluster.until(
      "the first version",
      async () => (await cluster.app()).regions.find(({ serving, ready }) => serving && ready === 2),
      2 * slowMinute,
    )
  }, 4 * slowMinute)

  it("reports the duration, serves no traffic, and leaves nothing behind", async () => {
    const before = await running()
    const drill = await run("drill", "papi", "--region", "production", "--yes", "--json")
    expect(drill.code).toBe(0)
    const result = JSON.parse(drill.stdout) as DrillView
    expect(result).toMatchObject({ number: 1, state: "passed", by: "Mira" })
    expect(result.rebuiltMs).toBeGreaterThan(0)
    expect(result.tookMs).toBeGreaterThanOrEqual(result.rebuiltMs ?? 0)
    expect(await running()).toEqual(before)
    const { regions } = await cluster.app()
    expect(regions[0]?.drill?.sentence).toContain("production was rebuilt from the images of")
    const page = await (await fetch(`${cluster.url}/a/papi`)).text()
    expect(page).toContain("production was rebuilt from the images of")
    const why = await run("why", "papi#1")
    expect(why.stdout).toContain("production was rebuilt from the images of")
  })
})
