import { describe, expect, it } from "vitest"
import { atProd3, newest, served, weights } from "../testing/core-scenarios.ts"
import { type CoreWorld, papiPolicy, verdict } from "../testing/core-world.ts"

const ok = verdict("ok", true)
const worse = verdict("worse", true)

/** A second release that waits for approval in prod3. */
function atTheGate(policy = papiPolicy()): { readonly world: CoreWorld; readonly number: number } {
  const world = served()
  world.push("b2", policy)
  for (let i = 0; i < 3; i++) {
    world.settle()
    world.evaluate([ok])
  }
  world.settle()
  return { world, number: newest(world, "prod3").number }
}

describe("operators", () => {
  it("an abort wins over a concurrent promotion, which is rejected", () => {
    const { world, rollout } = atProd3(
      papiPolicy({
        autonomy: {
          advance: "auto",
          halt: "auto",
          rollback: "auto",
          regions: { prod3: { advance: "manual" } },
        },
      }),
    )
    world.evaluate([ok])
    const { number } = rollout()
    expect(rollout().phase).toMatchObject({ name: "holding", hold: { proposal: "advance" } })
    world.dispatch({ type: "rollback", rollout: number, reason: "no" }, "Ana")
    const late = world.dispatch({ type: "approve", rollout: number, reason: "yes", bound: {} }, "Mira")
    expect(late.refused).toMatchObject({ code: "wrong-phase" })
    expect(late.refused?.message).toContain("aborting")
  })

  it("an approval of older evidence is refused", () => {
    const { world, number } = atTheGate()
    const bound = { evidence: "older" }
    expect(world.dispatch({ type: "approve", rollout: number, reason: "fine", bound }).refused?.code).toBe(
      "stale",
    )
  })

  it("an approval that arrives after the automatic rollback is refused", () => {
    const { world, rollout } = atProd3()
    const { number } = rollout()
    world.evaluate([worse])
    const late = world.dispatch({ type: "approve", rollout: number, reason: "looks fine", bound: {} })
    expect(late.refused?.code).toBe("wrong-phase")
    world.settle()
    expect(world.state.rollouts[number]?.phase.name).toBe("rolled-back")
  })

  it("a regression is rolled back even while approval is pending", () => {
    const { world, rollout } = atProd3(
      papiPolicy({
        autonomy: {
          advance: "auto",
          halt: "auto",
          rollback: "auto",
          regions: { prod3: { advance: "manual" } },
        },
      }),
    )
    world.evaluate([ok])
    expect(rollout().phase.name).toBe("holding")
    world.evaluate([worse])
    expect(rollout().phase.name).toBe("aborting")
  })

  it("an expired gate deploys nothing", () => {
    const { world, number } = atTheGate()
    const before = weights(world, "prod3")
    world.turn(86_400_000)
    world.turn()
    expect(world.state.rollouts[number]?.phase).toMatchObject({
      name: "cancelled",
      because: "the approval request expired",
    })
    expect(weights(world, "prod3")).toEqual(before)
  })

  it("an author cannot approve at a gate that requires a second approver", () => {
    const plain = papiPolicy()
    const regions = plain.regions.map((region) =>
      region.gate ? { ...region, gate: { ...region.gate, notAuthor: true } } : region,
    )
    const { world, number } = atTheGate({ ...plain, regions })
    const approve = { type: "approve", rollout: number, reason: "mine is fine", bound: {} } as const
    expect(world.dispatch(approve, "ana@example.com").refused?.code).toBe("not-allowed")
    expect(world.dispatch(approve, "Mira").refused).toBeUndefined()
  })

  it("a lock that requires a preventive action is not released by a reason alone", () => {
    const { world } = atProd3(
      papiPolicy({ lock: { on: ["halt", "rollback"], scope: "app", preventiveAction: true } }),
    )
    world.evaluate([worse])
    world.settle()
    const unlock = { type: "unlock", lock: 1, reason: "understood" } as const
    expect(world.dispatch({ ...unlock, preventive: undefined }).refused?.code).toBe("reason-missing")
    expect(world.dispatch({ ...unlock, preventive: "a test for it" }).refused).toBeUndefined()
  })

  it("a freeze that begins mid-rollout blocks progress but not rollbacks", () => {
    const spans = [{ from: 0, until: 1e12 }]
    const freeze = [{ name: "quarter's end", when: "Mon 00:00 - Tue 00:00", zone: "Europe/Berlin", spans }]
    const { world, rollout } = atProd3()
    const { number } = rollout()
    const frozen = { ...rollout(), policy: { ...rollout().policy, freeze } }
    world.state = { ...world.state, rollouts: { ...world.state.rollouts, [number]: frozen } }
    world.evaluate([ok])
    expect(rollout().phase).toMatchObject({ name: "holding", hold: { why: "frozen" } })
    world.evaluate([worse])
    expect(rollout().phase.name).toBe("aborting")
  })

  it("an override lets one region past locks and freezes for its time, with a name and a reason, and no longer", () => {
    const world = served()
    world.dispatch({ type: "lock", region: undefined, reason: "we look at it" })
    world.push("b2", papiPolicy())
    world.settle()
    const queued = newest(world, "sandbox1")
    expect(queued.phase.name).toBe("queued")
    const override = { type: "override", region: "sandbox1", reason: "the login is down" } as const
    expect(world.dispatch({ ...override, duration: 5 * 3_600_000 }).refused?.code).toBe("not-allowed")
    expect(world.dispatch({ ...override, duration: 60_000, reason: "" }).refused?.code).toBe("reason-missing")
    world.dispatch({ ...override, duration: 60_000 }, "Ben")
    world.settle()
    expect(world.state.rollouts[queued.number]?.phase.name).toBe("succeeded")
    expect(world.events.find(({ event }) => event.type === "override-granted")).toMatchObject({ by: "Ben" })
    world.turn(60_000)
    world.settle()
    expect(newest(world, "sandbox2").phase.name).toBe("queued")
    expect(world.state.locks).toHaveLength(1)
  })
})
