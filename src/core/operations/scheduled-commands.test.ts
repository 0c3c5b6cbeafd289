import { describe, expect, it } from "vitest"
import { oneRegion, release, running, served } from "../../testing/core-scenarios.ts"
import { type CoreWorld, verdict } from "../../testing/core-world.ts"
import { Draft } from "../evolve/draft.ts"
import type { Cron } from "../model/cron.ts"
import type { Policy, RegionPolicy } from "../model/policy.ts"
import type { Event } from "../state/events.ts"
import type { JobOutcome, TaskFacts } from "../state/input.ts"
import { statusOf } from "../status/status.ts"
import { wanted } from "../wanted.ts"
import { followSchedules } from "./follow-schedules.ts"
import { mayRunSchedule, scheduleEffects, type TaskReports } from "./scheduled-commands.ts"

const [minute, hour, day] = [60_000, 3_600_000, 86_400_000]
const everyMinute: Cron = { expression: "* * * * *", zone: "UTC" }
const nightly: Cron = { expression: "0 3 * * *", zone: "UTC", hours: [3], minutes: [0] }
const passed: JobOutcome = { kind: "passed" }
const failed: JobOutcome = { kind: "failed", because: "exited with code 1: no database" }

const policyOf = (cron: Cron, more: Partial<Policy> = {}, region: Partial<RegionPolicy> = {}): Policy =>
  oneRegion(
    { schedules: [{ name: "report", start: "./report", cron, timeout: hour, regions: ["prod"] }], ...more },
    region,
  )

type Task = TaskFacts & { readonly server: string }

/** Agents that run the scheduled commands of a world. */
class Agents {
  readonly world: CoreWorld
  tasks: Task[] = []
  readonly events: Event[] = []

  constructor(policy: Policy) {
    this.world = served(policy)
  }

  /** One turn at a later time; returns the runs that it starts. */
  after(ms: number): readonly Task[] {
    const { world } = this
    world.now += ms
    const draft = new Draft(world.state, world.now, "immunity")
    followSchedules(draft, this.#reports())
    world.state = draft.state
    this.events.push(...draft.events.map(({ event }) => event))
    const started: Task[] = []
    for (const effect of scheduleEffects(world.state, this.#reports(), world.now)) {
      if (effect.kind === "stop-task") this.end({ kind: "failed", because: effect.reason })
      if (effect.kind !== "run-job" || effect.job.kind !== "task") continue
      const { id, server, instance } = effect.job
      started.push({ id, server, release: instance.release, startedAt: world.now, outcome: undefined })
    }
    this.tasks = [...this.tasks, ...started].slice(-100)
    return started
  }

  end(outcome: JobOutcome): void {
    this.tasks = this.tasks.map((task) => ({ ...task, outcome: task.outcome ?? outcome }))
  }

  get status(): string {
    const { name, sentence } = statusOf({ app: this.world.state, conditions: [], at: this.world.now })
    return `${name}: ${sentence}`
  }

  get mayRun(): boolean {
    const { state, now } = this.world
    return state.regions.some((region) => mayRunSchedule(state, region, this.#reports(), now))
  }

  #reports(): TaskReports {
    return ["local", "web2"]
      .filter((server) => !this.world.silent.has(server))
      .map((server) => ({ server, tasks: this.tasks.filter((task) => task.server === server) }))
  }
}

it("wakes up at the due time and runs it once, even if the agent forgets the run", () => {
  const agents = new Agents(policyOf(nightly))
  const { world } = agents
  expect(agents.after(0)).toEqual([])
  expect(wanted(world.state, world.now).wakeAt).toBe(3 * hour)
  expect(agents.after(3 * hour - world.now)).toMatchObject([
    { id: expect.stringMatching(/^papi-prod-report-\w{4}-197001010300$/) },
  ])
  agents.end(passed)
  expect(agents.after(minute)).toEqual([])
  agents.tasks = []
  expect(agents.after(minute)).toEqual([])
})

it("makes up for missed due times with one run, after a long run or a downtime", () => {
  const agents = new Agents(policyOf(everyMinute))
  expect(agents.after(minute)).toHaveLength(1)
  expect(agents.after(5 * minute)).toEqual([])
  for (const pause of [0, 3 * day]) {
    agents.end(passed)
    expect(agents.after(pause)).toHaveLength(1)
    agents.end(passed)
    expect(agents.after(0)).toEqual([])
  }
})

it("does not make up for times before a schedule was added or changed", () => {
  const agents = new Agents(policyOf(nightly))
  agents.after(2 * hour)
  release(agents.world, "b2", policyOf({ ...nightly, expression: "0 1 * * *", hours: [1] }))
  expect(agents.after(0)).toEqual([])
  expect(agents.after(day)).toHaveLength(1)
})

it("uses the release with most of the traffic, and the previous one after a rollback", () => {
  const agents = new Agents(policyOf(everyMinute))
  const { world } = agents
  const next = (): string | undefined => {
    agents.end(passed)
    return agents.after(minute)[0]?.release
  }
  const old = world.stableRelease("prod")
  const fresh = world.push("b2", policyOf(everyMinute, {}, { bake: hour }))
  world.settle()
  expect([world.region("prod")?.weights[2], next()]).toEqual([25, old])
  world.evaluate([verdict("ok", true)])
  world.settle()
  expect(next()).toBe(fresh)
  world.evaluate([verdict("worse", true)])
  expect(next()).toBe(old)
  world.settle()
  expect([world.state.locks.length, next()]).toEqual([1, old])
})

it("waits for the end of maintenance and of a release command", () => {
  const agents = new Agents(policyOf(everyMinute))
  const { world } = agents
  world.dispatch({ type: "start-maintenance", reason: "new disk" })
  expect(agents.after(hour)).toEqual([])
  world.dispatch({ type: "end-maintenance", reason: "done" })
  expect(agents.after(0)).toHaveLength(1)
  agents.end(passed)
  world.faults = { slowTasks: true }
  world.push("b2", policyOf(everyMinute, { releaseCommand: { command: "./migrate", timeout: hour } }))
  world.settle()
  expect(agents.after(minute)).toEqual([])
})

it("stops at scale 0, also across a release, and makes up for nothing afterwards", () => {
  const agents = new Agents(policyOf(everyMinute))
  const { world } = agents
  const scale = (size: number) =>
    world.dispatch({ type: "scale", sizes: { report: size }, reason: "incident" }).refused
  agents.after(minute)
  expect(scale(2)?.message).toContain("one run at a time")
  expect(scale(0)).toBeUndefined()
  agents.after(0)
  expect(agents.tasks).toMatchObject([{ outcome: { because: "stopped because report was scaled to 0" } }])
  release(world, "b2", policyOf(everyMinute))
  expect(agents.after(hour)).toEqual([])
  scale(1)
  expect([agents.after(0).length, agents.after(minute).length]).toEqual([0, 1])
  expect(agents.status).toMatch(/^Healthy/)
})

it("stops with its application", () => {
  const agents = new Agents(policyOf(everyMinute))
  agents.after(minute)
  agents.world.dispatch({ type: "remove-app", reason: "retired" })
  expect(agents.after(minute)).toEqual([])
  expect(agents.tasks).toMatchObject([
    { outcome: { because: "stopped because the application was removed" } },
  ])
})

it("replaces a worker of the same name as soon as its release has traffic", () => {
  const world = served(oneRegion({ processes: [{ name: "report", start: "./clock", size: 1 }] }))
  world.push("b2", policyOf(everyMinute))
  world.settle()
  expect(running(world).filter((instance) => instance.startsWith("report"))).toEqual([])
})

describe("before a restore", () => {
  /** Stops the region as a restore with an unknown outcome does. */
  function close({ world }: Agents): void {
    world.dispatch({ type: "start-maintenance", reason: "a restore" })
    const uncertainRestore = {
      snapshot: "20260101-000000",
      failure: "",
      undo: undefined,
      endsMaintenance: true,
    }
    world.state = {
      ...world.state,
      regions: world.state.regions.map((one) => ({ ...one, uncertainRestore })),
    }
  }

  it("stops and awaits a run whose command the serving release no longer has", () => {
    const agents = new Agents(policyOf(everyMinute))
    agents.after(minute)
    const { schedules } = agents.world.state
    release(agents.world, "b2", oneRegion())
    // The world's own observations have no runs, so they would let the schedule go.
    agents.world.state = { ...agents.world.state, schedules }
    close(agents)
    expect(agents.mayRun).toBe(true)
    agents.after(0)
    expect([agents.tasks[0]?.outcome?.kind, agents.mayRun]).toEqual(["failed", false])
  })

  it("awaits a run that was due, for as long as its request may be in transit", () => {
    const agents = new Agents(policyOf(everyMinute))
    agents.after(minute)
    agents.end(passed)
    close(agents)
    expect(agents.mayRun).toBe(false)
    agents.tasks = []
    expect(agents.mayRun).toBe(true)
    agents.after(minute)
    expect(agents.mayRun).toBe(false)
  })
})

describe("the journal", () => {
  it.each([
    ["succeeds", () => passed, 27],
    ["fails", () => failed, 27],
    ["fails every other time", (run: number) => (run % 2 === 0 ? failed : passed), 290],
  ])("stays small over a day in which a command runs every minute and %s", (_, outcomeOf, limit) => {
    const agents = new Agents(policyOf(everyMinute))
    for (let run = 0; run < 1_440; run++) {
      expect(agents.after(minute)).toHaveLength(1)
      agents.end(outcomeOf(run))
    }
    const counted = agents.events.flatMap((event) =>
      event.type === "schedule-ran" ? event.passed + event.failed : [],
    )
    expect(agents.events.length).toBeLessThanOrEqual(limit)
    expect(counted.reduce((sum, count) => sum + count)).toBeGreaterThan(1_440 - 60)
  })

  it("gets a failure at once, and the success of a fix too", () => {
    const agents = new Agents(policyOf(everyMinute))
    for (const outcome of [passed, passed, failed]) {
      agents.after(minute)
      agents.end(outcome)
    }
    agents.after(0)
    expect(agents.status).toMatch(/^Schedule failed: .* report failed in prod .*no database/)
    release(agents.world, "b2", policyOf(everyMinute))
    agents.after(minute)
    agents.end(passed)
    agents.after(0)
    expect(agents.status).toMatch(/^Healthy/)
  })
})

describe("on several servers", () => {
  const onTwo = (cron: Cron): Agents => new Agents(policyOf(cron, {}, { servers: ["web2", "local"] }))
  const lose = ({ world }: Agents): void => {
    world.silent.set("web2", hour)
    world.observe()
  }

  it("moves from a lost server only after the timeout of a run that may continue there, and says so", () => {
    const agents = onTwo(everyMinute)
    expect(agents.after(minute)).toMatchObject([{ server: "web2" }])
    lose(agents)
    expect(agents.world.state.schedules?.[0]?.failure?.because).toContain("web2 is unreachable")
    expect(agents.after(hour - minute)).toEqual([])
    expect(agents.after(minute)).toMatchObject([{ server: "local" }])
  })

  it("moves at once and without a failure if nothing was due", () => {
    const agents = onTwo(nightly)
    agents.after(3 * hour - minute * 5 - agents.world.now)
    lose(agents)
    expect(agents.after(5 * minute)).toMatchObject([{ server: "local" }])
    expect(agents.world.state.schedules?.[0]?.failure).toBeUndefined()
  })
})
