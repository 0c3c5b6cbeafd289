// A region's password, from immunity.yaml through the core to the route, across releases and rollbacks.

import * as fc from "fast-check"
import { describe, expect, it } from "vitest"
import { rollbackPlan } from "../../src/api/views/rollback-plan.ts"
import { readPolicy } from "../../src/config/read-policy.ts"
import { addressConditions } from "../../src/core/conditions/addresses.ts"
import type { Policy } from "../../src/core/model/policy.ts"
import { acceptEntry } from "../../src/core/responses/accepted.ts"
import { pendingCheck } from "../../src/core/rollout/queued-checks.ts"
import { statusOf } from "../../src/core/status/status.ts"
import { active, newest, release, served, setKey, unlockAll } from "../../src/testing/core-scenarios.ts"
import type { CoreWorld } from "../../src/testing/core-world.ts"

const reason = "test"

function policyWith(password: string | undefined, keys: object = {}): Policy {
  const regions = [{ name: "prod", listen: 8102, password }]
  const file = { version: 1, app: "papi", start: "node server.js", regions, ...keys }
  const result = readPolicy(JSON.stringify(file), { file: "immunity.yaml" })
  if (!("policy" in result)) throw new Error(JSON.stringify(result.problems))
  return result.policy
}

const routeOf = (world: CoreWorld) => world.routes().find(({ route }) => route === "papi/prod")
const keyOf = (world: CoreWorld) => routeOf(world)?.password?.key
const plainOf = (world: CoreWorld) => routeOf(world)?.password?.value

function statusIn({ state }: CoreWorld): string {
  const { name, sentence, action } = statusOf({ app: state, at: 0, conditions: addressConditions(state, []) })
  return `${name}: ${sentence} ${action}`
}

/** A first release, with values for the keys A and B. */
function site(password: string | undefined, keys: object = {}): CoreWorld {
  const world = served(policyWith(password, keys))
  for (const key of ["A", "B"]) set(world, key, "first")
  return world
}

function set(world: CoreWorld, key: string, plain: string): void {
  setKey(world, key, plain)
  world.allTheWay()
}

const unset = (world: CoreWorld, key: string) =>
  world.dispatch({ type: "configure", changes: [{ key, region: undefined, value: undefined }], reason })

/** Releases a commit, and accepts that it removes a password. */
function releaseAccepted(world: CoreWorld, id: string, policy: Policy): void {
  release(world, id, policy)
  const rollout = active(world, "prod")
  if (!rollout) return
  const findings = pendingCheck(rollout)?.findings(world.state, rollout) ?? []
  const paths = findings.map(acceptEntry)
  expect(
    world.dispatch({ type: "accept-answers", rollout: rollout.number, paths, reason }).refused,
  ).toBeUndefined()
  world.allTheWay()
}

function rollBack(world: CoreWorld, to?: string): void {
  expect(world.dispatch({ type: "rollback-app", to, reason }).refused).toBeUndefined()
  world.settle()
  unlockAll(world)
}

/** Pushes a commit, and stops when the route first leads to it. */
function untilTraffic(world: CoreWorld, policy: Policy): void {
  const commit = world.push("b2", policy)
  const isRouted = () =>
    routeOf(world)?.pools.some(({ release: id, instances }) => id?.startsWith(commit) && instances.length > 0)
  for (let turn = 0; turn < 20 && !isRouted(); turn++) world.turn()
  expect(isRouted()).toBe(true)
}

describe("a password that a commit brings", () => {
  it.each([undefined, "A"])("replaces %s in the first table that leads to its release", (before) => {
    const world = site(before)
    untilTraffic(world, policyWith("B"))
    expect(world.stableRelease("prod")).toMatch(/^a1/)
    expect(routeOf(world)?.password).toMatchObject({ key: "B", value: { plain: "first" } })
  })

  it("is served by the built-in router, although the serving release has another", () => {
    const world = site(undefined, { router: "haproxy" })
    untilTraffic(world, policyWith("A"))
    expect(routeOf(world)).toMatchObject({ router: undefined, password: { key: "A" } })
  })

  it("never applies if the release ends before it receives traffic", () => {
    const world = site(undefined)
    world.push("b2", policyWith("A"))
    for (let turn = 0; turn < 9 && active(world, "prod")?.phase.name !== "provisioning"; turn++) world.turn()
    expect(keyOf(world)).toBeUndefined()
    world.dispatch({ type: "rollback", rollout: newest(world, "prod").number, reason })
    world.settle()
    expect([newest(world, "prod").hadTraffic, keyOf(world)]).toEqual([false, undefined])
  })

  it("stays if the release is rolled back after that, until a new commit removes it", () => {
    const world = site(undefined)
    untilTraffic(world, policyWith("A"))
    world.dispatch({ type: "rollback", rollout: newest(world, "prod").number, reason })
    world.settle()
    unlockAll(world)
    for (let version = 0; version < 12; version++) set(world, "LOG", String(version))
    expect(keyOf(world)).toBe("A")
    expect(statusIn(world)).toMatch(/prod keeps the password A.*push a new commit/)
    releaseAccepted(world, "c3", policyWith(undefined))
    expect(keyOf(world)).toBeUndefined()
  })

  it("makes its rollout wait for a value, while users and other changes reach the serving release", () => {
    const world = site(undefined)
    release(world, "b2", policyWith("NEW"))
    expect([world.stableRelease("prod")?.slice(0, 2), keyOf(world)]).toEqual(["a1", undefined])
    expect(statusIn(world)).toMatch(/^Stalled: .*NEW has no value.*immunity config set papi --secret NEW/)
    set(world, "LOG", "debug")
    expect(world.stableRelease("prod")).toMatch(/^a1.*\.c3$/)
    set(world, "NEW", "sesame")
    expect([world.stableRelease("prod")?.slice(0, 2), plainOf(world)]).toEqual(["b2", { plain: "sesame" }])
  })
})

describe("a rollback", () => {
  it("leaves no pool reachable without the password of either release", async () => {
    const key = fc.constantFrom(undefined, "A", "B")
    const history = fc.array(key, { minLength: 2, maxLength: 4 })
    await fc.assert(
      fc.property(history, fc.nat(), fc.integer({ min: 0, max: 3 }), (keys, index, keep) => {
        const world = site(keys[0], { run: { keep } })
        for (const [i, one] of keys.entries())
          if (i > 0) releaseAccepted(world, `a${i + 1}`, policyWith(one, { run: { keep } }))
        expect(keyOf(world)).toBe(keys.at(-1))
        const target = index % (keys.length - 1)
        const expected = keys.at(-1) ?? keys[target]
        world.dispatch({ type: "rollback-app", to: `a${target + 1}00`, reason })
        for (let turn = 0; turn < 12; turn++) {
          const pools = routeOf(world)?.pools.filter(({ instances }) => instances.length > 0) ?? []
          const isBack = pools.some(({ release: id }) => id?.startsWith(`a${target + 1}`))
          if (isBack) expect(keyOf(world)).toBe(expected)
          world.turn()
        }
        unlockAll(world)
        set(world, "LOG", "debug")
        expect([world.stableRelease("prod")?.slice(0, 2), keyOf(world)]).toEqual([`a${target + 1}`, expected])
      }),
      { numRuns: 60 },
    )
  })

  it("is the only way in which a release is reached after its password was removed", () => {
    const world = site("A")
    releaseAccepted(world, "b2", policyWith("A"))
    expect(routeOf(world)?.skew?.kept).toHaveLength(1)
    releaseAccepted(world, "c3", policyWith(undefined))
    expect(routeOf(world)?.skew?.kept).toEqual([])
  })

  it("warns if it brings back a password that has no value any more", () => {
    const world = site("A")
    releaseAccepted(world, "b2", policyWith(undefined))
    unset(world, "A")
    world.allTheWay()
    expect(rollbackPlan(world.state, { type: "rollback-app", to: "a100", reason }, 0)).toMatchObject({
      consequences: expect.arrayContaining([
        expect.stringMatching(/^CAREFUL: prod admits nobody.*--secret A/),
      ]),
    })
  })

  it("keeps the last value of a password that the older configuration lacks", () => {
    const world = served(policyWith("A"))
    set(world, "A", "leaked")
    set(world, "A", "rotated")
    rollBack(world, "a100")
    expect([world.state.configuration.common, plainOf(world)]).toEqual([{}, { plain: "rotated" }])
    expect(addressConditions(world.state, [])).toEqual([])
  })
})

describe("a withdrawn value", () => {
  it("does not return with a rollback of the configuration", () => {
    const world = site("A")
    set(world, "A", "rotated")
    rollBack(world)
    expect(world.state.configuration.common.A).toEqual({ plain: "first" })
    expect(plainOf(world)).toEqual({ plain: "rotated" })
    expect(statusIn(world)).toMatch(/keeps the value from before the rollback.*--secret A/)
    set(world, "A", "third")
    expect([plainOf(world), statusIn(world).includes("password")]).toEqual([{ plain: "third" }, false])
  })

  it("does not return when the rollout of its replacement is stopped", () => {
    const world = site("A")
    setKey(world, "A", "rotated")
    world.settle()
    world.dispatch({ type: "rollback", rollout: newest(world, "prod").number, reason })
    world.settle()
    expect(world.state.configuration.common.A).toEqual({ plain: "first" })
    expect(plainOf(world)).toEqual({ plain: "rotated" })
  })

  it("does not return in a region with its own value when the common one changes", () => {
    const world = site("A")
    for (const plain of ["leaked", "rotated"]) {
      world.dispatch({ type: "configure", changes: [{ key: "A", region: "prod", value: { plain } }], reason })
      world.allTheWay()
    }
    rollBack(world)
    set(world, "A", "common")
    expect(plainOf(world)).toEqual({ plain: "rotated" })
    expect(statusIn(world)).toContain("--secret A --region prod")
  })

  it("opens nothing once it is unset, also under a lock", () => {
    const world = site("A")
    world.dispatch({ type: "lock", region: undefined, reason })
    unset(world, "A")
    world.settle()
    expect([keyOf(world), plainOf(world)]).toEqual(["A", undefined])
    expect(statusIn(world)).toMatch(/nobody is admitted.*--secret A/)
    setKey(world, "A", "second")
    expect(plainOf(world)).toEqual({ plain: "second" })
  })

  it("stays unset after a rollback", () => {
    const world = site("A")
    unset(world, "A")
    world.allTheWay()
    rollBack(world)
    expect([world.state.configuration.common.A, plainOf(world)]).toEqual([{ plain: "first" }, undefined])
  })
})
