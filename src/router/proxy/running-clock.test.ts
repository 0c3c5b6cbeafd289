import { expect, it } from "vitest"
import { until } from "../../testing/wait.ts"
import { fetchFrom, instance, pool, routeTo, TestRouter } from "../router.fixture.ts"
import { RunningClock } from "./running-clock.ts"

it("counts time between ticks but not process suspension", () => {
  const time = new RunningClock(250)
  const now = performance.now()
  const first = time.tick(now + 260)
  expect(time.tick(now + 510) - first).toBeCloseTo(250)
  const before = time.lived
  expect(time.tick(now + 60_000) - before).toBeCloseTo(500)
  expect(time.tick(now + 60_300) - before).toBeCloseTo(800)
})

it("a suspended router does not count the delay as an instance timeout", async () => {
  const slow = await instance((_, response) => {
    setTimeout(() => response.end("well"), 300)
  })
  const router = await TestRouter.open({ answer: 1_000 })
  await router.route(routeTo([pool("r1", 100, slow)]))
  const pending = fetchFrom(await router.address())
  await until("the request", () => slow.seen.length === 1)
  // Blocks the whole process: instance, router and user.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2_000)
  expect(await pending).toMatchObject({ status: 200, body: "well" })
})
