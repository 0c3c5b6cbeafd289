import { Durations } from "../../src/telemetry/durations.ts"
import { telemetry } from "../../src/telemetry/telemetry.ts"
import type { CoreWorld } from "../../src/testing/core-world.ts"

/** The text of `GET /metrics` for applications with these journals, read twice so that counters have grown. */
export async function measured(worlds: readonly CoreWorld[]): Promise<() => Promise<string>> {
  const byName = new Map(worlds.map((world) => [world.state.app, world]))
  const appends = new Durations([0.01, 0.1])
  let requests = 0
  let listener: (event: never) => void = () => undefined
  const engine = {
    apps: () => [...byName.keys()],
    state: (app: string) => byName.get(app)?.state,
    version: () => 1,
    conditions: () => [{ kind: "requests-failing", region: "prod3", message: "12% of 500 requests failed" }],
    traffic: () => new Map([["prod3", { requests: requests * 100, bad: requests }]]),
    listen: (given: typeof listener) => {
      listener = given
      return () => undefined
    },
  }
  const clock = { now: () => 1_000_000, mono: () => 0, sleep: () => new Promise<void>(() => undefined) }
  const agent = {
    server: "local",
    observe: async () => ({
      router: { certificates: [{ host: "shop.example.com", from: 0, until: Date.now() + 1e10 }] },
      diskFree: 5e9,
    }),
  }
  const silent = { server: "b", observe: () => Promise.reject(new Error("it is off")) }
  const { text } = telemetry({
    engine,
    clock,
    version: "1.2.3",
    agents: new Map(Object.entries({ local: agent, b: silent })),
    appends,
    health: async () => ({ damage: undefined, deadLetters: 0 }),
    isFull: () => false,
    isKilled: () => false,
    falseAlarms: { max: 5, spent: () => 0.5 },
  } as unknown as Parameters<typeof telemetry>[0])
  return async () => {
    requests++
    appends.add(0.02)
    for (const [stream, world] of byName)
      for (const recorded of world.events) listener({ ...recorded, stream } as never)
    return text()
  }
}
