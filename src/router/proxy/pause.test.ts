import { describe, expect, it } from "vitest"
import { sleep, until } from "../../testing/wait.ts"
import { fetchFrom, instance, named, pool, routeTo, TestRouter } from "../router.fixture.ts"

/** An instance that responds only when the test allows it. */
async function slowly(name: string) {
  const waiting: (() => void)[] = []
  const copy = await instance((_, response) => {
    waiting.push(() => response.end(name))
  })
  return { ...copy, waiting, finish: () => waiting.splice(0).forEach((end) => void end()) }
}

async function putTable(
  router: TestRouter,
  generation: number,
  routes: readonly unknown[],
  pauseMs?: number,
) {
  const result = await router.control("PUT", "/table", { app: "papi", epoch: 1, generation, routes, pauseMs })
  expect(result).toMatchObject({ status: 200 })
}

/** A router reports the second table as soon as it holds requests for it. */
const untilPaused = (router: TestRouter): Promise<true> =>
  until("the pause", async () => (await router.state()).apps.papi?.generation === 2)

for (const workers of [0, 2])
  describe(`a swap with a pause (${workers} workers)`, () => {
    it("lets the new release respond only after the old one has drained, without failures", async () => {
      const [old, fresh] = [await slowly("old"), await named("fresh")]
      const router = await TestRouter.open({}, { workers })
      await putTable(router, 1, [routeTo([pool("r1", 100, old)])])
      const address = await router.address()
      const under = fetchFrom(address)
      await until("the request", () => old.seen.length === 1)
      let swapped = false
      const swap = putTable(router, 2, [routeTo([pool("r2", 100, fresh)])], 30_000).then(() => {
        swapped = true
      })
      await untilPaused(router)
      const held = Array.from({ length: 5 }, () => fetchFrom(address, { method: "POST", body: "x" }))
      // A request that was not held would arrive in this time.
      await sleep(200)
      expect([swapped, old.seen.length, fresh.seen.length]).toEqual([false, 1, 0])
      old.finish()
      expect((await under).body).toBe("old")
      for (const one of await Promise.all(held)) expect(one).toMatchObject({ status: 200, body: "fresh" })
      await swap
      expect(old.seen).toHaveLength(1)
    })

    it("waits no longer than the configured limit", async () => {
      const [old, fresh] = [await slowly("old"), await named("fresh")]
      const router = await TestRouter.open({}, { workers })
      await putTable(router, 1, [routeTo([pool("r1", 100, old)])])
      const address = await router.address()
      const under = fetchFrom(address)
      await until("the request", () => old.seen.length === 1)
      await putTable(router, 2, [routeTo([pool("r2", 100, fresh)])], 300)
      expect((await fetchFrom(address)).body).toBe("fresh")
      old.finish()
      expect((await under).body).toBe("old")
    })
  })

describe("requests that wait for a swap", () => {
  it("are limited, and excess requests are rejected immediately", async () => {
    const [old, fresh] = [await slowly("old"), await named("fresh")]
    const router = await TestRouter.open({ mostHeld: 2 })
    await putTable(router, 1, [routeTo([pool("r1", 100, old)])])
    const address = await router.address()
    const under = fetchFrom(address)
    await until("the request", () => old.seen.length === 1)
    const swap = putTable(router, 2, [routeTo([pool("r2", 100, fresh)])], 30_000)
    await untilPaused(router)
    const requests = Array.from({ length: 5 }, () => fetchFrom(address))
    await until("a refusal", async () => {
      const own = (await router.stats()).routes["papi/prod"]?.own
      return own?.paused === 3
    })
    old.finish()
    const responses = (await Promise.all(requests)).map(({ status }) => status).sort()
    expect(responses).toEqual([200, 200, 503, 503, 503])
    await Promise.all([under, swap])
  })
})
