import { describe, expect, it } from "vitest"
import { accountOf } from "../../core/status/account.ts"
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
import { type Behaviour, watchedPolicy } from "./watched-service.fixture.ts"

const withMigration = watchedPolicy({ releaseCommand: { command: "migrate", timeout: minute } })
const withWorker = watchedPolicy({ processes: [{ name: "jobs", start: "work", size: 1 }] })
const autonomy = (more: object) =>
  watchedPolicy({ autonomy: { advance: "auto", halt: "auto", rollback: "auto", regions: {}, ...more } })

/** A rollout of b2 in which both releases behave like this while b2 has traffic. */
function harmedByTraffic(harm: Behaviour, policy = watchedPolicy(), changed?: readonly string[]) {
  const service = serviceWith(policy)
  service.behaviour = () => (service.weightOf("b2") > 0 ? harm : {})
  service.world.push("b2", policy, changed)
  return service
}

function brokenByMigration(policy = withMigration, changed?: readonly string[]) {
  const service = serviceWith(policy)
  service.world.push("b2", policy, changed)
  service.world.turn(0)
  service.behaviour = () => ({ errors: 0.1 })
  service.run(30 * minute)
  return service
}

describe("a release that harms both sides", () => {
  it.each([{ errors: 0.1 }, { errors: 1 }, { slowdown: 50 }])(
    "is withdrawn, tried again and rolled back: %o",
    (harm) => {
      const service = harmedByTraffic(harm)
      const took = service.run(30 * minute, () => service.world.state.locks.length > 0)
      service.run(minute)
      expect(outcomeOf(service)).toEqual(rolledBack)
      expect(experimentsOf(service)).toEqual(["withdrawal", "retrial", "withdrawal"])
      expect(took).toBeLessThan(5 * minute)
      expect(statusText(service)).toContain("the region recovered both times that it was withdrawn")
    },
  )

  it("is rolled back at 2 requests per second too", () => {
    const service = serviceWith()
    service.requestsPerSecond = 2
    service.behaviour = () => (service.weightOf("b2") > 0 ? { errors: 0.2 } : {})
    service.world.push("b2", watchedPolicy())
    service.run(30 * minute)
    expect(outcomeOf(service)).toEqual(rolledBack)
  })

  it("is announced to get traffic once more, and its region is not called as good as before", () => {
    const service = serviceWith()
    service.world.push("b2", watchedPolicy())
    const account = () =>
      accountOf(service.world.state, rolloutOf(service)).checked.map(({ signal }) => signal)
    service.run(10 * minute, () => service.weightOf("b2") > 0 && account().includes("history"))
    expect(account()).toContain("history")
    service.behaviour = () => (service.weightOf("b2") > 0 ? { errors: 0.3 } : {})
    service.run(10 * minute, () => experimentsOf(service).length === 1)
    expect(statusText(service)).toContain("it may first give it traffic once more")
    expect(account()).not.toContain("history")
    service.run(10 * minute, () => experimentsOf(service).length === 3)
    expect(statusText(service)).toMatch(/^Investigating(?!.*traffic once more)/)
  })

  it("loses its instances too if they do the harm without traffic", () => {
    const service = serviceWith()
    service.behaviour = () => (service.isRunning("b2") ? { slowdown: 50 } : {})
    service.world.push("b2", watchedPolicy())
    service.run(30 * minute)
    expect(outcomeOf(service)).toEqual(rolledBack)
    expect(experimentsOf(service)).toEqual(["withdrawal", "shutdown", "retrial", "shutdown"])
  })

  it("is rolled back if its worker logs errors that the previous one does not", () => {
    const service = serviceWith(withWorker, (commit) => ({ workerErrors: commit === "b2" ? 60 : 0 }))
    service.world.push("b2", withWorker)
    service.run(30 * minute)
    expect(outcomeOf(service)).toEqual(rolledBack)
    expect(statusText(service)).toMatch(/background process jobs logged \d+ errors .* "Error: job failed"/)
  })

  it("is promoted if its worker is as noisy as the previous one", () => {
    const service = serviceWith(withWorker, () => ({ workerErrors: 60 }))
    service.world.push("b2", withWorker)
    service.run(60 * minute)
    expect([outcomeOf(service), experimentsOf(service)]).toEqual([promoted, []])
  })

  it("never lets a window end while the region looks worse than before", () => {
    const policy = watchedPolicy(
      {},
      {
        bake: 20_000,
        compare: {
          to: "previous",
          for: 20_000,
          warmup: 0,
          minSamples: 0,
          extensions: 1,
          noDataTimeout: minute,
        },
      },
    )
    const service = harmedByTraffic({ errors: 0.3 }, policy)
    service.run(30 * minute)
    expect(outcomeOf(service)).toEqual(rolledBack)
  })
})

describe("a migration that breaks both sides", () => {
  it("holds the rollout without its instances, and names the times", () => {
    const service = brokenByMigration()
    expect([outcomeOf(service), service.isRunning("b2")]).toEqual([["holding", 0, 0], false])
    expect(statusText(service)).toMatch(
      /^Held\. .* It began at [\d:]+ UTC, and the release command ran from .* its migration is the likely cause\. A rollback does not undo/,
    )
  })

  it("continues once the data is repaired", () => {
    const service = brokenByMigration()
    service.behaviour = () => ({})
    service.run(30 * minute)
    expect(outcomeOf(service)).toEqual(promoted)
  })

  it("gives way to a commit that repairs it", () => {
    const service = brokenByMigration()
    service.world.push("c3", withMigration)
    service.run(minute)
    service.behaviour = () => ({})
    service.run(30 * minute)
    expect([rolloutOf(service).phase.name, service.weightOf("c3")]).toEqual(["cancelled", 100])
  })

  it("continues when an operator resumes it, and is not suspected again", () => {
    const service = brokenByMigration()
    service.world.dispatch({ type: "resume", rollout: 2, reason: "expected" })
    service.run(60 * minute)
    expect([outcomeOf(service), experimentsOf(service)]).toEqual([promoted, ["withdrawal", "shutdown"]])
  })

  it("keeps the traffic of an irreversible release, and does not block its fix", () => {
    const service = brokenByMigration(withMigration, ["db/migrate/1.sql"])
    expect([experimentsOf(service), service.weightOf("b2") > 0]).toEqual([[], true])
    expect(statusText(service)).toContain("because its changes are irreversible")
    service.world.push("c3", withMigration)
    service.run(60 * minute)
    expect(service.weightOf("c3")).toBe(100)
  })
})

describe("an external problem during a good rollout", () => {
  it.each([
    [20_000, { errors: 1 }],
    [60_000, { errors: 1 }],
    [3 * minute, { slowdown: 50 }],
    [4 * minute, { errors: 0.3 }],
    [20 * minute, { errors: 0.3 }],
  ])("ends with a promotion after %i ms of %o", (duration, harm) => {
    const service = serviceWith()
    service.world.push("b2", watchedPolicy())
    service.run(2 * minute)
    service.behaviour = () => harm
    service.run(duration)
    if (duration > 10 * minute) expect(statusText(service)).toContain("the cause is probably external")
    service.behaviour = () => ({})
    service.run(30 * minute)
    expect(outcomeOf(service)).toEqual(promoted)
  })

  it("does not delay a fix for an incident that began before it", () => {
    const service = serviceWith()
    service.behaviour = (commit) => (commit === "a1" ? { errors: 0.3 } : {})
    service.run(20_000)
    service.world.push("b2", watchedPolicy())
    const took = service.run(30 * minute, () => service.weightOf("b2") === 100)
    expect([took < minute, experimentsOf(service)]).toEqual([true, []])
  })
})

describe("a baseline that fails beside a healthy canary", () => {
  it("rolls back a canary that writes what the baseline cannot read", () => {
    const service = serviceWith()
    let writtenAt = 0
    service.behaviour = (commit) => {
      if (service.weightOf("b2") > 0) writtenAt = service.world.now
      return commit === "a1" && service.world.now - writtenAt < minute ? { errors: 0.3 } : {}
    }
    service.world.push("b2", watchedPolicy())
    service.run(30 * minute)
    expect(outcomeOf(service)).toEqual(rolledBack)
  })

  it.each([
    [0.3, ["withdrawal"]],
    [1, []],
  ])("promotes the canary if the baseline stays at %d errors", (errors, experiments) => {
    const service = serviceWith()
    service.world.push("b2", watchedPolicy())
    service.run(minute)
    service.behaviour = (commit) => (commit === "a1" ? { errors } : {})
    const took = service.run(30 * minute, () => service.weightOf("b2") === 100)
    expect([took < 4 * minute, experimentsOf(service)]).toEqual([true, experiments])
  })
})

describe("operators", () => {
  it("are asked instead if halting is manual", () => {
    const service = harmedByTraffic({ errors: 0.1 }, autonomy({ halt: "manual" }))
    service.run(30 * minute)
    expect([outcomeOf(service), experimentsOf(service)]).toEqual([["holding", 0, 0], []])
    expect(statusText(service)).toMatch(
      /autonomy.halt is not auto\. To roll it back now, run: immunity rollback papi#2/,
    )
  })

  it("find the release halted if rollbacks are manual", () => {
    const service = harmedByTraffic({ errors: 0.1 }, autonomy({ rollback: "manual" }))
    service.run(30 * minute)
    expect([outcomeOf(service), service.weightOf("b2")]).toEqual([["holding", 1, 0], 0])
  })

  it("are only notified in a dry run", () => {
    const service = harmedByTraffic(
      { errors: 0.1 },
      autonomy({ advance: "dry-run", halt: "dry-run", rollback: "dry-run" }),
    )
    service.run(30 * minute)
    expect([outcomeOf(service), experimentsOf(service)]).toEqual([promoted, []])
    expect(statusText(service)).toMatch(/^Degraded/)
  })

  it("get no experiment under the kill switch, and one after it", () => {
    const service = harmedByTraffic({ errors: 0.1 })
    service.run(20_000)
    service.world.limits = { killed: "the kill switch is set" }
    service.run(20 * minute)
    expect(experimentsOf(service)).toEqual([])
    service.world.limits = {}
    service.run(20 * minute)
    expect(outcomeOf(service)).toEqual(rolledBack)
  })

  it("find the release withdrawn until the rollback budget allows its rollback", () => {
    const service = harmedByTraffic({ errors: 0.1 })
    service.world.limits = { noAutomaticRollback: "the budget is spent" }
    service.run(20 * minute)
    expect([outcomeOf(service), service.weightOf("b2")]).toEqual([["holding", 0, 0], 0])
    service.world.limits = {}
    service.run(minute)
    expect(outcomeOf(service)).toEqual(rolledBack)
    expect(service.world.state.locks[0]?.because).toContain("recovered both times")
  })

  it("can turn the signal off", () => {
    const service = harmedByTraffic({ errors: 0.1 }, watchedPolicy({ signals: undefined }))
    service.run(60 * minute)
    expect([outcomeOf(service), experimentsOf(service)]).toEqual([promoted, []])
  })
})
