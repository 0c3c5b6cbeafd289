import { describe, expect, it } from "vitest"
import {
  active,
  atGate,
  newest,
  oneRegion,
  release,
  running,
  served,
  setKey,
  unlockAll,
  weights,
} from "../../testing/core-scenarios.ts"
import { type CoreWorld, papiPolicy, regionOf, verdict } from "../../testing/core-world.ts"
import { shortCommit } from "../model/ids.ts"

const reason = "test"
const serving = (world: CoreWorld) =>
  world.state.regions.map(({ name }) => shortCommit(world.stableRelease(name) ?? "").replace("00000", ""))

function afterThree(policy = papiPolicy(), changed?: string[]) {
  const world = served(policy)
  release(world, "b2", policy, changed)
  release(world, "c3", policy)
  return world
}

describe("a rollback to a retained release", () => {
  it("reaches all of production under a lock and a pause, without a build, gate, test, migration or analysis", () => {
    const world = afterThree(papiPolicy({ releaseCommand: { command: "migrate", timeout: 1_000 } }))
    world.dispatch({ type: "lock", region: undefined, reason })
    world.dispatch({ type: "pause", reason })
    const before = world.events.length
    expect(world.dispatch({ type: "rollback-app", to: "a100", reason }).refused).toBeUndefined()
    world.settle()
    expect(serving(world)).toEqual(["c3", "c3", "a1", "a1"])
    expect(
      world.events
        .slice(before)
        .filter(({ event }) => /^(build|verifying|release-command|bake)-/.test(event.type)),
    ).toEqual([])
    expect(world.instances("prod4")).toHaveLength(2)
  })

  it("rolls back one release at a time, and stays there after an unlock and a configuration change", () => {
    const world = afterThree()
    for (const expected of ["b2", "a1"]) {
      world.dispatch({ type: "rollback-app", reason })
      expect(world.dispatch({ type: "rollback-app", reason }).refused?.code).toBe("wrong-phase")
      world.settle()
      expect(serving(world).slice(2)).toEqual([expected, expected])
    }
    expect(world.dispatch({ type: "rollback-app", reason }).refused?.code).toBe("not-allowed")
    unlockAll(world)
    setKey(world, "LOG", "debug")
    world.allTheWay()
    expect(serving(world)).toEqual(Array(4).fill("a1.c1"))
    release(world, "d4", papiPolicy())
    expect(serving(world)).toEqual(Array(4).fill("d4"))
  })

  it.each([
    [undefined, "c3"],
    ["a100", "a1"],
  ])("ends a canary first (to: %s)", (to, expected) => {
    const world = afterThree(oneRegion())
    world.push("d4", oneRegion())
    world.settle()
    world.dispatch({ type: "rollback-app", to, reason })
    unlockAll(world)
    world.allTheWay()
    expect(serving(world)).toEqual([expected])
  })

  it.each([
    [false, {}],
    [true, { PASSWORD: { plain: "new" } }],
  ])("with keepConfig %s serves and keeps %j", (keepConfig, values) => {
    const world = afterThree(oneRegion())
    setKey(world, "PASSWORD", "new")
    world.allTheWay()
    world.dispatch({ type: "rollback-app", to: "a100", keepConfig, reason })
    world.settle()
    expect(running(world)).toEqual(["web a1", "web a1"])
    expect(world.state.releases[world.stableRelease("prod") ?? ""]?.configuration.common).toEqual(values)
    expect(world.state.configuration.common).toEqual(values)
  })

  it.each(["db/migrate/irreversible", "sql/drop"])("does not cross %s without an override", (path) => {
    const world = afterThree(
      oneRegion({ migrations: { paths: ["sql/*"], contract: ["sql/drop"], shared: [] } }),
      [path],
    )
    expect(world.dispatch({ type: "rollback-app", to: "a100", reason }).refused?.code).toBe("not-allowed")
    expect(world.dispatch({ type: "rollback-app", to: "b200", reason }).refused).toBeUndefined()
    world.dispatch({ type: "override", region: undefined, duration: 60_000, reason })
    world.dispatch({ type: "rollback-app", to: "a100", reason })
    world.settle()
    expect(serving(world)).toEqual(["a1"])
  })

  it("cannot bypass a gate", () => {
    const { world, commit } = atGate()
    expect(world.dispatch({ type: "rollback-app", to: commit, reason }).refused).toMatchObject({
      code: "unknown",
      message: expect.stringContaining("a100000"),
    })
  })

  it("leaves traffic where it is if the older release does not start", () => {
    const world = afterThree(oneRegion())
    world.faults = { neverHealthy: new Set(["a1".padEnd(40, "0")]) }
    world.dispatch({ type: "rollback-app", to: "a100", reason })
    world.turn(400_000)
    world.settle()
    expect(newest(world, "prod").phase.name).toBe("failed")
    expect(weights(world, "prod")).toEqual({ 3: 100 })
    setKey(world, "LOG", "debug")
    expect(newest(world, "prod").release).toMatch(/^c3/)
  })

  it("starts from the artifact after run.keepFor, and can be undone with a retry", () => {
    const world = afterThree(oneRegion({ keepFor: 3_600_000 }))
    expect(running(world)).toContain("web b2")
    world.turn(3_600_000)
    world.settle()
    expect(running(world)).not.toContain("web b2")
    world.dispatch({ type: "rollback", rollout: 3, reason })
    world.settle()
    expect(serving(world)).toEqual(["b2"])
    unlockAll(world)
    world.dispatch({ type: "retry", rollout: 3, reason })
    world.allTheWay()
    expect(serving(world)).toEqual(["c3"])
  })
})

describe("a replaced secret", () => {
  const policy = oneRegion()
  const setSecret = (world: CoreWorld, key: string, sealed: string | undefined) =>
    world.dispatch({
      type: "configure",
      changes: [{ key, region: undefined, value: sealed === undefined ? undefined : { sealed } }],
      reason,
    })
  const live = (world: CoreWorld) => {
    const { id = "", configuration } = world.state.releases[world.stableRelease("prod") ?? ""] ?? {}
    return [id.slice(0, 2), configuration?.common, world.state.configuration.common]
  }
  const withToken = (commit: string, sealed: string) => [commit, { TOKEN: { sealed } }, { TOKEN: { sealed } }]

  function beforeLeak() {
    const world = served(policy)
    setSecret(world, "TOKEN", "old")
    world.allTheWay()
    return world
  }

  /** b2 has leaked the token, and the new one is about to be rolled out. */
  function rotating() {
    const world = beforeLeak()
    release(world, "b2", policy)
    setSecret(world, "TOKEN", "new")
    return world
  }

  it("stays replaced when the code goes back, also in the rollback of a later release", () => {
    const world = rotating()
    world.allTheWay()
    world.dispatch({ type: "rollback-app", reason })
    world.settle()
    expect(live(world)).toEqual(withToken("a1", "new"))
    unlockAll(world)
    release(world, "c3", policy)
    world.dispatch({ type: "rollback-app", reason })
    world.settle()
    expect(live(world)).toEqual(withToken("a1", "new"))
  })

  it("stays replaced, while other values and removed keys return", () => {
    const world = beforeLeak()
    setSecret(world, "OLD_KEY", "needed")
    world.allTheWay()
    release(world, "b2", policy)
    setSecret(world, "OLD_KEY", undefined)
    setSecret(world, "TOKEN", "new")
    setKey(world, "LOG", "debug")
    world.allTheWay()
    world.dispatch({ type: "rollback-app", reason })
    world.settle()
    expect(live(world)[1]).toEqual({ TOKEN: { sealed: "new" }, OLD_KEY: { sealed: "needed" } })
  })

  it.each([{ type: "rollback", rollout: 4 } as const, { type: "rollback-app", to: "b200" } as const])(
    "that was mistyped is undone by one command: %j",
    (command) => {
      const world = rotating()
      world.allTheWay()
      world.dispatch({ ...command, reason })
      world.settle()
      expect(live(world)).toEqual(withToken("b2", "old"))
    },
  )

  it("does not return by default where there is no previous code", () => {
    const world = beforeLeak()
    setSecret(world, "TOKEN", "new")
    world.allTheWay()
    expect(world.dispatch({ type: "rollback-app", reason }).refused?.message).toContain(
      "To undo only the latest change of values, run: immunity rollback papi --to a100000.c1",
    )
  })

  it("that is still being rolled out makes the operator choose", () => {
    const world = rotating()
    world.settle()
    expect(world.dispatch({ type: "rollback-app", reason }).refused?.message).toMatch(
      /--to a100000.c1 .*papi#4/,
    )
    world.dispatch({ type: "rollback-app", to: "a100000.c1", reason })
    world.settle()
    expect(live(world)).toEqual(withToken("a1", "new"))
  })

  /** The new token and b2 are in one rollout, because a hotfix does not wait for new values to go first. */
  function withCommit() {
    const world = beforeLeak()
    world.push("b2", policy)
    world.settle()
    setSecret(world, "TOKEN", "new")
    world.dispatch({ type: "deploy", commit: "b200", hotfix: true, reason })
    for (let turn = 0; turn < 20 && !active(world, "prod")?.release.endsWith(".c2"); turn++) world.turn()
    expect(active(world, "prod")?.release).toMatch(/^b2.*c2$/)
    return world
  }

  it("that came with a commit does not return with the kept pool", () => {
    const world = withCommit()
    world.allTheWay()
    world.dispatch({ type: "rollback", rollout: newest(world, "prod").number, reason })
    world.settle()
    expect(live(world)).toEqual(withToken("a1", "new"))
  })

  it("is rolled out alone after the commit that it came with was rolled back automatically", () => {
    const world = withCommit()
    world.faults = { neverHealthy: new Set([active(world, "prod")?.release ?? ""]) }
    world.turn(400_000)
    world.settle()
    unlockAll(world)
    world.allTheWay()
    expect(live(world)).toEqual(withToken("a1", "new"))
  })
})

describe("a rollback in a gated region", () => {
  const gate = { expires: 86_400_000, notAuthor: true }
  const valuesIn = (world: CoreWorld, region: string) =>
    world.state.releases[world.stableRelease(region) ?? ""]?.configuration.common
  const gatedSecond = papiPolicy({
    regions: [regionOf("first", { production: true }), regionOf("second", { production: true, gate })],
  })

  it.each(["c300", "a100"])("to %s keeps the values that serve, while a new one stays at the gate", (to) => {
    const world = afterThree(oneRegion({}, { gate }))
    setKey(world, "PASSWORD", "approved")
    world.dispatch({ type: "approve", rollout: 4, reason, bound: {} }, "Cem")
    world.allTheWay()
    setKey(world, "PAYEE", "unapproved")
    world.dispatch({ type: "rollback-app", to, keepConfig: true, reason }, "Ben")
    world.settle()
    unlockAll(world)
    world.settle()
    expect(serving(world)[0]).toMatch(to.slice(0, 2))
    expect(valuesIn(world, "prod")).toEqual({ PASSWORD: { plain: "approved" } })
    const approval = { type: "approve", rollout: newest(world, "prod").number, reason, bound: {} } as const
    expect(world.dispatch(approval).refused?.code).toBe("not-allowed")
    world.dispatch(approval, "Cem")
    world.allTheWay()
    expect(valuesIn(world, "prod")).toHaveProperty("PAYEE")
  })

  it("keeps the values of a canary that has traffic", () => {
    const world = afterThree(oneRegion({}, { gate }))
    setKey(world, "PASSWORD", "rotated")
    world.dispatch({ type: "approve", rollout: 4, reason, bound: {} }, "Cem")
    world.settle()
    world.dispatch({ type: "rollback-app", to: "a100", keepConfig: true, reason })
    world.settle()
    expect(serving(world)).toEqual(["a1.c1"])
  })

  it("does not take over values that only another region has accepted", () => {
    const world = afterThree(gatedSecond)
    setKey(world, "PAYEE", "unapproved")
    world.settle()
    world.dispatch({ type: "rollback-app", to: "a100", keepConfig: true, reason })
    world.settle()
    expect(serving(world)).toEqual(["a1.c1", "a1"])
  })

  it("returns to its own earlier release if its gate rejected the target", () => {
    const world = served(gatedSecond)
    world.push("b2", gatedSecond)
    world.settle()
    world.dispatch({ type: "reject", rollout: newest(world, "second").number, reason })
    release(world, "c3", gatedSecond)
    world.dispatch({ type: "rollback-app", reason })
    world.settle()
    expect(serving(world)).toEqual(["b2", "a1"])
    unlockAll(world)
    world.settle()
    expect(active(world, "second")?.phase).toMatchObject({ name: "queued", gate: { notAuthor: true } })
  })
})

describe("deploying an older commit", () => {
  it("waits at a gate that was added later", () => {
    const world = served(oneRegion())
    release(world, "b2", oneRegion({}, { gate: { expires: 86_400_000, notAuthor: true } }))
    world.dispatch({ type: "deploy", commit: "a100", reason })
    expect(active(world, "prod")?.phase).toMatchObject({ name: "queued", gate: { notAuthor: true } })
  })

  it.each([false, true])("reaches every region with the current configuration (hotfix: %s)", (hotfix) => {
    const world = afterThree()
    setKey(world, "PASSWORD", "new")
    world.allTheWay()
    world.dispatch({ type: "deploy", commit: "a100", hotfix, reason })
    world.allTheWay()
    expect(serving(world)).toEqual(Array(4).fill("a1.c1"))
    setKey(world, "LOG", "debug")
    world.allTheWay()
    expect(serving(world)).toEqual(Array(4).fill("a1.c2"))
  })
})

describe("a configuration change", () => {
  it("does not bring back a commit that was rejected", () => {
    const { world } = atGate()
    world.dispatch({ type: "reject", rollout: newest(world, "prod3").number, reason })
    setKey(world, "LOG", "debug")
    world.allTheWay()
    expect(serving(world)).toEqual(Array(4).fill("a1.c1"))
  })

  it("continues with the serving commit when the canary that it was waiting behind fails", () => {
    const world = served(oneRegion())
    world.push("b2", oneRegion())
    world.settle()
    setKey(world, "PASSWORD", "new")
    world.evaluate([verdict("worse", true)])
    unlockAll(world)
    world.allTheWay()
    expect(serving(world)).toEqual(["a1.c1"])
  })

  it("is not cancelled by a hotfix of its own commit", () => {
    const world = served(oneRegion())
    setKey(world, "PASSWORD", "new")
    world.settle()
    world.dispatch({ type: "deploy", commit: undefined, hotfix: true, reason })
    expect(active(world, "prod")).toMatchObject({ number: 2, phase: { name: "shifting" } })
  })

  it.each([true, false])(
    "that fails is dropped from a commit that was built meanwhile (critical: %s)",
    (critical) => {
      const world = served(oneRegion())
      setKey(world, "POOL", "0")
      world.push("b2", oneRegion())
      world.settle()
      world.evaluate([verdict("worse", critical)])
      unlockAll(world)
      world.allTheWay()
      expect(serving(world)).toEqual(["b2.c2"])
      expect(world.state.configuration.common).toEqual({})
    },
  )

  it("that fails is kept for a later change that completes it, and returns with a retry", () => {
    const world = served(oneRegion())
    setKey(world, "USER", "new")
    setKey(world, "PASSWORD", "new")
    for (const expected of [["USER", "PASSWORD"], []]) {
      world.settle()
      world.evaluate([verdict("worse", true)])
      unlockAll(world)
      expect(Object.keys(world.state.configuration.common)).toEqual(expected)
    }
    world.settle()
    world.dispatch({ type: "retry", rollout: 3, reason })
    world.allTheWay()
    expect(serving(world)).toEqual(["a1.c2"])
    expect(Object.keys(world.state.configuration.common)).toHaveLength(2)
  })
})
