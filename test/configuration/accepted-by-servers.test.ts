import * as fc from "fast-check"
import { expect, it } from "vitest"
import { readPolicy } from "../../src/config/read-policy.ts"
import { agentMethods } from "../../src/protocol/agent.ts"
import { toWire } from "../../src/protocol/legacy/route-names.ts"
import { readRoute } from "../../src/protocol/route-table.ts"
import { CoreWorld } from "../../src/testing/core-world.ts"

/** Values that should be valid, and others that may be refused, but only when the file is read. */
const mostly = <T>(valid: readonly T[], odd: readonly T[]) =>
  fc.oneof({ weight: 12, arbitrary: fc.constantFrom(...valid) }, fc.constantFrom(...odd))
const duration = mostly(["1ms", "10ms", "5s", "1h", "24h"], ["0s", "25h", "30d"])
const times = mostly([1, 100, 101, 1_000], [1_001, 10_000])
const text = (max: number) =>
  mostly(["a", "a".repeat(Math.min(max, 301)), "a".repeat(max)], ["a".repeat(max + 1)])
const label = "a".repeat(63)
const some = { requiredKeys: [] }
const file = fc.record(
  {
    run: fc.record(
      {
        health: fc.record(
          {
            path: text(2_000).map((path) => `/${path}`),
            host: text(255),
            every: duration,
            timeout: duration,
            healthy: times,
            unhealthy: times,
          },
          some,
        ),
        drain: duration,
        memory: mostly(["1MB", "1024TB"], ["0.5MB", "2000TB"]),
        cpus: mostly([0.05, 1_024], [0.01, 1_025]),
        env: fc.dictionary(
          mostly(["KEY", "K".repeat(201)], ["K".repeat(202), "LD_PRELOAD", "A-B"]),
          mostly(["", "1".repeat(20_000)], ["1".repeat(20_001), "\0"]),
          { maxKeys: 2 },
        ),
      },
      some,
    ),
    timeouts: fc.record({ response: duration, idle: duration }, some),
    sticky: fc.record({ cookie: mostly(["user", "a'b", "a".repeat(300)], ["a b", "a;b", "a\n", ""]) }),
    host: mostly(
      ["shop.example.com", "bücher.example", `${label}.${label}.${label}.example`],
      [`${label}.${label}.${label}.${label}.example`, `${"ü".repeat(60)}.example`],
    ),
  },
  some,
)

const [, [, readInstance]] = agentMethods.startInstance.parameters

it("agents and routers accept every command that follows from a valid immunity.yaml", async () => {
  let taken = 0
  await fc.assert(
    fc.property(file, ({ sticky, host, ...given }) => {
      const region = { name: "production", listen: 8101, sticky, host }
      const text = JSON.stringify({ version: 1, app: "papi", start: "node .", regions: [region], ...given })
      const read = readPolicy(text, { file: "immunity.yaml" })
      if ("problems" in read) return
      taken++
      const world = new CoreWorld()
      world.push("a1", read.policy)
      for (let i = 0; i < 12; i++) {
        for (const effect of world.wants()) {
          if (effect.kind === "start-instance") readInstance(effect.instance, "instance")
          if (effect.kind === "set-routes")
            for (const route of effect.routes) readRoute(toWire(route), "route")
        }
        world.turn()
      }
    }),
    { numRuns: 500 },
  )
  expect(taken).toBeGreaterThan(100)
})
