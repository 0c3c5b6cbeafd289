import { expect, it } from "vitest"
import { readPolicy } from "../../config/read-policy.ts"
import { CoreWorld, verdict } from "../../testing/core-world.ts"
import type { DifferingPath } from "../model/verdict.ts"
import { acceptAdvice } from "../releases/intended-changes.ts"
import { describeRollout } from "../status/rollout-state.ts"

const fileWith = (responses: string, region = "size: 2", more = "") =>
  `version: 1\napp: papi\nstart: serve\nresponses: ${responses}\nregions: [{ name: prod, listen: 8101, ${region} }]\n${more}`

function second(region?: string, more?: string) {
  const read = readPolicy(fileWith("{ rehearse: true }", region, more), { file: "immunity.yaml" })
  if ("problems" in read) throw new Error(read.problems[0]?.message)
  const world = new CoreWorld()
  world.push("a", read.policy)
  world.allTheWay()
  world.push("b", read.policy)
  world.settle()
  return { world, policy: read.policy, rollout: () => world.state.rollouts[2] ?? expect.unreachable() }
}

const passed = verdict("ok", false, { metric: "rehearsal", canary: { value: 0, samples: 31 } })
const path: DifferingPath = {
  endpoint: "GET /about",
  path: "status",
  structural: false,
  raw: 17,
  noise: 0,
  confirmed: 0,
  state: "proven",
}
const changed = verdict("worse", false, { metric: "rehearsal", paths: [path] })
const broken = verdict("worse", true, { metric: "rehearsal" })
const stages = (world: CoreWorld) => world.measures().map(({ stage }) => stage)

it("gives a release no traffic until its rehearsal has passed", () => {
  const { world, rollout } = second()
  expect([stages(world), rollout().hadTraffic]).toEqual([["rehearsing"], false])
  expect(describeRollout(world.state, rollout(), [])).toMatch(/is being rehearsed/)
  expect(world.routes()[0]).toMatchObject({ remembersRequests: true, reportsRequests: true })

  world.evaluate([passed])
  world.settle()
  expect([stages(world), world.routes()[0]?.reportsRequests]).toEqual([["shifting"], undefined])
  world.allTheWay()
  expect(describeRollout(world.state, rollout(), [])).toMatch(/succeeded .* on 31 rehearsed requests\.$/)
})

it("goes on, and says so, if the rehearsal could not run", () => {
  const { world, rollout } = second()
  world.evaluate([verdict("unsure", false, { metric: "rehearsal" })])
  world.allTheWay()
  expect(describeRollout(world.state, rollout(), [])).toMatch(/succeeded .*; not rehearsed\.$/)
})

it("fails a broken release without a lock, so that the fix follows by itself", () => {
  const { world, rollout, policy } = second()
  world.evaluate([broken])
  world.settle()
  expect(rollout()).toMatchObject({ phase: { name: "failed" }, hadTraffic: false })
  expect(world.state.locks).toEqual([])
  const fix = world.push("c", policy)
  world.allTheWay()
  expect(world.stableRelease("prod")).toBe(fix)
})

it("halts for a change that may be intended, and rehearses again once it is accepted", () => {
  const { world, rollout } = second()
  world.evaluate([changed])
  expect([rollout().phase.name, stages(world), world.state.locks.length]).toEqual(["holding", [], 1])
  expect(acceptAdvice(world.state, rollout())).toContain("'GET /about status'")

  world.dispatch({ type: "accept-answers", rollout: 2, paths: ["GET /about status"], reason: "retired" })
  expect(world.measures()[0]?.rehearsal?.accept).toEqual(["GET /about status"])
  expect([rollout().hadTraffic, world.state.locks]).toEqual([false, []])
})

it("only records a failure in a dry run, and asks where rollbacks are manual", () => {
  const [dry, manual] = ["dry-run", "manual"].map((mode) => {
    const { world, rollout } = second(undefined, `autonomy: { rollback: ${mode} }`)
    world.evaluate([broken])
    world.settle()
    return rollout()
  })
  expect(dry?.phase.name).toBe("shifting")
  expect(manual).toMatchObject({ phase: { hold: { proposal: "rollback" } }, hadTraffic: false })
})

it.each(["strategy: recreate", "compare: none"])("is left out with %s", (region) => {
  expect(second(region).rollout().hadTraffic).toBe(true)
})

it("does not turn on the comparison of mirrored responses", () => {
  const mirrored = `version: 1\napp: papi\nstart: serve\nresponses: { rehearse: true }\nregions: [{ name: box, listen: 8100, mirror: { from: prod, deny: ["/once/*"] } }, { name: prod, listen: 8101 }]`
  const read = readPolicy(mirrored, { file: "immunity.yaml" })
  if ("problems" in read) throw new Error(read.problems[0]?.message)
  expect(read.policy.metrics.map(({ name }) => name)).not.toContain("answers")
  expect(read.policy.rehearsal?.deny).toContain("/once/*")
})

it("lets paths be denied without a rehearsal, because failed reads are repeated too", () => {
  const read = readPolicy(fileWith('{ deny: ["/x"] }'), { file: "immunity.yaml" })
  if ("problems" in read) throw new Error(read.problems[0]?.message)
  expect([read.policy.rehearsal, read.policy.neverRepeated]).toEqual([undefined, ["/x"]])
  expect(read.policy.metrics.map(({ name }) => name)).not.toContain("answers")
})

it("rejects a file that denies the front page to a pinned rehearsal", () => {
  const pins = "responses: { rehearse: true }"
  const read = readPolicy(fileWith('{ deny: ["*"] }'), { file: "immunity.yaml", pins })
  expect("problems" in read && read.problems[0]?.message).toMatch(/denying the front page/)
})
