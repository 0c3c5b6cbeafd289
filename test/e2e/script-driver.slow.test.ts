import { readdirSync, rmSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { beforeAll, describe, expect, it, vi } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { clusterForTests, smallPapi } from "../support/for-tests.ts"
import { immunity } from "../support/run.ts"

vi.setConfig({ testTimeout: 4 * slowMinute })

const driver = resolve("examples/drivers/processes/driver.mjs")

const pipeline = ([production]: readonly number[]) =>
  smallPapi(`regions:
  - { name: production, listen: ${production}, size: 2, compare: none, bake: 0s }
`)

const cluster = await clusterForTests(1, pipeline, { args: ["--compute", "script", "--driver", driver] })

describe("instances of a driver that is a script", () => {
  beforeAll(async () => {
    cluster.serve()
  }, slowMinute)

  it("serve traffic, are replaced without a failed request, and keep their log", async () => {
    const first = cluster.commit("first version", "none")
    await cluster.add()
    await cluster.climb(first, "succeeded")
    const failed: string[] = []
    let requestCount = 0
    let over = false
    const users = (async () => {
      while (!over) {
        const response = await fetch(`http://127.0.0.1:${cluster.ports[1]}/`).catch((error) => String(error))
        requestCount++
        // The application itself sometimes responds with 500; errors of the router are 502 and above.
        if (typeof response === "string" || response.status > 500) failed.push(String(response))
        await new Promise((resolve) => setTimeout(resolve, 20))
      }
    })()
    const second = cluster.commit("second version", "none")
    await cluster.climb(second, "succeeded")
    over = true
    await users
    expect([requestCount > 10, failed]).toEqual([true, []])
    const { instances } = await cluster.agent.observe(["papi"], AbortSignal.timeout(60_000))
    expect(instances.filter(({ state }) => state === "ready").length).toBeGreaterThanOrEqual(2)
    const homes = readdirSync(join(cluster.dir, "server", "agent", "driver", "instances"))
    expect(homes.sort()).toEqual(instances.map(({ id }) => id).sort())
  })

  it("without capacity for a second pool pauses the rollout, which resumes when there is capacity", async () => {
    const folder = join(cluster.dir, "server", "agent", "driver")
    // Two instances serve and two kept ones can be replaced, which still leaves one place too few.
    writeFileSync(join(folder, "most-instances"), "3")
    await cluster.until(
      "the room to be known",
      async () => {
        const { capacity } = await cluster.agent.observe(["papi"], AbortSignal.timeout(60_000))
        return capacity?.instances?.total === 3 || undefined
      },
      slowMinute,
    )
    const third = cluster.commit("third version", "none")
    const waiting = await cluster.until(
      "it to wait for room",
      async () => (await cluster.app()).regions[0]?.active?.wait,
      2 * slowMinute,
    )
    expect(waiting.for).toMatch(
      /^capacity: the servers have capacity for [01] more instances \(limit 3\), but the rollout needs 2 new/,
    )
    rmSync(join(folder, "most-instances"))
    await cluster.climb(third, "succeeded")
    expect((await cluster.app()).locks).toEqual([])
  })

  it("are checked by immunity driver check, which sets an exit code", async () => {
    const well = await immunity(["driver", "check", driver, "--only", "protocol", "--json"])
    expect([well.code, JSON.parse(well.stdout)]).toMatchObject([0, { ok: true, kept: 5, broken: 0 }])
    const none = await immunity(["driver", "check", "/usr/bin/true", "--only", "protocol"])
    expect(none.code).toBe(5)
    expect(none.stdout).toMatch(
      /failed +protocol +reports its name[\s\S]*found: .*[\s\S]*impact: [\s\S]*fix: /,
    )
    expect((await immunity(["driver", "check", "package.json"])).code).toBe(2)
  })
})
