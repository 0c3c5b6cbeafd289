import { expect, it, vi } from "vitest"
import { systemClock } from "../../providers/clock/system.ts"
import { served } from "../../testing/core-scenarios.ts"
import { defaultPace } from "../dependencies.ts"
import { ProcessRecorder } from "./process-recorder.ts"
import { watchedPolicy } from "./watched-service.fixture.ts"

function setUp(more = {}) {
  const world = served(watchedPolicy({ processes: [{ name: "jobs", start: "work", size: 1 }], ...more }))
  const live = { now: 0, megabytes: 100, log: "" }
  const log = vi.fn(async (_: unknown, from: number, max: number) => {
    const text = live.log.slice(from, from + max)
    return { text, next: Math.min(from, live.log.length) + text.length }
  })
  const clock = { ...systemClock, now: () => live.now }
  const recorder = new ProcessRecorder({
    clock,
    pace: defaultPace,
    agents: new Map([["local", { log } as never]]),
  })
  async function readFor(seconds: number, change = () => {}) {
    const points = []
    for (let i = 0; i < seconds / 10; i++) {
      live.now += 10_000
      change()
      const instances = world
        .instances("prod")
        .map(({ id }) => ({ id, startedAt: 0, memory: live.megabytes * 1024 ** 2, logSize: live.log.length }))
      const servers = new Map([["local", { instances } as never]])
      points.push(
        ...(await recorder.read(world.state, { servers, problems: {} }, AbortSignal.timeout(5_000))),
      )
    }
    return points
  }
  return { live, log, recorder, readFor }
}

it("stores nothing and reads no log while an application is idle", async () => {
  const { log, readFor } = setUp()
  expect(await readFor(60)).toHaveLength(2)
  log.mockClear()
  expect(await readFor(3_600)).toEqual([])
  expect(log).not.toHaveBeenCalled()
})

it("stores a bounded amount for a process that grows and logs ever new errors", async () => {
  const { live, readFor } = setUp()
  let count = 0
  const word = () => [...String(count++)].map((digit) => "bcdfghjklm"[Number(digit)]).join("a")
  const points = await readFor(3_600, () => {
    live.megabytes *= 1.01
    for (let i = 0; i < 50; i++) live.log += `Error: ${word()}a cannot be handled ${"very ".repeat(100)}\n`
  })
  expect(points).toHaveLength(2 * 60)
  expect(JSON.stringify(points).length).toBeLessThan(64 * 1024)
})

it("counts the errors that workers log, but not those of web instances", async () => {
  const { live, recorder, readFor } = setUp()
  await readFor(10)
  const points = await readFor(60, () => {
    live.log += "Error: the receipt cannot be rendered\n".repeat(4)
  })
  expect(recorder.recent("prod").map(({ process, errors }) => [process, Object.values(errors)])).toEqual(
    Array(6).fill(["jobs", [4]]),
  )
  expect(points.map(({ process, errors = {} }) => [process, Object.values(errors)])).toEqual([["jobs", [24]]])
})

it("reads no log if the application has turned log_errors off", async () => {
  const { live, log, readFor } = setUp({ signals: { enabled: [], history: true, accept: [] } })
  await readFor(120, () => {
    live.log += "Error: Jane has no address\n"
  })
  expect(log).not.toHaveBeenCalled()
})
