import { describe, expect, it } from "vitest"
import type { Policy } from "../../core/model/policy.ts"
import { running } from "../../testing/core-scenarios.ts"
import { verdict } from "../../testing/core-world.ts"
import { minute } from "./scenarios.fixture.ts"
import { UsedService, usagePolicy } from "./used-service.fixture.ts"

const save = "POST /notes"
const list = "GET /notes"
const team = [1, 2, 3]

/** Three people have used a1, and b2 now has traffic. */
function duringRollout(policy: Policy) {
  const service = new UsedService()
  service.deploy("a1", policy)
  service.use(8, team, [save])
  service.world.push("b2", policy)
  service.world.settle()
  service.canary = "b2"
  return service
}

const phaseOf = ({ world }: UsedService) => world.state.rollouts[2]?.phase.name

describe("a rollout whose fault cannot be tested", () => {
  function withBrokenSave() {
    const autonomy = { advance: "auto", halt: "manual", rollback: "auto", regions: {} } as const
    const service = duringRollout(usagePolicy({ autonomy }))
    service.respond = (commit) => (commit === "b2" ? 500 : 200)
    service.use(2, team, [save])
    service.world.allTheWay()
    return service
  }

  it("is held, names the fault, and succeeds once the requests work again", () => {
    const service = withBrokenSave()
    expect(phaseOf(service)).toBe("holding")
    expect(service.status).toMatch(/POST \/notes.*The rollout is held/)
    service.respond = () => 200
    service.use(2, team, [save])
    service.world.allTheWay()
    expect(phaseOf(service)).toBe("succeeded")
  })

  it("continues on the command that its status names", () => {
    const service = withBrokenSave()
    expect(service.status).toContain("immunity resume papi#2")
    service.world.dispatch({ type: "resume", rollout: 2, reason: "known" })
    service.world.allTheWay()
    expect(phaseOf(service)).toBe("succeeded")
  })

  it("makes way for a fix", () => {
    const service = withBrokenSave()
    service.deploy("c3")
    expect(service.world.stableRelease("prod")).toMatch(/^c3/)
  })
})

it("a window does not end while the release has no ready instance", () => {
  const { world } = duringRollout(usagePolicy())
  const step = world.state.rollouts[2]?.phase
  for (const { id } of world.instances("prod")) world.lose(id)
  world.faults = { nothingStarts: true }
  world.observe()
  world.evaluate([verdict("unsure", true)])
  expect(world.state.rollouts[2]?.phase).toMatchObject({ name: step?.name, step: 0 })
})

describe("after a hotfix, the previous release never runs", () => {
  it.each([
    ["two copies", {}],
    ["one copy", { strategy: "recreate", size: 1 } as const],
  ])("with %s", (_, region) => {
    const policy = usagePolicy({ keepFor: 0 }, region)
    const service = new UsedService()
    service.respond = () => ({ states: ["status:200", "type:HTML"] })
    service.deploy("a1", policy)
    service.use(8, team, [save, list])
    service.deploy("b2", policy)
    service.respond = () => ({ states: ["status:500"], keptAs: 7 })
    const typesAfterFailure = (): readonly string[] => {
      const seen = service.world.events.length
      service.use(1, [1], [list], 1_000)
      service.wait(2 * minute)
      return service.world.events.slice(seen).map(({ event }) => event.type)
    }
    expect(typesAfterFailure()).toContain("repeat-started")
    service.world.dispatch({ type: "close-pools", reason: "a security fix" })
    expect(typesAfterFailure()).not.toContain("repeat-started")
    service.use(4, team, [save])
    expect(service.story).toEqual(["reported unknown"])
    expect(running(service.world)).not.toContain("web a1")
  })
})

it("takes the redirect of a user who was signed out for no success of a broken save", () => {
  const service = new UsedService()
  service.deploy("a1", usagePolicy())
  service.use(8, team, [save])
  service.deploy("b2", usagePolicy())
  service.respond = (commit) => (commit === "b2" ? 500 : 200)
  service.use(3, [1, 2], [save])
  service.use(1, [2], [save])
  expect(service.story).toEqual(["diversion", "recheck"])
  service.respond = (_commit, _endpoint, client) => (client === 1 ? 302 : 500)
  service.use(1, [1, 2], [save])
  expect(service.story).toEqual(["diversion", "recheck", "rollback"])
})
