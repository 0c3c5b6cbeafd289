import { expect, it } from "vitest"
import type { Agent } from "../../ports/agent.ts"
import type { Dependencies } from "../dependencies.ts"
import { UserErrors } from "./user-errors.ts"

/**
 * Reports and traffic after these router readings. `refused`: the router rejected all requests itself, so no
 * pool counted them.
 */
async function after(
  counts: readonly (readonly [requests: number, bad: number, boot?: string, instance?: string])[],
  refused = false,
  otherApps = 0,
) {
  const until = new AbortController()
  let now = 0
  let requestCount = 0
  const agent = {
    counters: async (apps: readonly string[]) => {
      if (!apps.includes("papi")) return { boot: "b1", at: now, routes: {} }
      const [requests, bad, boot = "b1", instance = "papi-1"] = counts[requestCount++] ?? [0, 0]
      const counted = { requests, bad, latency: [] }
      return {
        boot,
        at: now,
        routes: {
          "papi/prod": {
            pools: { r1: refused ? {} : { [instance]: counted } },
            mirror: undefined,
            interventions: [{ cause: "redirect-loop", count: 4, lastAt: 0, clients: [1, 2, 3] }],
            ...(refused ? { all: counted } : {}),
          },
          "papi/prod/preview": {
            pools: { r2: { "papi-2": { ...counted, bad: requests } } },
            mirror: undefined,
          },
        },
      }
    },
  }
  const errors = new UserErrors({
    agents: new Map([["local", agent as unknown as Agent]]),
    pace: { errors: 10_000, call: 1_000 } as Dependencies["pace"],
    clock: {
      now: () => now,
      mono: () => now,
      sleep: async (forMs: number, signal?: AbortSignal) => {
        if (forMs !== 10_000)
          return new Promise((resolve) => signal?.addEventListener("abort", () => resolve()))
        now += forMs
        if (requestCount >= counts.length) until.abort()
        return undefined
      },
    } as Dependencies["clock"],
    log: {
      info: () => undefined,
      warn: () => undefined,
      error: () => undefined,
    } as unknown as Dependencies["log"],
  })
  const apps = ["papi", ...Array.from({ length: otherApps }, (_, i) => `app${i}`)]
  await errors.watch(() => apps, until.signal)
  const reported = new Map([...errors.of("papi")].map(([region, { message }]) => [region, message]))
  return { reported, traffic: errors.traffic("papi"), errors }
}

const reportedAfter = async (...given: Parameters<typeof after>) => (await after(...given)).reported

it("reports failing requests even without a comparison or an instance", async () => {
  const counts = [
    [100, 0],
    [600, 110],
  ] as const
  const reported = new Map([["prod", "22% of 500 requests failed in the last 10s"]])
  expect(await reportedAfter(counts)).toEqual(reported)
  expect(await reportedAfter(counts, true)).toEqual(reported)
})

it("knows whether the errors began before or after a given time", async () => {
  const { errors } = await after([
    [0, 0],
    [100, 1],
    [200, 80],
    [300, 160],
  ])
  expect([15_000, 25_000].map((time) => errors.beganAfter("papi", "prod", time))).toEqual([true, false])
})

it("ignores occasional failures and counts from before a router restart", async () => {
  expect(
    (
      await reportedAfter([
        [100, 0],
        [1_100, 40],
      ])
    ).size,
  ).toBe(0)
  expect(
    (
      await reportedAfter([
        [100, 0],
        [104, 4],
      ])
    ).size,
  ).toBe(0)
  expect(
    (
      await reportedAfter([
        [500, 400],
        [10, 0, "b2"],
        [90, 0, "b2"],
      ])
    ).size,
  ).toBe(0)
})

it("errors that have stopped are no longer reported", async () => {
  expect(
    (
      await reportedAfter([
        [100, 0],
        [600, 110],
        [700, 110],
      ])
    ).size,
  ).toBe(0)
})

it("traffic totals are monotonic across counter resets", async () => {
  const { traffic } = await after([
    [500, 400],
    [600, 410],
    [10, 1, "b2"],
    [90, 2, "b2"],
  ])
  expect(traffic).toEqual(new Map([["prod", { requests: 180, bad: 11 }]]))
})

it("counts the interval in which an instance is replaced", async () => {
  const { traffic } = await after([
    [500, 0],
    [40, 30, "b1", "papi-3"],
  ])
  expect(traffic).toEqual(new Map([["prod", { requests: 40, bad: 30 }]]))
})

it("reports failing requests within a minute among ten thousand applications", async () => {
  const reported = await reportedAfter(
    [
      [100, 0],
      [600, 110],
    ],
    false,
    9_999,
  )
  expect(reported.get("prod")).toBe("22% of 500 requests failed in the last 50s")
})

it("keeps reporting an outage between the requests of a few users, until some succeed", async () => {
  const outage = Array.from({ length: 24 }, (_, i) => [Math.floor(i / 3), Math.floor(i / 3)] as const)
  expect((await reportedAfter(outage)).get("prod")).toMatch(/^100% of 7 requests failed/)
  expect((await reportedAfter([...outage, [8, 7]])).size).toBe(1)
  expect((await reportedAfter([...outage, [12, 7]])).size).toBe(0)
})

it("keeps reporting the first errors of an outage through a pause between requests", async () => {
  const counts = [
    [0, 0],
    [47, 0],
    [62, 15],
    [63, 15],
  ] as const
  expect((await reportedAfter(counts)).size).toBe(1)
  expect((await reportedAfter([...counts, [68, 15]])).size).toBe(0)
})

it("reports what the router itself did while that is recent, without counting it as failed requests", async () => {
  const readings = (count: number) => after(Array.from({ length: count }, (_, i) => [100 * i, 0] as const))
  const { errors, reported } = await readings(2)
  expect(errors.interventions("papi")).toMatchObject([
    { region: "prod", cause: "redirect-loop", level: "errors" },
  ])
  expect(reported.size).toBe(0)
  expect((await readings(32)).errors.interventions("papi")).toEqual([])
})
