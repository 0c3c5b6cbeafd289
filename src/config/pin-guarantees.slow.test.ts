// Generates files, and runs those that the pins accept through the real decisions.
import * as fc from "fast-check"
import { expect, it } from "vitest"
import type { Policy } from "../core/model/policy.ts"
import { watchedIn } from "../core/watch/watch.ts"
import { newest, served, weights } from "../testing/core-scenarios.ts"
import { type CoreWorld, verdict } from "../testing/core-world.ts"
import { readPolicy } from "./read-policy.ts"

/** Keys of the file; `live` holds those of its region. */
type Change = { readonly live?: object; readonly [key: string]: unknown }

const advance = { id: "B", when: { all: "ok" }, then: "advance" }
const table = (when: object, then: string, otherwise = "hold"): Change => ({
  decisions: { default: otherwise, rules: [{ id: "A", when, then }, advance] },
})

const weakening: readonly Change[] = [
  { rollback: { irreversible: ["**"] } },
  { rollback: { irreversible: ["db/*"] } },
  { migrations: { paths: ["db/**"], contract: ["**"], window: "1s" } },
  { run: { keep: 0 } },
  { run: { keepFor: "1s" } },
  { signals: { history: false } },
  { autonomy: { halt: "dry-run" } },
  table({ any: "worse" }, "hold"),
  table({ any: "worse" }, "halt"),
  table({ all: "worse" }, "rollback", "advance"),
  table({ critical: "worse" }, "rollback", "advance"),
  { live: { watch: "0s" } },
  { live: { watch: "1s" } },
  { live: { compare: { for: "1s" } } },
  { live: { compare: { warmup: "9h" } } },
  { live: { compare: { minSamples: 0 } } },
  { live: { compare: { undecided: { harm: "9000/min" } } } },
  { live: { compare: "none" } },
  { live: { canary: ["90%", "100%"] } },
  { live: { strategy: "blue-green", bake: "0s" } },
]
const harmless: readonly Change[] = [
  { run: { keepFor: "1h" }, responses: { accept: ["GET /old status"] } },
  { migrations: { paths: ["db/**"] } },
  { lock: { on: [] } },
  { autonomy: { halt: "manual" } },
  { autonomy: { rollback: "manual" } },
  table({ any: "worse" }, "rollback"),
  { live: { bake: "0s", holdback: "none" } },
  { live: { size: 3, watch: "20h" } },
  { live: { canary: ["1%", "90%", "100%"] } },
  { live: { strategy: "immutable" } },
  { live: { compare: { for: "8m", warmup: "1m", undecided: "approve" } } },
]

function policyOf(changes: readonly Change[], pins: object): Policy | undefined {
  const region = Object.assign({ name: "live", listen: 8101 }, ...changes.map(({ live }) => live))
  const file = Object.assign({ version: 1, app: "papi", start: "node ." }, ...changes, {
    live: undefined,
    regions: [region],
  })
  const result = readPolicy(JSON.stringify(file), { file: "immunity.yaml", pins: JSON.stringify(pins) })
  return "policy" in result ? result.policy : undefined
}

/** Pushes each change alone, and then combinations, on top of a release with the default settings. */
async function forAcceptedFiles(
  pins: object,
  check: (world: CoreWorld, policy: Policy) => void,
): Promise<void> {
  const all = [...weakening, ...harmless]
  const first = policyOf([], pins)
  await fc.assert(
    fc.property(fc.shuffledSubarray(all, { minLength: 2, maxLength: 4 }), (changes) => {
      const policy = policyOf(changes, pins)
      fc.pre(policy !== undefined)
      const world = served(first)
      world.push("b2", policy, ["server.js", "db/1.sql"])
      world.settle()
      check(world, policy)
    }),
    { numRuns: 35, examples: all.map((change): [Change[]] => [[change]]) },
  )
}

/** The release looks fine for a minute, and then one metric is worse. */
function regress(world: CoreWorld, { metrics }: Policy, failing: string): void {
  for (const [worse, observed] of [
    ["", 60_000],
    [failing, 61_000],
  ] as const) {
    expect(weights(world, "live")?.[2]).toBeLessThanOrEqual(50)
    world.evaluate(
      metrics.map(({ name, critical }) =>
        verdict(name === worse ? "worse" : "ok", critical, { metric: name }),
      ),
      observed,
    )
    world.settle()
  }
}

const automatic = { autonomy: { rollback: "auto" } }
const compared = { regions: { live: { compare: { for: "10m" } } } }

it.each([automatic, { ...automatic, ...compared }])(
  "under %j, failing requests cause a rollback",
  async (pins) => {
    await forAcceptedFiles(pins, (world, policy) => {
      regress(world, policy, "error_rate")
      expect(newest(world, "live").phase.name).toBe("rolled-back")
    })
  },
)

it.each(["error_rate", "latency_p99"])(
  "under an automatic halt, a worse %s loses its traffic",
  async (metric) => {
    await forAcceptedFiles({ autonomy: { halt: "auto" } }, (world, policy) => {
      regress(world, policy, metric)
      expect(weights(world, "live")?.[1]).toBe(100)
    })
  },
)

it.each([automatic, compared, { metrics: "http" }])(
  "under %j, a slower release is not promoted",
  async (pins) => {
    await forAcceptedFiles(pins, (world, policy) => {
      regress(world, policy, "latency_p99")
      expect(["holding", "rolled-back"]).toContain(newest(world, "live").phase.name)
    })
  },
)

it.each([automatic, { signals: { history: true } }, { regions: { live: { watch: "2h" } } }])(
  "under %j, a release is watched half an hour later, beside its predecessor",
  async (pins) => {
    await forAcceptedFiles(pins, (world) => {
      world.allTheWay()
      world.turn(1_800_000)
      world.settle()
      expect(world.state.regions.map((region) => watchedIn(world.state, region, world.now)?.number)).toEqual([
        2,
      ])
      expect(world.region("live")?.kept).toEqual([1])
    })
  },
)

it.each([...weakening, { live: { ramp: { harm: "9000/min" } } }])(
  "under an automatic rollback, accepts %j only if it is pinned too",
  (change) => {
    const { live = {}, ...others } = change
    expect(policyOf([change], {})).toBeDefined()
    expect(policyOf([change], automatic)).toBeUndefined()
    expect(policyOf([change], { ...automatic, ...others, regions: { live } })).toBeDefined()
  },
)

it.each(harmless)("under an automatic rollback, accepts %j", (change) => {
  expect(policyOf([change], automatic)).toBeDefined()
})

it("rejects a router that cannot provide a pinned signal", () => {
  expect(policyOf([{ router: "haproxy" }], automatic)).toBeDefined()
  expect(policyOf([{ router: "haproxy" }], { signals: { endpoints: true } })).toBeUndefined()
})
