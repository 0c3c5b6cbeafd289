import { describe, expect, it } from "vitest"
import { active, atProd3, newest, served, weights } from "../testing/core-scenarios.ts"
import { CoreWorld, papiPolicy, verdict } from "../testing/core-world.ts"
import { evolve } from "./evolve.ts"

const ok = verdict("ok", true)
const worse = verdict("worse", true)

describe("versions and intents", () => {
  it("a new version that arrives mid-rollout waits in line, and the newest wins in the end", () => {
    const { world, rollout, commit } = atProd3()
    world.push("c3", papiPolicy())
    const newestCommit = world.push("d4", papiPolicy())
    world.settle()
    expect(rollout()).toMatchObject({ release: commit, phase: { name: "shifting" } })
    world.allTheWay()
    expect(world.stableRelease("prod3")).toBe(newestCommit)
  })

  it("a third version never stops instances that are serving the second", () => {
    const { world, rollout } = atProd3()
    const { number } = rollout()
    world.push("c3", papiPolicy())
    world.evaluate([worse])
    for (let i = 0; i < 12; i++) {
      const ended = world
        .wants()
        .flatMap((effect) => (effect.kind === "stop-instance" ? [effect.instance] : []))
      if ((weights(world, "prod3")?.[number] ?? 0) > 0)
        expect(ended.filter((id) => id.includes(`-r${number}-`))).toEqual([])
      world.turn()
    }
    expect(newest(world, "prod3").phase.name).toBe("rolled-back")
  })

  it("a newer version that arrives during a rollback waits: the rollback ends and its lock stays", () => {
    const { world, rollout } = atProd3()
    const { number } = rollout()
    world.evaluate([worse])
    world.push("c3", papiPolicy())
    world.settle()
    expect(world.state.rollouts[number]?.phase.name).toBe("rolled-back")
    expect(world.state.locks).toHaveLength(1)
    expect(newest(world, "sandbox1").phase.name).toBe("queued")
  })

  it("deploying the live release cancels the rollout of another", () => {
    const { world, rollout } = atProd3()
    const { number } = rollout()
    const old = world.stableRelease("prod3")
    expect(
      world.dispatch({ type: "deploy", commit: old, reason: "back to the old one" }).refused,
    ).toBeUndefined()
    world.settle()
    expect(world.state.rollouts[number]).toMatchObject({ phase: { name: "rolled-back" } })
    expect(world.stableRelease("prod3")).toBe(old)
    expect(weights(world, "prod3")?.[number]).toBeUndefined()
  })

  it("a policy change mid-rollout applies only to the next rollout", () => {
    const { world, rollout } = atProd3()
    const before = rollout().policy
    world.push("c3", papiPolicy({ rollback: { irreversible: ["everything"], scope: "region" } }))
    world.settle()
    expect(rollout().policy).toEqual(before)
    expect(newest(world, "sandbox1").policy.rollback.scope).toBe("region")
  })

  it("a failed version is quarantined; a retry with a reason is attempt 2", () => {
    const { world, rollout, commit } = atProd3()
    const { number } = rollout()
    world.evaluate([worse])
    world.settle()
    expect(world.dispatch({ type: "deploy", commit, reason: "again" }).refused?.code).toBe("quarantined")
    world.dispatch({ type: "unlock", lock: 1, reason: "understood", preventive: undefined })
    expect(world.dispatch({ type: "retry", rollout: number, reason: " " }).refused?.code).toBe(
      "reason-missing",
    )
    expect(
      world.dispatch({ type: "retry", rollout: number, reason: "it was the network" }).refused,
    ).toBeUndefined()
    expect(newest(world, "prod3")).toMatchObject({ release: commit, attempt: 2 })
  })

  it("a release is the digest that was built once; an approval of another one is refused", () => {
    const world = served()
    world.push("b2", papiPolicy())
    for (let i = 0; i < 3; i++) {
      world.settle()
      world.evaluate([ok])
    }
    world.settle()
    const { number } = newest(world, "prod3")
    const refused = world.dispatch({
      type: "approve",
      rollout: number,
      reason: "fine",
      bound: { digest: "sha256:another" },
    })
    expect(refused.refused?.code).toBe("stale")
  })

  it("a rollback to a running pool needs no artifact", () => {
    const { world, rollout } = atProd3()
    const { from, number } = rollout()
    world.faults = { nothingStarts: true }
    const before = world.events.length
    world.evaluate([worse])
    world.settle()
    expect(world.state.rollouts[number]?.phase.name).toBe("rolled-back")
    expect(weights(world, "prod3")).toEqual({ [from ?? 0]: 100 })
    expect(world.events.slice(before).map(({ event }) => event.type)).not.toContain("instance-requested")
  })

  it("a temporarily unavailable artifact delays the release without failing it", () => {
    const world = served()
    const commit = world.push("b2", papiPolicy())
    world.turn()
    world.faults = { nothingStarts: true }
    world.turns(20)
    expect(newest(world, "sandbox1").phase.name).toBe("provisioning")
    expect(world.state.quarantine).toEqual({})
    world.faults = {}
    world.allTheWay()
    expect(world.stableRelease("prod3")).toBe(commit)
  })

  it("the first deployment is monitored without a baseline, and reports that it cannot roll back", () => {
    const world = new CoreWorld()
    world.push("a1", papiPolicy())
    for (let i = 0; i < 20 && active(world, "prod3")?.phase.name !== "baking"; i++) {
      world.settle()
      world.approveAll()
      if (active(world, "prod3")?.phase.name !== "baking") world.evaluate([ok])
    }
    expect(world.measures()[0]).toMatchObject({ stage: "baking", control: undefined })
    world.evaluate([worse])
    const { phase } = newest(world, "prod3")
    expect(phase.name === "holding" && phase.hold.because).toContain("no older release to roll back to")
  })

  it("a rollback to a quarantined target keeps the healthier pool, and locks", () => {
    const { world, rollout } = atProd3()
    const old = world.state.rollouts[rollout().from ?? 0]
    const because = "a hole was found"
    const event = {
      type: "quarantined",
      release: old?.release ?? "",
      rollout: old?.number ?? 0,
      because,
    } as const
    world.state = evolve(world.state, { at: world.now, by: "immunity", because, event })
    world.evaluate([worse])
    world.settle()
    expect(rollout().phase.name).toBe("rolled-back")
    expect(weights(world, "prod3")).toEqual({ [old?.number ?? 0]: 100 })
    expect(world.state.locks).toHaveLength(1)
  })

  it("a rollback that fails freezes the weights, says so, and does not loop", () => {
    const { world, rollout } = atProd3()
    const { number, from } = rollout()
    const old = world.instances("prod3").filter(({ pool }) => pool === from)
    world.faults = { neverHealthy: new Set([world.state.rollouts[from ?? 0]?.release ?? ""]) }
    for (const { id } of old) world.crash(id)
    world.turn()
    world.evaluate([worse])
    world.turns(3)
    world.turn(400_000)
    expect(world.state.rollouts[number]?.phase.name).toBe("rollback-failed")
    const rollouts = Object.keys(world.state.rollouts).length
    world.turns(20)
    expect(Object.keys(world.state.rollouts)).toHaveLength(rollouts)
  })

  it("a rollback is never undone automatically, but an operator can retry the release", () => {
    const { world, rollout } = atProd3()
    const { number } = rollout()
    world.evaluate([worse])
    const going = rollout().phase
    world.evaluate([worse])
    expect(rollout().phase).toEqual(going)
    world.settle()
    world.dispatch({ type: "unlock", lock: 1, reason: "understood", preventive: undefined })
    expect(
      world.dispatch({ type: "retry", rollout: number, reason: "fixed outside" }).refused,
    ).toBeUndefined()
  })

  it("an old pool that crashes after a rollback is replaced one at a time and starts no rollouts", () => {
    const { world } = atProd3()
    world.evaluate([worse])
    world.settle()
    const rollouts = Object.keys(world.state.rollouts).length
    const instances = () => world.instances("prod3")
    for (let i = 0; i < 8; i++) {
      for (const { id } of instances()) world.crash(id)
      world.turn(400)
      expect(instances().filter(({ retired }) => !retired).length).toBeLessThanOrEqual(1)
    }
    expect(Object.keys(world.state.rollouts)).toHaveLength(rollouts)
  })

  it("a restored release runs with its own configuration", () => {
    const policy = papiPolicy()
    const { world, rollout } = atProd3({ ...policy, run: { ...policy.run, start: "node newer.js" } })
    const from = rollout().from ?? 0
    world.evaluate([worse])
    world.settle()
    const [id = ""] = Object.keys(world.region("prod3")?.instances ?? {})
    world.crash(id)
    world.turns(2)
    const specs = world
      .wants()
      .flatMap((effect) => (effect.kind === "start-instance" ? [effect.instance] : []))
    const fresh = specs.find((spec) => spec.region === "prod3" && spec.id.includes(`-r${from}-`))
    expect(fresh?.run.start).toBe("node server.js")
  })

  it("an irreversible release is halted, and accepting it lets a fix follow", () => {
    const { world, rollout } = atProd3(papiPolicy(), ["db/migrate/1.sql"])
    world.evaluate([worse])
    expect(rollout().phase).toMatchObject({ name: "holding", hold: { why: "halted", weight: "frozen" } })
    world.dispatch({ type: "unlock", lock: 1, reason: "we fix forward", preventive: undefined })
    for (let i = 0; i < 20 && newest(world, "prod3").phase.name !== "succeeded"; i++) {
      world.dispatch({ type: "approve", rollout: rollout().number, reason: "accepted", bound: {} })
      world.settle()
      if (rollout().phase.name === "baking") world.evaluate([ok])
    }
    expect(newest(world, "prod3").phase.name).toBe("succeeded")
    const fix = world.push("c3", papiPolicy())
    world.allTheWay()
    expect(world.stableRelease("prod3")).toBe(fix)
  })

  it("an irreversible release starts only once no older release is a rollback target", () => {
    const world = served()
    for (const id of ["b2", "c3"]) {
      world.push(id, papiPolicy())
      world.allTheWay()
    }
    expect(world.region("prod3")?.kept).toHaveLength(1)
    const contract = world.push("d4", papiPolicy(), ["db/migrate/2-drop-column.sql"])
    for (let i = 0; i < 20 && active(world, "prod3")?.startedAt === undefined; i++) {
      expect(active(world, "prod3")?.phase.name ?? "queued").toBe("queued")
      world.settle()
      world.approveAll()
      world.evaluate([ok])
    }
    expect(active(world, "prod3")?.release).toBe(contract)
    expect(world.region("prod3")?.kept).toEqual([])
  })

  it("a hotfix cancels a canary without failing it, and is compared with the live release", () => {
    const { world, rollout, commit } = atProd3()
    const { number } = rollout()
    const old = world.stableRelease("prod3")
    const hotfix = world.push("c3", papiPolicy())
    world.settle()
    expect(world.dispatch({ type: "deploy", commit: hotfix, reason: "", hotfix: true }).refused?.code).toBe(
      "reason-missing",
    )
    const given = world.dispatch({
      type: "deploy",
      commit: hotfix,
      reason: "the login is down",
      hotfix: true,
    })
    expect(given.refused).toBeUndefined()
    world.settle()
    expect(world.state.rollouts[number]?.phase).toMatchObject({ name: "cancelled" })
    expect(world.state.locks).toEqual([])
    expect(world.state.quarantine[commit]).toBeUndefined()
    world.allTheWay()
    expect(world.stableRelease("prod3")).toBe(hotfix)
    const met = Object.values(world.state.rollouts).find(
      ({ release, region: name }) => release === hotfix && name === "prod3",
    )
    expect(world.state.rollouts[met?.from ?? 0]?.release).toBe(old)
  })

  it("a hotfix does not roll back an irreversible release", () => {
    const { world, rollout } = atProd3(papiPolicy(), ["db/migrate/1.sql"])
    const hotfix = world.push("c3", papiPolicy())
    const { refused } = world.dispatch({ type: "deploy", commit: hotfix, reason: "now", hotfix: true })
    expect(refused).toBeUndefined()
    expect(rollout().phase).toMatchObject({ name: "holding", hold: { why: "halted", weight: "frozen" } })
  })

  it("enabling automation does not execute old dry-run decisions", () => {
    const dry = papiPolicy({
      autonomy: { advance: "auto", halt: "dry-run", rollback: "dry-run", regions: {} },
    })
    const { world, rollout } = atProd3(dry)
    world.evaluate([worse])
    expect(rollout().lastEvaluation?.decision).toMatchObject({ action: "rollback", autonomy: "dry-run" })
    world.push("c3", papiPolicy())
    world.turns(50)
    world.evaluate([ok])
    world.settle()
    expect(world.events.map(({ event }) => event.type)).not.toContain("abort-started")
  })
})
