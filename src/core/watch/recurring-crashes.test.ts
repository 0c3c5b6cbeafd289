import { describe, expect, it } from "vitest"
import { servicesPolicy } from "../../config/services.ts"
import { active, oneRegion, release, served } from "../../testing/core-scenarios.ts"
import { type CoreWorld, verdict } from "../../testing/core-world.ts"
import { evolve } from "../evolve.ts"
import { emptyHistory, learn } from "../learning/history.ts"
import type { Policy, RegionPolicy } from "../model/policy.ts"
import { crashCount } from "../state/crashes.ts"
import { emptyApplication } from "../state/empty-application.ts"
import type { Rollout } from "../state/rollout.ts"
import { describeRollout } from "../status/rollout-state.ts"
import { statusOf } from "../status/status.ts"

const [minute, hour] = [60_000, 3_600_000]
const worker = { name: "worker", start: "node worker.js", size: 1 }

const watched = (more: Partial<Policy> = {}, region: Partial<RegionPolicy> = {}) =>
  oneRegion(
    { signals: { enabled: [], history: true, accept: [] }, keepFor: hour, processes: [worker], ...more },
    { watch: 12 * hour, ...region },
  )

/** b2 has just been promoted, after a1 has served for five minutes. */
function promoted(policy = watched(), changed?: readonly string[]) {
  const world = served(policy)
  world.turn(5 * minute)
  release(world, "b2", policy, changed)
  return world
}

const instancesOf = (world: CoreWorld, commit: string, type: string) =>
  world.instances("prod").filter(({ release: id, process = "web", state, retired }) => {
    return id.startsWith(commit) && process === type && state === "ready" && !retired
  })

function crashAll(world: CoreWorld, commit: string, type: string, code = 1) {
  for (const { id } of instancesOf(world, commit, type)) world.crash(id, code)
  world.settle()
}

/** Returns the number of rounds after which b2 was quarantined. */
function crashEvery(world: CoreWorld, period: number, rounds: number, type = "web", code = 1) {
  for (let round = 1; round <= rounds; round++) {
    world.turn(period)
    crashAll(world, "b2", type, code)
    if (Object.keys(world.state.quarantine).length > 0) return round
  }
  return undefined
}

const status = (world: CoreWorld) => statusOf({ app: world.state, conditions: [], at: world.now })
const outcome = (world: CoreWorld) => [world.stableRelease("prod")?.slice(0, 2), world.state.locks.length]

describe("a live release whose crashes recur", () => {
  it.each([
    ["web", 0.5],
    ["web", 2],
    ["web", 10],
    ["worker", 2],
    ["worker", 10],
  ])("is rolled back in the third round: %s, every %d minutes", (type, minutes) => {
    const world = promoted()
    // Young instances have not shown yet that the release can work.
    for (const { id } of minutes < 1 ? instancesOf(world, "b2", type) : [])
      world.dispatch({ type: "replace-instance", instance: id, reason: "test" })
    world.settle()
    expect(crashEvery(world, minutes * minute, 5, type)).toBe(3)
    expect(outcome(world)).toEqual(["a1", 1])
    expect(status(world).sentence).toMatch(/crashed in 3 rounds within .*, and earlier releases had none in/)
  })

  it("is rolled back once the previous worker has run without crashing, if its rounds are frequent", () => {
    const world = promoted()
    expect(crashEvery(world, 20_000, 20, "worker")).toBeGreaterThan(3)
    expect(outcome(world)).toEqual(["a1", 1])
    expect(status(world).sentence).toContain("The fault stopped while the previous release ran")
  })

  it.each([
    ["a single instance", watched({}, { strategy: "recreate", size: 1 }), 0],
    ["a predecessor that has stopped", watched(), 2 * hour],
  ])("returns to the stored artifact with %s, and spends the budget", (_, policy, later) => {
    const world = promoted(policy)
    world.turn(later)
    world.settle()
    expect(instancesOf(world, "a1", "web")).toEqual([])
    expect(crashEvery(world, 2 * minute, 5)).toBe(3)
    world.settle()
    expect(outcome(world)).toEqual(["a1", 1])
    expect(world.state.automaticRollbacks).toHaveLength(1)
    expect(describeRollout(world.state, world.state.rollouts[2] as Rollout, [])).toMatch(
      /succeeded in prod.* It was quarantined later: .*crashed in 3 rounds/,
    )
  })

  it("is found at longer intervals beside a long, clean record", () => {
    const world = served(watched())
    world.turn(24 * hour)
    release(world, "b2", watched())
    expect(crashEvery(world, hour, 11)).toBe(7)
  })

  it("is found beside a predecessor that crashed far less often", () => {
    const world = served(watched())
    for (let i = 0; i < 24; i++) {
      world.turn(hour)
      crashAll(world, "a1", "web")
    }
    release(world, "b2", watched())
    expect(crashEvery(world, 2 * minute, 10)).toBeLessThanOrEqual(5)
  })

  it.each<[string, Policy, string[]?]>([
    ["its changes are irreversible", watched(), ["db/migrate/1.sql"]],
    [
      "autonomy.rollback is not auto",
      watched({ autonomy: { advance: "auto", halt: "auto", rollback: "manual", regions: {} } }),
    ],
    [
      "may not fit the data",
      watched(
        {
          releaseCommand: { command: "migrate", timeout: minute },
          rollback: { irreversible: [], scope: "production" },
        },
        { strategy: "recreate", size: 1 },
      ),
    ],
  ])("is reported once, with the reason why it stays: %s", (reason, policy, changed) => {
    const world = promoted(policy, changed)
    expect(crashEvery(world, 2 * minute, 6)).toBeUndefined()
    expect(world.events.filter(({ event }) => event.type === "harm-reported")).toHaveLength(1)
    expect(status(world)).toMatchObject({ name: "Degraded", tone: "bad" })
    expect(status(world).sentence).toMatch(new RegExp(`It was not rolled back, because .*${reason}`))
    world.turn(13 * minute)
    expect(status(world).name).toBe("Healthy")
  })

  it("is rolled back once the kill switch is lifted", () => {
    const world = promoted()
    world.limits = { killed: "the kill switch is set" }
    expect(crashEvery(world, 2 * minute, 3)).toBeUndefined()
    world.limits = {}
    world.settle()
    expect(outcome(world)).toEqual(["a1", 1])
  })

  it("stays if an operator dismisses the report, or the commit accepts its crashes", () => {
    const world = promoted()
    world.limits = { killed: "the kill switch is set" }
    crashEvery(world, 2 * minute, 3)
    world.dispatch({ type: "resume", rollout: 2, reason: "it restarts itself" })
    world.limits = {}
    expect(crashEvery(world, 2 * minute, 6)).toBeUndefined()
    const accepting = promoted(watched({ signals: { enabled: [], history: true, accept: ["crashes"] } }))
    expect(crashEvery(accepting, 2 * minute, 6)).toBeUndefined()
  })
})

/** Ends each instance as soon as it runs, until the limit or a quarantine. Returns the number of crashes. */
function crashAtEveryStart(world: CoreWorld, type: string, limit = 50): number {
  const end = world.now + 10 * minute
  const ended = new Set<string>()
  while (ended.size < limit && world.now < end && Object.keys(world.state.quarantine).length === 0) {
    for (const { id } of instancesOf(world, "b2", type)) {
      world.crash(id)
      ended.add(id)
    }
    world.turn()
  }
  return ended.size
}

describe("an endless crash loop", () => {
  const shapes = {
    "two copies": watched({}, { size: 2 }),
    "one copy": watched({}, { strategy: "recreate", size: 1 }),
  }
  const beginnings = {
    "during the rollout": (policy: Policy) => {
      const world = served(policy)
      world.push("b2", policy)
      world.settle()
      return world
    },
    "two hours later": (policy: Policy) => {
      const world = promoted(policy)
      world.turn(2 * hour)
      world.settle()
      expect(instancesOf(world, "a1", "web")).toEqual([])
      return world
    },
  }
  const cases = Object.entries(shapes).flatMap(([shape, policy]) =>
    Object.entries(beginnings).flatMap(([when, begin]) =>
      ["web", "worker"].map((type) => ({ shape, policy, when, begin, type })),
    ),
  )

  it.for(cases)("of $type $when rolls the whole release back, with $shape", ({ policy, begin, type }) => {
    const world = begin(policy)
    const crashes = crashAtEveryStart(world, type)
    // The web process returns first, so that the previous worker gets no further jobs of a new type.
    for (let turn = 0; turn < 20; turn++) {
      const isNewWebRouted = world.routes()[0]?.pools.some(({ pool, weight }) => pool === "r2" && weight > 0)
      expect(isNewWebRouted && instancesOf(world, "a1", "worker").length > 0).toBeFalsy()
      world.turn()
    }
    expect(outcome(world)).toEqual(["a1", 1])
    expect(instancesOf(world, "a1", "worker")).toHaveLength(1)
    expect(world.state.locks[0]?.because).toMatch(
      /times in a row.*may be unknown to the previous release's worker/,
    )
    if (type === "worker") expect(crashes).toBeLessThanOrEqual(10)
  })

  it.for(Object.entries(beginnings))(
    "is not one job that ends the worker in five retries %s",
    ([, begin]) => {
      const world = begin(watched())
      expect(crashAtEveryStart(world, "worker", 6)).toBe(6)
      world.turn(minute)
      world.turn(minute)
      world.allTheWay()
      expect(outcome(world)).toEqual(["b2", 0])
    },
  )

  it("keeps a rollout from succeeding between two crashes of its worker", () => {
    const world = beginnings["during the rollout"](watched())
    crashAtEveryStart(world, "worker", 3)
    for (let i = 0; i < 5; i++) {
      world.settle()
      world.evaluate([verdict("ok", true)])
    }
    expect(active(world, "prod")?.phase.name).toBe("baking")
  })

  it("in the journal of an earlier version, which stored no blame, proves nothing", () => {
    const world = beginnings["two hours later"](watched())
    world.limits = { killed: "the kill switch is set" }
    crashAtEveryStart(world, "worker", 9)
    world.state = world.events
      .map((one) =>
        one.event.type === "instance-crashed" ? { ...one, event: withoutBlame(one.event) } : one,
      )
      .reduce(evolve, emptyApplication("papi"))
    world.limits = {}
    world.settle()
    expect([crashCount(world.state.rollouts[2], "worker"), ...outcome(world)]).toEqual([9, "b2", 0])
  })
})

const withoutBlame = <T extends { readonly blame?: unknown }>({ blame: _, ...rest }: T) => rest

const withDatabase = (policy: Policy): Policy => ({
  ...policy,
  run: { ...policy.run, ...servicesPolicy({ db: "postgresql:17" }) },
})

function setProblem({ services }: CoreWorld, problem: string | undefined) {
  if (services) services.problem = problem
}

/** Every process crashes, and the worker keeps crashing for as long as the database is away. */
function outage(world: CoreWorld, length: number, problem?: string) {
  const end = world.now + length
  crashAll(world, "b2", "web")
  setProblem(world, problem)
  while (world.now < end) {
    for (const commit of ["a1", "b2"])
      for (const { id } of instancesOf(world, commit, "worker")) world.crash(id)
    world.turn()
  }
  setProblem(world, undefined)
  world.settle()
}

describe("a good release stays", () => {
  it("after all of its processes were killed twice", () => {
    const world = promoted(watched({}, { size: 4 }))
    for (let i = 0; i < 2; i++) {
      world.turn(2 * minute)
      crashAll(world, "b2", "web")
      crashAll(world, "b2", "worker")
    }
    expect(outcome(world)).toEqual(["b2", 0])
  })

  it("when one incident ends its instances minutes apart", () => {
    const world = promoted(watched({}, { size: 4 }))
    for (const { id } of instancesOf(world, "b2", "web")) {
      world.crash(id)
      world.turn(2 * minute)
      world.settle()
    }
    expect(outcome(world)).toEqual(["b2", 0])
  })

  it("through a long outage of its database, in which its worker is in a crash loop", () => {
    const world = promoted(withDatabase(watched()))
    world.turn(2 * minute)
    outage(world, 10 * minute, "it exited")
    expect(world.state.rollouts[2]?.crashes?.web?.latest.blame).toBe("server")
    expect(world.state.rollouts[2]?.crashes?.worker).toMatchObject({ count: 0, latest: { blame: "server" } })
    expect(outcome(world)).toEqual(["b2", 0])
  })

  it("when its own database keeps restarting", () => {
    const world = promoted(withDatabase(watched()))
    for (let i = 0; i < 5; i++) {
      world.turn(2 * minute)
      outage(world, 15_000, "it exited")
    }
    expect(outcome(world)).toEqual(["b2", 0])
  })

  it("when the kept release crashes at the same times", () => {
    const world = promoted()
    for (let i = 0; i < 5; i++) {
      world.turn(2 * minute)
      for (const commit of i % 2 ? ["a1", "b2"] : ["b2", "a1"]) crashAll(world, commit, "web")
    }
    expect(outcome(world)).toEqual(["b2", 0])
  })

  it.each([0, 143])("when its worker keeps exiting on purpose, with code %i", (code) => {
    expect(crashEvery(promoted(), 2 * minute, 20, "worker", code)).toBeUndefined()
  })

  it.each([5 * minute, 90 * minute, 24 * hour])(
    "when it has always crashed once an hour, with a record of %i ms",
    (record) => {
      const world = served(watched())
      for (let left = record; left > 0; left -= hour) {
        world.turn(Math.min(left, hour))
        if (left >= hour) crashAll(world, "a1", "web")
      }
      release(world, "b2", watched())
      expect(crashEvery(world, hour, 12)).toBeUndefined()
    },
  )

  it("when it crashes as often as the releases before its short-lived predecessor", () => {
    const world = served(watched())
    for (let i = 0; i < 12; i++) {
      world.turn(10 * minute)
      crashAll(world, "a1", "web")
    }
    release(world, "f0", watched())
    release(world, "b2", watched())
    expect(crashEvery(world, 10 * minute, 70)).toBeUndefined()
  })
})

describe("a release whose crashes recur during its rollout", () => {
  function crashing(policy: Policy, changed?: readonly string[]) {
    const world = served(policy)
    world.push("b2", policy, changed)
    world.settle()
    crashEvery(world, 2 * minute, 3)
    return world
  }

  it("is rolled back although its metrics are fine", () => {
    expect(outcome(crashing(watched()))).toEqual(["a1", 1])
  })

  it("is locked for its crashes if the rollback budget has delayed that", () => {
    const world = served(watched())
    world.push("b2", watched())
    world.settle()
    world.limits = { noAutomaticRollback: "3 automatic rollbacks in ten minutes" }
    world.evaluate([verdict("unsure", false)])
    crashEvery(world, 2 * minute, 3)
    world.limits = {}
    world.turn(minute)
    world.settle()
    expect(world.state.locks[0]?.because).toMatch(/crashed in 3 rounds/)
    expect(world.state.locks[0]?.because).not.toContain("automatic rollbacks")
    expect(world.events.reduce(learn, emptyHistory).rollouts[1]?.decided).toMatchObject({
      action: "rollback",
      autonomy: "auto",
    })
  })

  it("is halted if it is irreversible", () => {
    const world = crashing(watched(), ["db/migrate/1.sql"])
    expect(status(world).sentence).toMatch(/crashed in 3 rounds.*It is not rolled back, because/)
  })

  it("waits for a gatekeeper, whose answer holds for the whole watch", () => {
    const world = crashing(
      watched({ autonomy: { advance: "auto", halt: "auto", rollback: "manual", regions: {} } }),
    )
    expect(active(world, "prod")?.phase).toMatchObject({ hold: { proposal: "rollback" } })
    world.dispatch({ type: "resume", rollout: 2, reason: "it restarts itself" })
    world.allTheWay()
    crashEvery(world, 2 * minute, 5)
    expect(status(world).name).toBe("Healthy")
    expect(outcome(world)).toEqual(["b2", 0])
  })
})

describe("during its rollout, a good release outlasts", () => {
  function baking(policy: Policy) {
    const world = served(policy)
    world.push("b2", policy)
    world.settle()
    world.evaluate([verdict("ok", true)])
    world.settle()
    world.turn(90_000)
    expect(active(world, "prod")?.phase.name).toBe("baking")
    return world
  }

  it.each([
    ["a restart of an external database", watched(), 10_000, undefined],
    ["a longer outage of its own database", withDatabase(watched()), 50_000, "it exited"],
  ])("%s", (_, policy, length, problem) => {
    const world = baking(policy)
    outage(world, length, problem)
    world.turn(minute)
    world.allTheWay()
    expect(outcome(world)).toEqual(["b2", 0])
  })

  it("a brief outage in its first minute", () => {
    const world = served(watched({ processes: [] }))
    world.push("b2", watched({ processes: [] }))
    world.settle()
    expect(crashEvery(world, 0, 4)).toBeUndefined()
    expect(crashCount(world.state.rollouts[2])).toBeGreaterThanOrEqual(3)
  })

  it("the exits of an application that is only a worker", () => {
    const { run } = watched()
    const world = baking(watched({ run: { ...run, health: { ...run.health, runs: true } } }))
    crashEvery(world, 20_000, 4, "web", 0)
    world.allTheWay()
    expect(outcome(world)).toEqual(["b2", 0])
  })

  it("an outage that keeps crashing the workers of both releases", () => {
    const world = baking(watched())
    outage(world, 4 * minute)
    expect(world.state.rollouts[2]?.suspicion).toMatchObject({ step: "reported", cause: "external" })
    for (let turn = 0; turn < 30; turn++) world.turn(10_000)
    world.allTheWay()
    expect(outcome(world)).toEqual(["b2", 0])
  })
})
