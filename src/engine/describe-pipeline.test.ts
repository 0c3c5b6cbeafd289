import { describe, expect, it } from "vitest"
import { atGate, atProd3, newest, served } from "../testing/core-scenarios.ts"
import { describePipeline } from "./describe-pipeline.ts"

describe("the pipeline in words", () => {
  it("shows a release's progress in each region", () => {
    const { world, rollout } = atProd3()
    const line = () => describePipeline(world.state, rollout().release)
    expect(line()).toBe("sandbox1 ok > sandbox2 ok > prod3 deploying > prod4")
    world.dispatch({ type: "rollback", rollout: rollout().number, reason: "it is slow" })
    expect(line()).toBe("sandbox1 ok > sandbox2 ok > prod3 rolling back > prod4")
    world.settle()
    expect(line()).toBe("sandbox1 ok > sandbox2 ok > prod3 rolled back > prod4")
  })

  it("shows a pending approval until it is given", () => {
    const { world } = atGate()
    const { number } = newest(world, "prod3")
    expect(describePipeline(world.state)).toBe(
      "sandbox1 ok > sandbox2 ok > prod3 needs a decision > prod4 ok",
    )
    world.approveAll()
    expect(world.state.rollouts[number]?.approval).toBeDefined()
    expect(describePipeline(world.state)).not.toContain("needs a decision")
  })

  it("is that of each region's newest rollout without a release", () => {
    expect(describePipeline(served().state)).toBe("sandbox1 ok > sandbox2 ok > prod3 ok > prod4 ok")
  })
})
