import { describe, expect, it } from "vitest"
import { type Presences, reviewAlerts } from "../../core/status/alerts.ts"
import { regionOf } from "../../testing/core-world.ts"
import {
  experimentsOf,
  minute,
  outcomeOf,
  promoted,
  rolledBack,
  rolloutOf,
  serviceWith,
  statusText,
} from "./scenarios.fixture.ts"
import { type Behaviour, type WatchedService, watchedPolicy } from "./watched-service.fixture.ts"

const manual = watchedPolicy({ autonomy: { advance: "auto", halt: "auto", rollback: "manual", regions: {} } })
const gate = { expires: 24 * 60 * minute, notAuthor: false }

/** A service whose second release b2 succeeded two minutes ago. */
function afterRollout(policy = watchedPolicy(), changed?: readonly string[], usual: Behaviour = {}) {
  const service = serviceWith(policy, () => usual)
  service.world.push("b2", policy, changed)
  service.run(
    30 * minute,
    () => service.world.state.rollouts[service.region.stable ?? 0]?.release.startsWith("b2") === true,
  )
  service.run(2 * minute)
  expect(outcomeOf(service)).toEqual(promoted)
  return service
}

function failIn(service: WatchedService, harm: Behaviour = { errors: 1 }) {
  service.behaviour = (commit) => (commit === "b2" ? harm : {})
  return service
}

const webOf = (service: WatchedService, commit: string) =>
  service.world.instances("prod").filter(({ release }) => release.startsWith(commit))

function command(service: WatchedService, input: Parameters<WatchedService["world"]["dispatch"]>[0]) {
  expect(service.world.dispatch(input).refused).toBeUndefined()
  service.run(minute)
  return service
}

const withControl = ["comparison", "restart", "comparison"]
const oneCopy = watchedPolicy({}, { strategy: "recreate", size: 1, holdback: undefined })

describe("a fault that begins after the rollout", () => {
  it.each([
    [{ errors: 1 }, 2, withControl],
    [{ errors: 0.1 }, 6, withControl],
    [{ slowdown: 50 }, 10, ["comparison"]],
  ])("is rolled back when the kept release does better: %o", (harm, minutes, steps) => {
    const service = failIn(afterRollout(), harm)
    const took = service.run(30 * minute, () => service.weightOf("a1") === 100)
    service.run(minute)
    expect([outcomeOf(service), experimentsOf(service)]).toEqual([rolledBack, steps])
    expect(took).toBeLessThanOrEqual(minutes * minute)
    expect(statusText(service)).toContain("a fault appeared after its rollout")
  })

  it("is rolled back if its instances keep crashing while the kept release serves well", () => {
    const service = afterRollout()
    service.run(20 * minute, () => {
      for (const { id } of webOf(service, "b2")) service.world.crash(id)
      service.world.observe()
      return service.world.state.locks.length > 0
    })
    service.run(minute)
    expect(outcomeOf(service)).toEqual(rolledBack)
    expect(statusText(service)).toContain("crashed")
  })

  it("is rolled back if all of its instances fail their health check", () => {
    const service = failIn(afterRollout())
    for (const { id } of webOf(service, "b2")) service.world.fail(id)
    service.world.observe()
    service.run(5 * minute)
    expect([outcomeOf(service), experimentsOf(service)]).toEqual([rolledBack, withControl])
  })

  it("is rolled back although the previous release has stopped", () => {
    const service = failIn(command(afterRollout(), { type: "release-pools", region: "prod", reason: "cost" }))
    service.run(10 * minute)
    expect([outcomeOf(service), experimentsOf(service)]).toEqual([rolledBack, withControl])
  })

  it("is rolled back with one copy, and the two releases never run together", () => {
    const service = failIn(afterRollout(oneCopy))
    service.run(10 * minute, () => service.isRunning("a1") && service.isRunning("b2"))
    expect([outcomeOf(service), experimentsOf(service)]).toEqual([rolledBack, ["restart", "swap", "recheck"]])
  })

  it("causes one swap if the previous release has it too, and the release then runs again", () => {
    const service = afterRollout(oneCopy)
    service.behaviour = () => ({ errors: 1 })
    service.run(30 * minute)
    expect([outcomeOf(service), experimentsOf(service)]).toEqual([promoted, ["restart", "swap"]])
    expect([service.weightOf("b2"), service.isRunning("a1")]).toEqual([100, false])
  })

  it("is not suspected while its instances fail their health check but serve every request", () => {
    const service = afterRollout()
    service.run(10 * minute, () => {
      for (const { id } of webOf(service, "b2")) service.world.fail(id)
      service.world.observe()
      return false
    })
    expect([outcomeOf(service), experimentsOf(service)]).toEqual([promoted, []])
  })

  it("is not hidden by an open report about a milder problem", () => {
    const service = afterRollout()
    service.behaviour = () => ({ slowdown: 50 })
    service.run(20 * minute)
    service.behaviour = (commit) => ({ slowdown: 50, errors: commit === "b2" ? 1 : 0 })
    service.run(5 * minute)
    expect(outcomeOf(service)).toEqual(rolledBack)
  })

  it("does not count as over because the only user was moved to the kept release", () => {
    const service = failIn(afterRollout())
    Object.assign(service, { sticksTo: "a1", requestsPerSecond: 1 })
    service.run(10 * minute, () => service.weightOf("a1") > 0)
    service.run(10 * minute, () => service.weightOf("a1") === 0)
    expect(statusText(service)).toMatch(/^Degraded\. .*To roll it back now, run: immunity rollback/)
  })

  it("is left alone after the watch, and without one", () => {
    for (const watch of [minute, undefined]) {
      const service = failIn(afterRollout(watchedPolicy({}, { watch })))
      service.run(20 * minute)
      expect([outcomeOf(service), experimentsOf(service)]).toEqual([promoted, []])
    }
  })
})

describe("an external problem after the rollout", () => {
  it.each([{ errors: 1 }, { errors: 0.1 }, { slowdown: 50 }])(
    "is reported, and the traffic returns: %o",
    (harm) => {
      const service = afterRollout()
      service.behaviour = () => harm
      service.run(20 * minute)
      expect([experimentsOf(service), service.weightOf("b2")]).toEqual([["comparison"], 100])
      expect(statusText(service)).toMatch(
        /^Degraded\. .*the cause is probably external\. Check the dependencies/,
      )
      service.behaviour = () => ({})
      service.run(5 * minute)
      expect([outcomeOf(service), statusText(service)]).toEqual([promoted, expect.stringMatching(/^Healthy/)])
    },
  )

  it("is not blamed if the kept release got too few requests to tell", () => {
    const service = failIn(afterRollout())
    service.run(10 * minute, () => service.weightOf("a1") > 0)
    service.requestsPerSecond = 0
    service.run(6 * minute)
    expect(service.weightOf("b2")).toBe(100)
    expect(statusText(service)).toMatch(/was inconclusive\. To roll it back now, run: immunity rollback/)
  })

  it("raises one alert with the result of an inconclusive comparison, and no second one for its end", () => {
    const service = failIn(afterRollout())
    const { world } = service
    const sent: string[] = []
    let presences: Presences = new Map()
    const review = (): boolean => {
      const found = reviewAlerts({ app: world.state, conditions: [], at: world.now }, presences)
      presences = found.presences
      world.dispatch({ type: "status-changed", changes: found.changes }, "immunity")
      sent.push(...found.changes.map(({ event }) => `${event.type} ${event.alert.state}`))
      return false
    }
    service.run(10 * minute, () => service.weightOf("a1") > 0)
    service.requestsPerSecond = 0
    service.run(8 * minute, review)
    expect(sent).toEqual(["alert-raised Investigating", "alert-raised Degraded"])
  })

  it("causes no experiment if it is a hiccup", () => {
    const service = afterRollout()
    service.behaviour = () => ({ errors: 1 })
    service.run(30_000)
    service.behaviour = () => ({})
    service.run(20 * minute)
    expect(experimentsOf(service)).toEqual([])
  })

  it("takes the traffic from a kept release that is worse at once", () => {
    const service = afterRollout()
    service.behaviour = (commit) => ({ errors: commit === "a1" ? 1 : 0.25 })
    service.run(10 * minute, () => service.weightOf("a1") > 0)
    expect(service.run(10 * minute, () => service.weightOf("a1") === 0)).toBeLessThanOrEqual(20_000)
  })

  it("causes four experiments, and then one in each hour", () => {
    const service = afterRollout()
    for (let i = 0; i < 15; i++)
      for (const errors of [1, 0]) {
        service.behaviour = () => ({ errors })
        service.run(5 * minute)
      }
    expect([outcomeOf(service), experimentsOf(service).length]).toEqual([promoted, 5])
  })
})

describe("a leak", () => {
  const usual = { memory: 100, files: 20, connections: 5 }
  function leaking(resources: (minutes: number) => Behaviour, policy = watchedPolicy()) {
    const service = serviceWith(policy, () => usual)
    const start = service.world.now
    service.behaviour = (commit) => ({
      ...usual,
      ...(commit === "b2" && resources((service.world.now - start) / minute)),
    })
    service.world.push("b2", policy)
    service.run(6 * 60 * minute)
    return service
  }

  it.each([
    ["open files", (minutes: number) => ({ files: 20 + 60 * minutes })],
    ["outgoing connections", (minutes: number) => ({ connections: 5 + minutes / 2 })],
    ["memory", (minutes: number) => ({ memory: 100 + minutes / 2 })],
  ])("of %s is rolled back on the previous release's record", (name, resources) => {
    const service = leaking(resources)
    expect([outcomeOf(service), experimentsOf(service)]).toEqual([rolledBack, []])
    expect(statusText(service)).toContain(`the ${name} of process web grew steadily`)
  })

  it.each([
    ["a cache that fills", (minutes: number) => ({ memory: 500 - 400 * Math.exp(-minutes / 8) })],
    ["fragmentation", (minutes: number) => ({ memory: 100 + 40 * Math.log(1 + minutes) })],
    ["a larger pool", (minutes: number) => ({ connections: minutes > 20 ? 100 : 5 })],
  ])("is not seen in %s", (_, resources) => {
    expect(outcomeOf(leaking(resources))).toEqual(promoted)
  })

  it("of memory is ignored if memory_growth is turned off", () => {
    const policy = watchedPolicy({ signals: { enabled: [], history: true, accept: [] } })
    expect(outcomeOf(leaking((minutes) => ({ memory: 100 + minutes }), policy))).toEqual(promoted)
  })

  it("can be accepted", () => {
    const policy = watchedPolicy({ signals: { enabled: [], history: true, accept: ["files"] } })
    expect(outcomeOf(leaking((minutes) => ({ files: 60 * minutes }), policy))).toEqual(promoted)
  })
})

describe("without an experiment", () => {
  it.each([
    ["its changes are irreversible", () => afterRollout(watchedPolicy(), ["db/migrate/1.sql"])],
    ["autonomy.rollback is not auto", () => afterRollout(manual)],
    [
      "releases before b200000 were closed by a hotfix or by pools close",
      () => command(afterRollout(), { type: "close-pools", reason: "CVE" }),
    ],
  ])("the evidence and the rollback command are reported, because %s", (reason, create) => {
    const service = failIn(create())
    service.run(20 * minute)
    expect([outcomeOf(service), experimentsOf(service)]).toEqual([promoted, []])
    expect(statusText(service)).toMatch(/100% of [\d,]+ requests failed/)
    expect(statusText(service)).toContain(
      `because ${reason}. To roll it back now, run: immunity rollback papi#2 --reason WHY`,
    )
  })

  it.each([{ killed: "the kill switch is set" }, { noAutomaticRollback: "the budget is spent" }])(
    "a rollback follows once the limit ends: %o",
    (limits) => {
      const service = failIn(afterRollout())
      service.world.limits = limits
      service.run(20 * minute)
      expect(experimentsOf(service)).toEqual([])
      service.world.limits = {}
      service.run(2 * minute)
      expect(outcomeOf(service)).toEqual(rolledBack)
    },
  )

  it("nothing is suspected during maintenance", () => {
    const service = failIn(command(afterRollout(), { type: "start-maintenance", reason: "upgrade" }))
    service.run(20 * minute)
    expect(rolloutOf(service).suspicion).toBeUndefined()
  })
})

describe("other releases and regions", () => {
  it("the next release ends an experiment, and is not delayed", () => {
    const service = afterRollout()
    service.behaviour = () => ({ errors: 1 })
    service.run(10 * minute, () => service.weightOf("a1") > 0)
    service.world.push("c3", watchedPolicy())
    service.run(30_000)
    expect([service.weightOf("a1"), service.weightOf("c3") > 0]).toEqual([0, true])
  })

  it("a release that waits at the gate does not prevent a rollback, and is queued again", () => {
    const service = afterRollout()
    service.world.push("c3", watchedPolicy({}, { gate }))
    failIn(service).run(5 * minute)
    expect(outcomeOf(service)).toEqual(rolledBack)
    expect(rolloutOf(service, "c3")).toMatchObject({ phase: { name: "queued" }, from: 1 })
  })

  it("a later region waits while the release is suspected", () => {
    const { regions } = watchedPolicy()
    const service = failIn(afterRollout({ ...manual, regions: [...regions, regionOf("us", { gate })] }))
    service.run(5 * minute)
    service.world.approveAll()
    service.run(5 * minute)
    expect(service.world.stableRelease("us")).toBeUndefined()
    expect(statusText(service)).toContain("Later regions wait")
    service.world.dispatch({ type: "resume", rollout: rolloutOf(service).number, reason: "expected" })
    service.run(5 * minute)
    expect(service.world.stableRelease("us")).toMatch(/^b2/)
  })
})

it("stops reporting that all instances are unhealthy as soon as one has recovered", () => {
  const service = serviceWith()
  const { world } = service
  world.push(
    "b2",
    watchedPolicy({ autonomy: { advance: "auto", halt: "auto", rollback: "manual", regions: {} } }),
  )
  service.run(30 * minute)
  service.requestsPerSecond = 0
  const own = world.instances("prod").filter(({ release }) => release.startsWith("b2"))
  world.faults = { neverHealthy: new Set(own.map(({ release }) => release)) }
  for (const { id } of own) world.fail(id)
  world.observe()
  service.run(minute)
  expect(statusText(service)).toContain("all of its instances fail")
  world.recover(own[0]?.id ?? "")
  world.observe()
  service.run(minute / 2)
  expect(statusText(service)).not.toContain("all of its instances fail")
})

describe("a watched release that serves again after its successor's rollback", () => {
  /** c3 is promoted, does harm for three minutes, and is rolled back by an operator. */
  function afterRollback(harm: Behaviour) {
    const service = afterRollout(manual)
    service.run(30 * minute)
    service.world.push("c3", manual)
    service.run(minute)
    service.run(30 * minute, () => rolloutOf(service, "c3").phase.name === "succeeded")
    service.behaviour = (commit) => (commit === "c3" ? harm : {})
    service.run(3 * minute)
    service.world.dispatch({ type: "rollback", rollout: rolloutOf(service, "c3").number, reason: "harm" })
    service.requestsPerSecond = 0
    return service
  }

  it.each([{ errors: 0.1 }, { errors: 1 }])("is not blamed for its harm: %o", (harm) => {
    const service = afterRollback(harm)
    service.run(5 * minute, () => rolloutOf(service).suspicion !== undefined)
    expect(rolloutOf(service, "c3").phase.name).toBe("rolled-back")
    expect(statusText(service)).not.toContain("worse than before")
  })

  it("is still watched, so failures that continue are reported", () => {
    const service = failIn(afterRollback({ errors: 1 }))
    service.requestsPerSecond = 20
    service.run(2 * minute)
    expect(statusText(service)).toContain("worse than before")
  })
})
