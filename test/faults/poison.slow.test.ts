import { join } from "node:path"
import { beforeAll, describe, expect, it, vi } from "vitest"
import { systemClock } from "../../src/providers/clock/system.ts"
import { openStore } from "../../src/store/store.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { phaseOf } from "../support/control-plane.ts"
import { clusterForTests } from "../support/for-tests.ts"

vi.setConfig({ testTimeout: 4 * slowMinute })

const pipeline = (app: string, listen: number): string => `version: 1
app: ${app}
start: node server.js
run: { health: { path: /healthz, every: 200ms, healthy: 1 }, drain: 1s }
regions:
  - { name: production, listen: ${listen}, compare: none, bake: 0s }
metrics: http
`

/** Adds a valid journal entry whose event no version understands. */
async function poison(file: string, app: string): Promise<number> {
  const store = await openStore({ path: file, clock: systemClock })
  const lease = await store.leases.acquire(`app/${app}`, "from the future", 1_000)
  const version = (await store.journal.read(app, 0)).length
  const event = { type: "from-the-future", why: "nobody knows" } as never
  await store.journal.append({
    stream: app,
    expected: version,
    epoch: lease?.epoch ?? 0,
    events: [{ at: Date.now(), by: "N+1", because: "a newer version was here", event }],
    outbox: [],
  })
  await store.close()
  return version + 1
}

const cluster = await clusterForTests(2, ([listen = 0]) => pipeline("papi", listen))

describe("an application whose journal holds an event that cannot be understood", () => {
  let web: string

  const reaches = (commit: string, app: string) =>
    cluster.until(
      `${app} to run`,
      async () => (await phaseOf(cluster.plane, commit, "production", app)) === "succeeded" || undefined,
      2 * slowMinute,
    )

  beforeAll(async () => {
    web = cluster.repositoryOf("web", "examples/papi", pipeline("web", cluster.ports[2] ?? 0))
    cluster.serve()
    await cluster.add()
    await cluster.add(cluster.plane, "web", web)
    const [papi, other] = [cluster.commit("first", "none"), cluster.commit("first", "none", {}, web)]
    await reaches(papi, "papi")
    await reaches(other, "web")
  }, 4 * slowMinute)

  it("is isolated: its traffic is served, its page shows the fix, and other applications continue", async () => {
    await cluster.plane.end("SIGTERM")
    const version = await poison(join(cluster.dir, "server", "immunity.db"), "papi")
    cluster.serve()
    const output = await cluster.until(
      "papi to be set aside",
      async () => (await cluster.app()).problems.find(({ part }) => part === "journal")?.problem,
      2 * slowMinute,
    )
    expect(output).toContain(`event ${version} of papi (from-the-future) cannot be read by this version`)
    expect(output).toMatch(/are suspended; its running instances.*Start the version that wrote the event/)

    await reaches(cluster.commit("second", "none", {}, web), "web")
    expect((await fetch(`http://127.0.0.1:${cluster.ports[1]}/healthz`)).status).toBe(200)
    expect((await cluster.app()).problems.map(({ problem }) => problem)).toEqual([output])

    const refused = cluster.call("POST", "/v1/apps/papi/pause", { reason: "a test" })
    await expect(refused).rejects.toThrow(/409.*set-aside/s)
    for (const page of ["/", "/a/papi", "/a/papi/timeline", "/a/papi/servers"]) {
      const response = await fetch(`${cluster.url}${page}`)
      expect([page, response.status]).toEqual([page, 200])
      if (page === "/a/papi") expect(await response.text()).toContain("are suspended")
    }
  })
})
