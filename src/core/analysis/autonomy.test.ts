import { describe, expect, it } from "vitest"
import { atProd3, newest, served } from "../../testing/core-scenarios.ts"
import { type CoreWorld, papiPolicy, verdict } from "../../testing/core-world.ts"
import type { AutonomyPolicy } from "../model/policy.ts"
import type { Rollout } from "../state/rollout.ts"

const modes = ["auto", "manual", "dry-run"] as const
const combinations = modes.flatMap((advance) =>
  modes.flatMap((halt) => modes.map((rollback) => ({ advance, halt, rollback }))),
)

const policyWith = (prod3: AutonomyPolicy["regions"][string]) =>
  papiPolicy({
    autonomy: { ...papiPolicy().autonomy, regions: { prod3 } },
    regions: papiPolicy().regions.map((region) => ({
      ...region,
      size: 2,
      strategy: "one-at-a-time",
      tests: papiPolicy().tests.map(({ name }) => name),
    })),
  })

function outcomeOf({ phase }: Rollout): string {
  if (phase.name === "holding") return phase.hold.why === "halted" ? "halt" : `propose ${phase.hold.proposal}`
  if (phase.name === "aborting" || phase.name === "rolled-back") return "rollback"
  return phase.name === "provisioning" ? "advance" : phase.name
}

describe.each(combinations)("advance: $advance, halt: $halt, rollback: $rollback", (autonomy) => {
  const unhindered = autonomy.advance === "manual" ? "propose advance" : "advance"

  it.each([
    ["advance", verdict("ok", true)],
    ["halt", verdict("worse", false)],
    ["rollback", verdict("worse", true)],
  ] as const)("%s follows its own setting", (action, result) => {
    const { world, rollout } = atProd3(policyWith(autonomy))
    world.evaluate([result])
    const expected = { auto: action, manual: `propose ${action}`, "dry-run": unhindered }
    expect(outcomeOf(rollout())).toBe(expected[autonomy[action]])
    expect(rollout().lastEvaluation?.decision).toMatchObject({ action, autonomy: autonomy[action] })
  })
})

describe.each(modes)("rollback: %s", (rollback) => {
  it.each(["failingTests", "neverHealthy"])("applies to %s in a later step", (fault) => {
    const { world, rollout, commit } = atProd3(policyWith({ rollback }))
    world.faults = { [fault]: new Set([commit]) }
    world.evaluate([verdict("ok", true)])
    world.settle()
    world.turn(600_000)
    world.settle()
    expect(outcomeOf(rollout())).toBe(rollback === "auto" ? "rollback" : "propose rollback")
  })

  it("applies to a worker that is halted", () => {
    const { run, ...policy } = policyWith({ rollback })
    const { world, rollout } = atProd3({ ...policy, run: { ...run, health: { ...run.health, runs: true } } })
    world.evaluate([verdict("worse", false)])
    expect(outcomeOf(rollout())).toBe(rollback === "auto" ? "rollback" : "halt")
  })

  it("applies when a later production region rolls back", () => {
    const world = served()
    world.push("b2", policyWith({ rollback }))
    advanceTo(world, "prod4")
    world.evaluate([verdict("worse", true)])
    expect(outcomeOf(newest(world, "prod4"))).toBe("rollback")
    expect(outcomeOf(newest(world, "prod3"))).toBe(rollback === "auto" ? "rollback" : "succeeded")
  })
})

function advanceTo(world: CoreWorld, region: string): void {
  for (let i = 0; i < 20 && newest(world, region).phase.name !== "shifting"; i++) {
    world.evaluate([verdict("ok", true)])
    world.approveAll()
    world.settle()
  }
}
