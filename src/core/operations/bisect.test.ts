import { describe, expect, it } from "vitest"
import { active, newest, served } from "../../testing/core-scenarios.ts"
import { type CoreWorld, papiPolicy, verdict } from "../../testing/core-world.ts"

const ok = verdict("ok", true)
const worse = verdict("worse", true)
const batch = ["c1", "c2", "c3", "c4", "c5", "c6"]

/** All commits of a batch were pushed at once, and the newest failed on copied traffic. */
function failedBatch(faulty: string, files: readonly string[] = ["server.js"]): CoreWorld {
  const world = served()
  world.push("b2", papiPolicy())
  for (const commit of batch) world.push(commit, papiPolicy(), files)
  judgeUntil(world, faulty, () => newest(world, "sandbox2").phase.name === "rolled-back")
  return world
}

/** The judge finds the fault in each commit since `faulty`. */
function judgeUntil(world: CoreWorld, faulty: string, isOver: () => boolean): void {
  for (let i = 0; i < 40 && !isOver(); i++) {
    world.settle()
    const release = active(world, "sandbox2")?.release
    if (release !== undefined) world.evaluate([release.slice(0, 2) >= faulty ? worse : ok])
  }
  world.settle()
}

const bisect = (world: CoreWorld) =>
  world.dispatch({ type: "bisect", rollout: newest(world, "sandbox2").number, reason: "which one is it?" })

describe("several commits that were released together, of which one is at fault", () => {
  it.each(batch)("%s is found by trying the others on copied traffic", (faulty) => {
    const world = failedBatch(faulty)
    const { number } = newest(world, "sandbox2")
    const locks = world.state.locks.length
    expect(bisect(world).refused).toBeUndefined()
    judgeUntil(world, faulty, () => world.state.bisection === undefined)
    expect(world.state.rollouts[number]?.fault?.commit.slice(0, 2)).toBe(faulty)
    const tried = Object.values(world.state.rollouts).filter(({ purpose }) => purpose === "bisect")
    expect(tried.length).toBeLessThanOrEqual(3)
    expect(tried.every(({ hadTraffic, region }) => !hadTraffic && region === "sandbox2")).toBe(true)
    expect(world.state.locks).toHaveLength(locks)
  })

  it("regions keep their live release, and a fix deploys normally", () => {
    const world = failedBatch("c3")
    const before = world.state.regions.map(({ stable }) => stable)
    bisect(world)
    judgeUntil(world, "c3", () => world.state.bisection === undefined)
    expect(world.state.regions.map(({ stable }) => stable).slice(1)).toEqual(before.slice(1))
    for (const { id } of world.state.locks)
      world.dispatch({ type: "unlock", lock: id, reason: "seen", preventive: "more tests" })
    const fix = world.push("d1", papiPolicy())
    world.allTheWay()
    expect(newest(world, "prod3")).toMatchObject({ release: fix, phase: { name: "succeeded" } })
  })

  it("a commit whose tests fail is left out, and named as a doubt", () => {
    const world = failedBatch("c4")
    world.faults = { failingTests: new Set(["c3".padEnd(40, "0")]) }
    bisect(world)
    judgeUntil(world, "c4", () => world.state.bisection === undefined)
    const ended = world.events.findLast(({ event }) => event.type === "bisection-ended")
    expect(ended?.because).toContain('The regression was introduced by c400000 "change c4" by Ana')
    expect(ended?.because).toContain("one of the 1 earlier commits that could not be tested")
  })

  it("a commit is tried in a gated region only after an approval", () => {
    const gate = { expires: 86_400_000, notAuthor: false }
    const gated = papiPolicy({
      regions: papiPolicy().regions.map((region) => (region.mirror ? { ...region, gate } : region)),
    })
    const world = served(gated)
    for (const commit of ["b2", ...batch]) world.push(commit, gated)
    judgeUntil(world, "c1", () => {
      world.approveAll()
      return newest(world, "sandbox2").phase.name === "rolled-back"
    })
    bisect(world)
    world.settle()
    expect(active(world, "sandbox2")).toMatchObject({ purpose: "bisect", phase: { name: "queued" } })
    judgeUntil(world, "c1", () => {
      world.approveAll()
      return world.state.bisection === undefined
    })
    expect(Object.values(world.state.rollouts).some(({ fault }) => fault)).toBe(true)
  })

  it("is not searched where a single commit failed, or where commits change shared data", () => {
    const world = served()
    world.push("b2", papiPolicy())
    judgeUntil(world, "b2", () => newest(world, "sandbox2").phase.name === "rolled-back")
    expect(bisect(world).refused?.message).toContain("a single commit")
    const shared = failedBatch("c2", ["db/migrate/1.sql"])
    expect(bisect(shared).refused?.message).toContain("changes shared data")
  })
})
