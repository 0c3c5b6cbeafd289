import * as fc from "fast-check"
import { describe, expect, it } from "vitest"
import type { CoreWorld } from "../testing/core-world.ts"
import { randomSteps, runSteps } from "../testing/random-core-steps.ts"
import { decide } from "./decide.ts"
import { evolve } from "./evolve.ts"
import { pinnedArtifacts } from "./releases/artifact-retention.ts"
import type { Application } from "./state/application.ts"
import { emptyApplication } from "./state/empty-application.ts"
import { placesOf } from "./state/places.ts"
import { web } from "./state/process-types.ts"
import { isBackingOff } from "./state/restarts.ts"
import { terminal } from "./state/rollout.ts"

/** Checks the invariants after every act. */
function check(world: CoreWorld): void {
  const { state } = world
  const pinned = pinnedArtifacts(state)
  for (const effect of world.wants()) {
    if (effect.kind === "start-instance") expect(pinned, effect.instance.id).toContain(effect.instance.digest)
    if (effect.kind === "stop-instance") {
      expect(
        find(state, effect.instance)?.released,
        `${effect.instance} is ended before the router released it`,
      ).toBe(true)
    }
    if (effect.kind !== "set-routes") continue
    for (const route of effect.routes) {
      const sum = route.pools.reduce((total, pool) => total + pool.weight, 0)
      if (route.pools.length > 0) expect(sum, route.route).toBeCloseTo(100, 6)
      for (const pool of route.pools) {
        expect(Number.isFinite(pool.weight) && pool.weight >= 0).toBe(true)
        if (pool.weight > 0)
          expect(pool.instances.length, `${route.route} ${pool.pool} has weight and nobody`).toBeGreaterThan(
            0,
          )
        for (const { id } of pool.instances) {
          const routed = find(state, id)
          const isLast = pool.pool === route.stable || route.pools.length === 1
          const lastResort = routed?.state === "unready" && isLast && !othersWell(state, id)
          expect(lastResort ? "ready" : routed?.state, id).toBe("ready")
          expect(routed?.retired, id).toBeUndefined()
        }
      }
    }
  }
  // No drill instance is in a user's route, and all are gone before the next drill.
  for (const effect of world.wants())
    if (effect.kind === "set-routes")
      for (const { route, pools } of effect.routes)
        for (const { id } of pools.flatMap(({ instances }) => instances))
          expect(id.includes("-d"), `${id} in ${route}`).toBe(route.endsWith("/drill"))
  const rebuilt = world.runningOn("local").filter(({ instance }) => instance.includes("-d"))
  if (!state.drill) expect(rebuilt).toEqual([])
  for (const region of state.regions) {
    const running = Object.values(state.rollouts).filter(
      (rollout) => rollout.region === region.name && !terminal(rollout.phase),
    )
    expect(running.length, `${region.name} has more than one rollout under way`).toBeLessThanOrEqual(1)
    const stable = region.stable === undefined ? undefined : state.rollouts[region.stable]
    // After repeated crashes, the replacement is delayed on purpose.
    if (stable && !isBackingOff(stable, web, world.now)) {
      const live = Object.values(region.instances).filter(
        (known) => known.pool === region.stable && !known.retired,
      )
      expect(live.length, `${region.name}: the serving pool has no wanted instance`).toBeGreaterThan(0)
    }
  }
}

/** Whether another instance of its pool is healthy. */
const othersWell = (state: Application, id: string): boolean => {
  const pool = find(state, id)?.pool
  return state.regions.some((region) =>
    Object.values(region.instances).some(
      (other) => other.pool === pool && other.id !== id && other.state === "ready" && !other.retired,
    ),
  )
}

const find = (state: Application, id: string) =>
  placesOf(state)
    .map((region) => region.instances[id])
    .find((known) => known !== undefined)

const lockedThenAddedAgain = [
  "lock",
  "remove",
  "turns",
  "add",
  "turn",
  "turn",
  "push",
  ...Array(6).fill("turn"),
].map((kind) => [kind, 0]) as Parameters<typeof runSteps>[0]

const crashedTwice = ["crash", "turns", "crash", "turn", "turn"].map((kind) => [kind, 0] as [string, number])

describe("after any events in any order", () => {
  it("traffic goes to healthy instances, the last ones excepted; pools are never emptied under their users, one rollout a region", async () => {
    await fc.assert(
      fc.property(randomSteps, (acted) => {
        runSteps(acted, check)
      }),
      { numRuns: 60, examples: [[crashedTwice]] },
    )
  })

  it("a rollback is locked and quarantined in its own decision, and nothing starts while locked", async () => {
    await fc.assert(
      fc.property(randomSteps, (acted) => {
        const world = runSteps(acted)
        let locks = 0
        for (const { event, at } of world.events) {
          if (event.type === "locked") locks++
          if (event.type === "unlocked") locks--
          // An application that is added again begins without the locks of its past.
          if (event.type === "app-removed") locks = 0
          const isTried = "rollout" in event && world.state.rollouts[event.rollout ?? 0]?.purpose === "bisect"
          if (event.type === "rollout-started" && !isTried) expect(locks, "started while locked").toBe(0)
          if (event.type === "abort-started" && event.then === "rolled-back") {
            const together = world.events.filter((other) => other.at === at).map((other) => other.event.type)
            expect(together).toContain("quarantined")
            expect(locks > 0 || together.includes("locked")).toBe(true)
          }
        }
      }),
      { numRuns: 60, examples: [[lockedThenAddedAgain]] },
    )
  })

  it("the journal alone gives the state, and the same input the same decision", async () => {
    await fc.assert(
      fc.property(randomSteps, (acted) => {
        const world = runSteps(acted)
        const folded = world.events.reduce(evolve, emptyApplication("papi"))
        expect(folded).toEqual(world.state)
        const input = { type: "tick", at: world.now + 1, by: "immunity" } as const
        expect(decide(world.state, input)).toEqual(decide(folded, input))
      }),
      { numRuns: 40 },
    )
  })

  it("an instance ID is requested only once", async () => {
    await fc.assert(
      fc.property(randomSteps, (acted) => {
        const ids = runSteps(acted).events.flatMap(({ event }) =>
          event.type === "instance-requested" ? [event.instance] : [],
        )
        expect(new Set(ids).size).toBe(ids.length)
      }),
      { numRuns: 40 },
    )
  })

  it("any event on any state is defined", async () => {
    await fc.assert(
      fc.property(randomSteps, randomSteps, (one, other) => {
        const { events } = runSteps(one)
        const { state } = runSteps(other)
        expect(() => events.reduce(evolve, state)).not.toThrow()
      }),
      { numRuns: 30 },
    )
  })
})
