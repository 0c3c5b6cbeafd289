import { describe, expect, it } from "vitest"
import { active, atProd3, newest, oneRegion, served, weights } from "../testing/core-scenarios.ts"
import { CoreWorld, papiPolicy, verdict } from "../testing/core-world.ts"
import { crashCount } from "./state/crashes.ts"
import { previewName, routeName } from "./state/input.ts"

const ok = verdict("ok", true)
const worse = verdict("worse", true)

/** prod4 has another size. */
const sized = (size: number) => {
  const policy = papiPolicy()
  const regions = policy.regions.map((region) => (region.name === "prod4" ? { ...region, size } : region))
  return { ...policy, regions }
}

/** The pools that the router gets for a region. */
const routed = (world: CoreWorld, region: string) =>
  world.routes().find(({ route }) => route === routeName("papi", region))?.pools

/** The second release has 50% of prod4, which has two instances. */
function atProd4(): CoreWorld {
  const { world } = atProd3()
  for (let i = 0; i < 40 && active(world, "prod4")?.phase.name !== "shifting"; i++) {
    world.evaluate([ok])
    world.settle()
    world.approveAll()
  }
  world.settle()
  return world
}

describe("pools and traffic", () => {
  it("a manually modified instance is replaced, and the change is reported", () => {
    const world = served()
    const [victim] = world.instances("prod3")
    world.modify(victim?.id ?? "")
    world.observe()
    expect(world.instances("prod3").find(({ id }) => id === victim?.id)?.condemned).toContain("papi.json")
    world.settle()
    expect(world.instances("prod3").map(({ id }) => id)).not.toContain(victim?.id)
  })

  it("an instance that refuses the router's connections counts as unhealthy, though its probe passes", () => {
    const seen = (refusing: boolean) => {
      const { world, rollout } = atProd3()
      const { number } = rollout()
      const ids = world.instances("prod3").flatMap(({ id, pool }) => (pool === number ? [id] : []))
      world.dispatch(
        {
          type: "evaluated",
          rollout: number,
          stage: "shifting",
          verdicts: [verdict("nodata", true)],
          sourceBroken: false,
          observed: 0,
          evidence: "e",
          ...(refusing ? { refusing: ids } : {}),
        },
        "immunity",
      )
      return world.state.rollouts[number]?.phase.name
    }
    expect(seen(false)).toBe("holding")
    expect(["aborting", "rolling-back", "rolled-back"]).toContain(seen(true))
  })

  it("a canary that falls silent is held while its probes pass, and rolled back as soon as most of its instances fail them", () => {
    const { world, rollout } = atProd3()
    const { number } = rollout()
    const phase = () => world.state.rollouts[number]?.phase.name ?? ""
    const silent = [verdict("nodata", true)]
    world.evaluate(silent)
    expect(phase()).toBe("holding")
    world.settle()
    expect(phase()).toBe("holding")
    for (const { id, pool } of world.instances("prod3")) if (pool === number) world.fail(id)
    world.observe()
    world.turns(2)
    world.evaluate(silent)
    expect(["aborting", "rolling-back", "rolled-back"]).toContain(phase())
  })

  it("a lost machine is not held against the new release whose instance there is noticed first", () => {
    const { world, rollout } = atProd3()
    const { number, from } = rollout()
    const failIn = (of: number | undefined) => {
      for (const { id, pool } of world.instances("prod3")) if (pool === of) world.fail(id)
      world.observe()
      world.evaluate([verdict("nodata", true)])
      world.now += 300
    }
    failIn(number)
    failIn(from)
    world.turns(4)
    world.evaluate([verdict("nodata", true)])
    expect(world.state.rollouts[number]?.phase.name).toBe("holding")
    expect(world.state.locks).toEqual([])
  })

  it("a machine that is lost with instances of both releases is not held against the new one", () => {
    const { world, rollout } = atProd3()
    const { number } = rollout()
    expect(world.instances("prod3").map(({ pool }) => pool)).toContain(rollout().from)
    for (const { id } of world.instances("prod3")) world.fail(id)
    world.observe()
    world.evaluate([verdict("nodata", true)])
    expect(world.state.rollouts[number]?.phase.name).toBe("holding")
    expect(world.state.locks).toEqual([])
  })

  it("an instance that dies while it is drained is no crash of the release", () => {
    const { world, rollout } = atProd3()
    const { number } = rollout()
    world.evaluate([worse])
    world.turn()
    for (const { id, pool } of world.instances("prod3")) if (pool === number) world.crash(id)
    world.settle()
    expect(world.state.rollouts[number]).toMatchObject({ phase: { name: "rolled-back" } })
    expect(crashCount(world.state.rollouts[number])).toBe(0)
  })

  it("an instance that is lost with its server is replaced, and is no crash of its release", () => {
    const { world, rollout } = atProd3()
    const { number } = rollout()
    for (let i = 0; i < 4; i++) {
      for (const { id, pool } of world.instances("prod3")) if (pool === number) world.lose(id)
      world.observe()
      world.turns(4)
    }
    expect(world.events.map(({ event }) => event.type)).toContain("instance-crashed")
    expect(world.state.rollouts[number]).toMatchObject({ phase: { name: "shifting" } })
    expect(crashCount(world.state.rollouts[number])).toBe(0)
    expect(weights(world, "prod3")?.[number]).toBe(25)
  })

  it("an old instance that dies mid-rollout is backfilled, and the new share does not grow for it", () => {
    const world = atProd4()
    const rollout = active(world, "prod4")
    const share = weights(world, "prod4")?.[rollout?.number ?? 0]
    const old = world.instances("prod4").find(({ pool }) => pool === rollout?.from)
    world.crash(old?.id ?? "")
    for (let i = 0; i < 4; i++) {
      world.turn()
      expect(weights(world, "prod4")?.[rollout?.number ?? 0]).toBe(share)
    }
    expect(world.instances("prod4").filter(({ pool }) => pool === rollout?.from)).toHaveLength(2)
  })

  it("an old pool that dies during a rollback gets no traffic until it recovers", () => {
    const world = atProd4()
    const rollout = active(world, "prod4")
    for (const { id, pool } of world.instances("prod4")) if (pool === rollout?.from) world.crash(id)
    world.evaluate([worse])
    world.observe()
    expect(active(world, "prod4")?.phase.name).toBe("aborting")
    expect(routed(world, "prod4")?.filter(({ weight }) => weight > 0)).toMatchObject([
      { pool: `r${rollout?.number}`, weight: 100, instances: [{}] },
    ])
    world.settle()
    expect(routed(world, "prod4")).toMatchObject([
      { pool: `r${rollout?.from}`, weight: 100, instances: [{}, {}] },
    ])
  })

  it("a flapping instance loses its traffic immediately, and does not count towards a step", () => {
    const { world, rollout } = atProd3()
    const { number } = rollout()
    const [mine] = world.instances("prod3").filter(({ pool }) => pool === number)
    world.fail(mine?.id ?? "")
    world.turns(2)
    expect(weights(world, "prod3")?.[number]).toBeUndefined()
    const before = rollout().phase
    world.recover(mine?.id ?? "")
    world.turns(2)
    expect(weights(world, "prod3")?.[number]).toBe(25)
    expect(rollout().phase).toMatchObject({ name: before.name, step: 0 })
  })

  it("a flapping instance keeps its traffic if there is no alternative", () => {
    const world = served()
    const [only] = world.instances("prod3")
    const before = routed(world, "prod3")
    world.fail(only?.id ?? "")
    world.turns(2)
    expect(world.instances("prod3")).toMatchObject([{ id: only?.id, state: "unready" }])
    expect(routed(world, "prod3")).toEqual(before)
    expect(routed(world, "prod3")).toMatchObject([{ weight: 100, instances: [{ id: only?.id }] }])
    world.crash(only?.id ?? "")
    world.observe()
    expect(routed(world, "prod3")).toEqual([])
  })

  it("a first release keeps its traffic while all its instances miss their probes, but does not succeed", () => {
    const world = new CoreWorld()
    world.push("a1", oneRegion())
    world.settle()
    for (const { id } of world.instances("prod")) world.fail(id)
    world.observe()
    world.evaluate([ok])
    expect(routed(world, "prod")).toMatchObject([{ weight: 100, instances: [{}, {}] }])
    expect(active(world, "prod")?.phase.name).toBe("baking")
  })

  it("a canary that recovers before the baseline stays at its weight while the baseline runs", () => {
    const world = atProd4()
    const before = routed(world, "prod4")
    const baseline = world.instances("prod4").filter(({ pool }) => pool === active(world, "prod4")?.from)
    for (const { id } of baseline) world.fail(id)
    world.observe()
    expect(routed(world, "prod4")).toEqual(before)
    for (const { id } of baseline) world.crash(id)
    world.observe()
    expect(routed(world, "prod4")).toMatchObject([{ weight: 0 }, { weight: 100 }])
  })

  it("a held-back baseline serves with all its instances when the new pool fails, even unhealthy ones", () => {
    const world = served(oneRegion())
    world.push("b2", oneRegion({}, { holdback: true }))
    world.settle()
    world.evaluate([ok])
    world.settle()
    for (const pool of [2, 1]) {
      for (const instance of world.instances("prod")) if (instance.pool === pool) world.fail(instance.id)
      world.observe()
      expect(routed(world, "prod")?.[0]).toMatchObject({ pool: "r1", weight: 100, instances: [{}, {}] })
    }
  })

  it("a regression at 100% of traffic is still rolled back", () => {
    const { world, rollout } = atProd3()
    for (let i = 0; i < 5 && rollout().phase.name !== "baking"; i++) {
      world.evaluate([ok])
      world.settle()
    }
    world.evaluate([worse])
    expect(rollout().phase.name).toBe("aborting")
  })

  it("without capacity for a second pool, the first keeps all traffic and nothing is locked", () => {
    const world = served()
    const before = weights(world, "sandbox1")
    world.push("b2", papiPolicy())
    world.turn()
    world.faults = { nothingStarts: true }
    for (let i = 0; i < 400 && newest(world, "sandbox1").phase.name !== "failed"; i++) {
      world.turn()
      expect(weights(world, "sandbox1")).toEqual(before)
    }
    expect(newest(world, "sandbox1").phase).toMatchObject({ name: "failed" })
    expect(world.state.locks).toEqual([])
  })

  it("a pool of which only a part came up gets no more than that part, and its time is limited", () => {
    const world = atProd4()
    const rollout = active(world, "prod4")
    const number = rollout?.number ?? 0
    world.faults = { neverHealthy: new Set([rollout?.release ?? ""]) }
    world.evaluate([ok])
    world.turns(4)
    expect(active(world, "prod4")?.phase).toMatchObject({ name: "provisioning", step: 1 })
    expect(weights(world, "prod4")?.[number]).toBe(25)
    world.turn(400_000)
    world.settle()
    expect(world.state.rollouts[number]?.phase.name).toBe("rolled-back")
  })

  it("a size change mid-rollout applies only to the next rollout", () => {
    const world = atProd4()
    const count = () => world.instances("prod4").filter(({ retired }) => !retired).length
    const before = count()
    world.push("c3", sized(3))
    world.turns(30)
    expect(active(world, "prod4")?.policy.regions.find(({ name }) => name === "prod4")?.size).toBe(2)
    expect(count()).toBe(before)
    world.allTheWay()
    expect(
      world
        .instances("prod4")
        .filter(({ retired, pool }) => !retired && pool === world.region("prod4")?.stable),
    ).toHaveLength(3)
  })

  it("traffic returns to an old pool in proportion to its capacity", () => {
    const world = served()
    world.push("b2", sized(4))
    for (let i = 0; i < 60 && active(world, "prod4")?.phase.name !== "baking"; i++) {
      world.evaluate([ok])
      world.settle()
      world.approveAll()
    }
    const rollout = active(world, "prod4")
    expect(rollout?.phase.name).toBe("baking")
    world.evaluate([worse])
    world.observe()
    const share = () => weights(world, "prod4")?.[rollout?.from ?? 0] ?? 0
    for (let i = 0; i < 12; i++) {
      const ready = world
        .instances("prod4")
        .filter(({ pool, state }) => pool === rollout?.from && state === "ready").length
      if (share() > 50) expect(ready).toBeGreaterThanOrEqual(2)
      world.turn()
    }
    expect(world.instances("prod4").filter(({ pool }) => pool === rollout?.from)).toHaveLength(4)
    expect(world.state.rollouts[rollout?.number ?? 0]?.phase.name).toBe("rolled-back")
  })

  it("a requested weight counts only when the router reports it", () => {
    const { world } = atProd3()
    world.evaluate([ok])
    const rollout = active(world, "prod3")
    for (let i = 0; i < 5 && active(world, "prod3")?.phase.name !== "shifting"; i++) world.observe()
    const stale = {
      [routeName("papi", "prod3")]: { [`r${rollout?.from}`]: 50, [`r${rollout?.number}`]: 50 },
    }
    const seen = world.instances("prod3").map(({ id, state, address }) => ({
      instance: id,
      state,
      address,
      exit: undefined,
      differences: [],
    }))
    const servers = [{ server: "local", instances: seen, routes: stale, released: [] }]
    for (let i = 0; i < 5; i++) world.dispatch({ type: "observed", servers }, "immunity")
    const { phase } = active(world, "prod3") ?? {}
    if (phase?.name === "shifting") expect(phase.reachedAt).toBeUndefined()
    expect(phase?.name).not.toBe("baking")
  })

  it("a weight that only some of the routers took is no step reached, and none that is away", () => {
    const { world, rollout } = atProd3()
    const { number, from = 0 } = rollout()
    const seen = world.instances("prod3").map(({ id, address }) => ({
      instance: id,
      state: "ready" as const,
      address,
      exit: undefined,
      differences: [],
    }))
    const report = (mine: number, theirs: number) =>
      world.dispatch(
        {
          type: "observed",
          servers: [mine, theirs].map((share, i) => ({
            server: i === 0 ? "local" : "second",
            instances: seen,
            routes: { "papi/prod3": { [`r${from}`]: 100 - share, [`r${number}`]: share } },
            released: [],
          })),
        },
        "immunity",
      )
    world.dispatch({ type: "rollback", rollout: number, reason: "back" })
    report(0, 50)
    expect(rollout().phase.name).toBe("aborting")
    report(50, 0)
    expect(rollout().phase.name).toBe("aborting")
    report(0, 0)
    expect(rollout().phase.name).toBe("rolling-back")
  })

  it("a step is reached when every router has it", () => {
    const world = served()
    world.push("b2", papiPolicy())
    for (let i = 0; i < 10 && active(world, "prod3")?.phase.name !== "provisioning"; i++) {
      world.settle()
      world.approveAll()
      world.evaluate([ok])
    }
    const rollout = () => active(world, "prod3")
    for (let i = 0; i < 20 && rollout()?.phase.name !== "shifting"; i++) world.turn()
    const { number = 0, from = 0 } = rollout() ?? {}
    const half = (theirs: number) =>
      [25, theirs].map((share, i) => ({
        server: i === 0 ? "elsewhere" : "second",
        instances: [],
        routes: { "papi/prod3": { [`r${from}`]: 100 - share, [`r${number}`]: share } },
        released: [],
      }))
    world.dispatch({ type: "observed", servers: half(0) }, "immunity")
    expect(rollout()?.phase).toMatchObject({ name: "shifting", reachedAt: undefined })
    world.dispatch({ type: "observed", servers: half(25) }, "immunity")
    expect(rollout()?.phase).toMatchObject({ name: "shifting", reachedAt: world.now })
  })

  it("a region has at most two pools plus standby and draining instances, which bounds database load", () => {
    const world = served()
    let max = 0
    for (const id of ["b2", "c3", "d4"]) {
      world.push(id, papiPolicy())
      for (let i = 0; i < 120; i++) {
        world.turn()
        if (i % 4 === 0) world.evaluate([ok])
        world.approveAll()
        max = Math.max(max, world.instances("prod4").filter(({ retired }) => !retired).length)
      }
    }
    expect(max).toBeGreaterThan(2)
    expect(max).toBeLessThanOrEqual(2 * (2 + papiPolicy().run.keep))
  })

  it("the last instance that can serve is never taken away, not even one that was tampered with", () => {
    const world = served()
    const release = world.state.commits.at(-1)?.id ?? ""
    world.faults = { neverHealthy: new Set([release]) }
    const [only] = world.instances("prod3")
    world.modify(only?.id ?? "")
    world.turns(20)
    const now = world.instances("prod3").find(({ id }) => id === only?.id)
    expect(now).toMatchObject({ state: "ready", retired: undefined })
    expect(weights(world, "prod3")).toEqual({ [only?.pool ?? 0]: 100 })
  })

  it("a failure in the second region also rolls back the first", () => {
    const world = atProd4()
    const release = active(world, "prod4")?.release
    world.evaluate([worse])
    world.settle()
    for (const name of ["prod3", "prod4"]) expect(world.stableRelease(name), name).not.toBe(release)
  })

  it("a mirror-only release is measured on a private route", () => {
    const world = served()
    world.push("b2", papiPolicy())
    for (let i = 0; i < 12 && active(world, "sandbox2")?.phase.name !== "mirroring"; i++) world.turn()
    expect(active(world, "sandbox2")?.phase.name).toBe("mirroring")
    const routes = world.routes()
    const source = routes.find(({ route }) => route === routeName("papi", "prod3"))
    expect(source?.mirror?.to).toBe(previewName("papi", "sandbox2"))
    expect(routes.find(({ route }) => route === source?.mirror?.to)?.listen).toBe("127.0.0.1:0")
  })
})

describe("evidence and time", () => {
  it("only monitored time counts towards the bake", () => {
    const { world, rollout } = atProd3()
    for (let i = 0; i < 5 && rollout().phase.name !== "baking"; i++) {
      world.evaluate([ok])
      world.settle()
    }
    const { number } = rollout()
    world.turn(4 * 3_600_000)
    world.turns(3)
    expect(world.state.rollouts[number]?.phase.name).toBe("baking")
    world.evaluate([ok], 10_000)
    expect(world.state.rollouts[number]?.phase.name).toBe("baking")
    world.evaluate([ok], 60_000)
    expect(world.state.rollouts[number]?.phase.name).toBe("succeeded")
  })

  it("a monitoring outage pauses the rollout without failing it", () => {
    const { world, rollout } = atProd3()
    world.evaluate([verdict("nodata", true)], 0, true)
    expect(rollout().phase).toMatchObject({ name: "holding", hold: { why: "no-data", weight: "frozen" } })
    expect(weights(world, "prod3")?.[rollout().number]).toBe(25)
    expect(world.state.locks).toEqual([])
    expect(world.state.quarantine).toEqual({})
    world.evaluate([ok], 1_000)
    expect(rollout().phase.name).toBe("shifting")
  })

  it("low traffic extends the analysis, then rolls back without quarantine or lock", () => {
    const { world, rollout } = atProd3()
    const thin = verdict("unsure", true, { harm: { upTo: 0.5, perMinute: 60 } })
    world.evaluate([thin], 300_000)
    expect(rollout().phase).toMatchObject({ name: "shifting", window: { extensions: 1 } })
    world.evaluate([thin], 600_000)
    world.settle()
    expect(rollout().phase).toMatchObject({ name: "not-proven" })
    expect(world.state.locks).toEqual([])
    expect(world.state.quarantine).toEqual({})
  })

  it("a failing baseline pauses the rollout until it recovers", () => {
    const { world, rollout } = atProd3()
    world.evaluate([verdict("worse", true, { controlAlsoBad: true })])
    expect(rollout().phase).toMatchObject({
      name: "holding",
      hold: { why: "baseline-unhealthy", weight: "frozen" },
    })
    expect(world.state.locks).toEqual([])
    expect(world.state.quarantine).toEqual({})
    world.evaluate([ok], 1_000)
    expect(rollout().phase.name).toBe("shifting")
  })

  it("the warm-up of a pool is not judged", () => {
    const plain = papiPolicy()
    const regions = plain.regions.map((region) =>
      region.compare ? { ...region, compare: { ...region.compare, warmup: 30_000 } } : region,
    )
    const { world, rollout } = atProd3({ ...plain, regions })
    const { phase } = rollout()
    const reached = phase.name === "shifting" ? (phase.reachedAt ?? 0) : 0
    expect(world.measures()[0]?.judgeFrom).toBe(reached + 30_000)
  })
})
