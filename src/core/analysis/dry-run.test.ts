import { describe, expect, it } from "vitest"
import { atProd3 } from "../../testing/core-scenarios.ts"
import { papiPolicy, verdict } from "../../testing/core-world.ts"
import type { AutonomyPolicy } from "../model/policy.ts"

const dry = { advance: "dry-run", halt: "dry-run", rollback: "dry-run", regions: {} } as const
const worse = verdict("worse", true)
const window = 300_000

const inProduction = (autonomy: AutonomyPolicy) => atProd3(papiPolicy({ autonomy }))

describe("a dry run tracks decisions and executes none", () => {
  it("a regression is recorded, but the rollout follows its schedule", () => {
    const { world, rollout } = inProduction(dry)
    world.evaluate([worse])
    expect(rollout().lastEvaluation?.decision).toMatchObject({ action: "rollback", autonomy: "dry-run" })
    expect(rollout().phase.name).toBe("shifting")
    for (let evaluation = 0; evaluation < 20 && rollout().phase.name !== "succeeded"; evaluation++) {
      world.evaluate([worse], window * 4)
      world.settle()
    }
    expect(rollout().phase.name).toBe("succeeded")
    expect(world.state.locks).toEqual([])
    expect(world.state.quarantine).toEqual({})
  })

  it("a manual rollback still works", () => {
    const { world, rollout } = inProduction(dry)
    world.evaluate([worse])
    world.dispatch({ type: "rollback", rollout: rollout().number, reason: "users complain" })
    world.settle()
    expect(rollout().phase.name).toBe("rolled-back")
  })

  it("no approval is needed without a gate", () => {
    const { world } = inProduction(dry)
    expect(world.events.some(({ event }) => event.type === "held")).toBe(false)
  })

  it("a dry rollback alone leaves advancing to the verdicts' pace", () => {
    const { world, rollout } = inProduction({ ...dry, advance: "auto" })
    world.evaluate([worse])
    expect(rollout().phase.name).toBe("shifting")
    expect(rollout().lastEvaluation?.decision.autonomy).toBe("dry-run")
  })
})
