import { expect, it, onTestFinished, vi } from "vitest"
import { noUsage } from "../../core/judge/usage/usage-record.ts"
import type { RouterCounters } from "../../ports/counters.ts"
import { systemClock } from "../../providers/clock/system.ts"
import { openStore } from "../../store/store.ts"
import { CounterGrowth } from "../analysis/counter-growth.ts"
import { TrafficRecorder } from "./traffic-recorder.ts"
import { UseInbox } from "./use-inbox.ts"

const router = (boot: string, instances: Readonly<Record<string, number>>): RouterCounters => {
  const counters = Object.entries(instances).map(([id, n]) => [
    id,
    { requests: n, bad: n / 10, latency: [[160, n]] },
  ])
  return {
    boot,
    at: 0,
    routes: {
      "shop/eu": {
        mirror: undefined,
        pools: { r1: Object.fromEntries(counters) },
        failedAt: { "GET /jane": Object.values(instances)[0] ?? 0 },
      },
    },
  }
}

async function setUp() {
  const time = { now: 1_800_000_000_000 }
  const clock = { ...systemClock, now: () => time.now }
  const { traffic, close } = await openStore({ path: ":memory:", clock })
  onTestFinished(close)
  const recorder = new TrafficRecorder(traffic, clock)
  const growth = new CounterGrowth()
  const after = (minutes: number, ...routers: readonly RouterCounters[]): Promise<void> => {
    time.now += minutes * 60_000
    recorder.record(growth.observe(routers, time.now))
    return recorder.save()
  }
  return { time, traffic, after, recorder }
}

it("sums routers, and is not misled by a replaced instance or a restarted router", async () => {
  const { traffic, after } = await setUp()
  await after(1, router("a", { old: 1_000 }), router("b", { old: 500 }))
  await after(1, router("a", { new: 20 }), router("b", { old: 510 }))
  await after(1, router("a", { new: 60 }), router("c", { new: 0 }))
  expect(await traffic.read("shop")).toMatchObject([
    { region: "eu", duration: 60_000, requests: 30, failed: 3, p95Ms: 32.3 },
    { requests: 40, failed: 4 },
  ])
})

it("writes nothing for an idle application", async () => {
  const { traffic, after } = await setUp()
  const add = vi.spyOn(traffic, "add")
  for (let i = 0; i < 3; i++) await after(1, router("a", { one: 100 }))
  expect(add).not.toHaveBeenCalled()
})

it("saves many applications in few writes", async () => {
  const { traffic, after } = await setUp()
  const add = vi.spyOn(traffic, "add")
  for (const requests of [0, 10]) {
    const one = router("a", { one: requests })
    const routes = Object.values(one.routes).flatMap((route) =>
      Array.from({ length: 201 }, (_, i) => [`app-${i}/eu`, route] as const),
    )
    await after(1, { ...one, routes: Object.fromEntries(routes) })
  }
  expect(add).toHaveBeenCalledTimes(2)
  for (const app of ["app-0", "app-200"]) expect(await traffic.read(app)).toMatchObject([{ requests: 10 }])
})

it("keeps the periods of the last ten minutes in memory", async () => {
  const { time, recorder, after } = await setUp()
  for (let i = 0; i < 15; i++) await after(1, router("a", { one: 10 * i }))
  const tally = { requests: 10, failed: 1, latency: [[160, 10]] }
  const periods = recorder.recent("shop", "eu")
  expect(periods).toHaveLength(10)
  expect(periods.at(-1)).toEqual({
    from: time.now - 60_000,
    to: time.now,
    all: tally,
    pools: { 1: tally },
    failedAt: {},
  })
  await after(21)
  expect(recorder.recent("shop", "eu")).toEqual([])
})

it("keeps 24 hours and deletes the rest", async () => {
  const { time, traffic, after } = await setUp()
  for (let i = 0; i < 300; i++) await after(10, router("a", { one: i * 10 }))
  expect(await traffic.read("shop")).toHaveLength(144)
  time.now -= 25 * 3_600_000
  expect(await traffic.read("shop")).toEqual([])
})

it("names failing endpoints only while the application allows paths to be stored", async () => {
  const { traffic, after, recorder } = await setUp()
  await after(1, router("a", { one: 0 }))
  await after(1, router("a", { one: 100 }))
  recorder.allowEndpoints("shop", true)
  await after(1, router("a", { one: 200 }))
  expect((await traffic.read("shop")).map(({ failedAt }) => failedAt)).toEqual([{}, { "GET /jane": 10 }])
})

it("keeps a usage record beyond the traffic history, until it is deleted", async () => {
  const { traffic, after } = await setUp()
  const record = { ...noUsage, errors: { "Error: no disk": { firstPool: 1, latest: [] } } }
  await traffic.saveUsage("shop", "eu", noUsage)
  await traffic.saveUsage("shop", "eu", record)
  await after(3 * 24 * 60)
  expect([await traffic.readUsage("shop", "eu"), await traffic.readUsage("shop", "us")]).toEqual([
    record,
    undefined,
  ])
  await traffic.saveUsage("shop", "eu", undefined)
  expect(await traffic.readUsage("shop", "eu")).toBeUndefined()
})

it("takes each use once, by its own clock, and none from before it started", () => {
  const inbox = new UseInbox()
  const use = {
    endpoint: "POST /notes",
    pool: 1,
    client: 1,
    origin: 1,
    isBrowser: true,
    states: ["status:403"],
  }
  const read = (now: number, ...times: number[]) => {
    const uses = times.map((at) => ({ ...use, id: at, at: at + 7 }))
    return [
      ...inbox.read(
        [{ boot: "a", at: now + 7, routes: { "shop/eu": { pools: {}, mirror: undefined, uses } } }],
        now,
      ),
    ]
  }
  expect([read(1_000, 900), read(2_000, 900, 1_500)]).toEqual([[], []])
  inbox.setCompared("shop", "eu", ["POST /notes"])
  expect(read(3_000, 900, 1_500, 2_500)).toEqual(["shop/eu"])
  expect(inbox.take("shop", "eu").uses.map(({ at }) => at)).toEqual([1_500, 2_500])
})
