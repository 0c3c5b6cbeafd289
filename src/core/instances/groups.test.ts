import { describe, expect, it } from "vitest"
import { CoreWorld, comparedWith, papiPolicy, regionOf, verdict } from "../../testing/core-world.ts"
import { MemoryPlatform } from "../../testing/memory-platform.ts"
import { crashCount } from "../state/crashes.ts"

const policy = papiPolicy({
  regions: [
    regionOf("prod", {
      production: true,
      size: 4,
      strategy: "canary",
      weights: [0.5, 1],
      compare: comparedWith("previous"),
      autoscale: { max: 20 },
    }),
  ],
})
const [stable, canary] = ["papi-prod-r1-1", "papi-prod-r2-6"]

function serving() {
  const world = new CoreWorld()
  const platform = new MemoryPlatform()
  world.platform = platform
  world.dispatch({ type: "add-app", source: { url: "repo", branch: "main" } })
  world.observe()
  world.push("a1", policy)
  world.settle()
  const sizes = () => Object.fromEntries(platform.observe().groups.map(({ id, size }) => [id, size]))
  const resize = (id: string, size: number) => {
    platform.resize(id, size)
    world.settle()
  }
  return { world, platform, sizes, resize }
}

function inCanary() {
  const all = serving()
  all.world.push("b2", policy)
  all.world.settle()
  return all
}

describe("a pool on a platform that manages groups", () => {
  it("is one group, whose members the platform names and the route lists", () => {
    const { world, sizes } = serving()
    expect(sizes()).toEqual({ [stable]: 4 })
    expect(world.wants().map(({ kind }) => kind)).not.toContain("start-instance")
    expect(world.routes()[0]?.pools).toMatchObject([
      { group: stable, weight: 100, instances: [1, 2, 3, 4].map((n) => ({ id: `${stable}-m${n}` })) },
    ])
  })

  it("counts restarts in place against the release, and evictions never", () => {
    const { world, platform } = inCanary()
    for (const { id } of world.instances("prod").filter(({ pool }) => pool === 2)) platform.evict(id)
    world.settle()
    expect(crashCount(world.state.rollouts[2])).toBe(0)
    const ended = world.events.filter(({ event }) => event.type === "instance-crashed")
    expect(ended.map(({ because }) => because)).toEqual([
      "its platform removed it",
      "its platform removed it",
    ])
    const [member] = world.instances("prod").filter(({ pool }) => pool === 2)
    platform.change(member?.id ?? "", {
      crashes: { count: 2, exit: { code: 1, signal: undefined, because: "exit 1" } },
    })
    world.settle()
    expect(crashCount(world.state.rollouts[2])).toBe(2)
    expect(world.region("prod")?.instances[member?.id ?? ""]?.retired).toBeUndefined()
  })

  it("replaces a member on a drained node before it is removed", () => {
    const { world, platform, sizes } = serving()
    platform.change(`${stable}-m1`, { leaving: "its node is being drained" })
    for (let turn = 0; turn < 8; turn++) {
      world.turn()
      expect(world.routes()[0]?.pools[0]?.instances.length).toBeGreaterThanOrEqual(4)
    }
    expect(sizes()).toEqual({ [stable]: 4 })
    expect(world.instances("prod").map(({ id }) => id.slice(-2))).toEqual(["m2", "m3", "m4", "m5"])
  })

  it("still replaces that member if its replacement is scaled away", () => {
    const { world, platform, sizes, resize } = serving()
    platform.change(`${stable}-m1`, { leaving: "its node is being drained" })
    for (let turn = 0; turn < 8 && sizes()[stable] === 4; turn++) world.turn()
    expect(platform.specOf(stable)).toMatchObject({ size: 5, min: 5 })
    resize(stable, 4)
    expect(world.instances("prod").map(({ id }) => id)).not.toContain(`${stable}-m1`)
    expect(platform.specOf(stable)?.min).toBe(platform.specOf(stable)?.size)
  })

  it("drains members before the scale command lowers the size", () => {
    const { world, platform, sizes } = serving()
    world.dispatch({ type: "scale", sizes: { web: 1 }, reason: "a quiet night" })
    world.settle()
    expect([sizes(), platform.undrained]).toEqual([{ [stable]: 1 }, []])
  })

  describe("whose newest members have not been reported yet", () => {
    function scaledUpAndDown() {
      const all = serving()
      const { world, platform } = all
      const observe = platform.observe.bind(platform)
      const { members } = observe()
      platform.observe = () => ({ ...observe(), members })
      for (const web of [6, 1]) {
        world.dispatch({ type: "scale", sizes: { web }, reason: "a typo" })
        world.settle()
      }
      return { ...all, report: () => Object.assign(platform, { observe }) }
    }

    it("keeps its size until it can choose the members to remove", () => {
      const { world, platform, sizes, report } = scaledUpAndDown()
      expect(sizes()).toEqual({ [stable]: 6 })
      report()
      world.settle()
      expect([sizes(), platform.undrained]).toEqual([{ [stable]: 1 }, []])
    })

    it("shrinks after a minute if the platform never creates them", () => {
      const { world, sizes } = scaledUpAndDown()
      world.turn(60_000)
      world.settle()
      expect(sizes()).toEqual({ [stable]: 1 })
    })
  })

  it("follows an autoscaler between rollouts, and starts the next release from its size", () => {
    const { world, platform, sizes, resize } = serving()
    resize(stable, 10)
    expect(platform.specOf(stable)).toMatchObject({ size: 10, min: 4 })
    world.push("b2", policy)
    world.settle()
    expect(Object.values(sizes())).toEqual([10, 5])
    expect(platform.specOf(stable)?.min).toBe(10)
  })

  it("keeps an autoscaler's size during a rollout, and rolls back with capacity for that load", () => {
    const { world, sizes, resize } = inCanary()
    resize(canary, 4)
    expect(sizes()).toEqual({ [stable]: 4, [canary]: 4 })
    world.evaluate([verdict("worse", true)])
    world.settle()
    expect(world.state.rollouts[2]?.phase.name).toBe("rolled-back")
    expect(sizes()).toEqual({ [stable]: 6 })
  })

  it("lets the previous release shrink during a rollout, and restores it for a rollback", () => {
    const { world, sizes, resize } = inCanary()
    resize(stable, 2)
    expect(sizes()).toEqual({ [stable]: 2, [canary]: 2 })
    world.evaluate([verdict("worse", true)])
    world.settle()
    expect(sizes()).toEqual({ [stable]: 4 })
  })

  it("keeps its route while the agent cannot list groups", () => {
    const { world } = serving()
    const before = world.routes()
    world.platform = undefined
    world.settle()
    expect(world.routes()).toEqual(before)
  })

  it("names the platform's refusal when it misses its deadline", () => {
    const { world, platform } = serving()
    platform.apply = () => undefined
    world.limits = {
      capacity: { servers: {}, memoryOf: {}, refused: {}, failing: { [canary]: "denied by policy" } },
    }
    world.push("b2", policy)
    world.settle()
    world.turn(300_000)
    const aborted = world.events.find(({ event }) => event.type === "abort-started")
    expect(aborted?.because).toMatch(/before the deadline: denied by policy$/)
  })

  it("is removed with its application", () => {
    const { world, sizes } = serving()
    world.dispatch({ type: "remove-app", reason: "retired" })
    world.settle()
    expect([sizes(), world.state.removed?.clearedAt]).toEqual([{}, expect.any(Number)])
  })
})
