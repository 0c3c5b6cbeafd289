import { describe, expect, it } from "vitest"
import type { Condition } from "../core/conditions/condition.ts"
import { evolve } from "../core/evolve.ts"
import type { NotifyPolicy, Policy } from "../core/model/policy.ts"
import { type Presences, reviewAlerts } from "../core/status/alerts.ts"
import { unlockAll } from "../testing/core-scenarios.ts"
import { minute, serviceWith } from "./history/scenarios.fixture.ts"
import { watchedPolicy } from "./history/watched-service.fixture.ts"
import { notificationsFor } from "./notifications.ts"

const errors: Condition = { kind: "requests-failing", region: "prod", message: "90% of 80 requests failed" }
const expired: Condition = { kind: "source-unreadable", message: "authentication failed" }

/** A service in the watch of its second release, and the notifications that it sends from now on. */
function watched(more: Partial<Policy> = {}, target: Partial<NotifyPolicy> = {}) {
  const policy = watchedPolicy({
    notify: [{ webhook: "https://a.example", on: ["gate", "halt", "rollback", "lock", "hold"], ...target }],
    ...more,
  })
  const service = serviceWith(policy)
  const { world } = service
  world.push("b2", policy)
  service.run(30 * minute)
  const [start, since] = [world.state, world.events.length]
  let presences: Presences = new Map()
  return {
    policy,
    service,
    world,
    restart: () => {
      presences = new Map()
    },
    run: (minutes: number, ...conditions: Condition[]) =>
      service.run(minutes * minute, () => {
        world.observe()
        const review = reviewAlerts({ app: world.state, conditions, at: world.now }, presences)
        presences = review.presences
        world.dispatch({ type: "status-changed", changes: review.changes }, "immunity")
        return false
      }),
    sent() {
      let state = start
      return world.events.slice(since).flatMap((event) => {
        const notices = notificationsFor(state, [event])
        state = evolve(state, event)
        return notices.map(({ type, text }) => `${type} ${text}`)
      })
    },
  }
}

const matching = (...patterns: RegExp[]) => patterns.map((pattern) => expect.stringMatching(pattern))

describe("ten minutes without a database cause two notifications", () => {
  it("if requests fail", () => {
    const { service, run, sent } = watched()
    service.behaviour = () => ({ errors: 0.9 })
    run(10, errors)
    service.behaviour = () => ({})
    run(20)
    expect(sent()).toEqual(
      matching(/^alert-raised .*Requests in prod are failing/, /^alert-ended .*"Errors".* Healthy/),
    )
  })

  it("if no experiment is allowed, and the first names the obstacle and the command", () => {
    const { service, run, sent } = watched({
      releaseCommand: { command: "migrate", timeout: minute },
      rollback: { irreversible: [], scope: "production" },
    })
    service.behaviour = () => ({ errors: 0.9 })
    run(10, errors)
    service.behaviour = () => ({})
    run(20)
    expect(sent()).toEqual(matching(/may not fit the data.*immunity rollback papi#2/, /^alert-ended/))
  })

  it("if a rollout is in progress, which continues afterwards", () => {
    const { policy, service, world, run, sent } = watched()
    world.push("c3", policy)
    service.run(10 * minute, () => service.weightOf("c3") > 0)
    service.behaviour = () => ({ errors: 0.9 })
    run(10, errors)
    service.behaviour = () => ({})
    run(30)
    expect(sent()).toEqual(matching(/^alert-raised .*Requests in prod are failing/, /^alert-ended/))
    expect(service.weightOf("c3")).toBe(100)
  })

  it("if one instance recovers two minutes after the others", () => {
    const { world, run, sent } = watched()
    const instance = world.instances("prod")[0]?.id ?? ""
    const unhealthy: Condition = { kind: "instance-unhealthy", instance, rollout: 1, message: "503" }
    run(10, errors, unhealthy)
    run(2.5, unhealthy)
    run(5)
    expect(sent()).toHaveLength(2)
  })

  it("if health checks fail while nobody is online", () => {
    const { service, world, run, sent } = watched()
    const instances = world.instances("prod")
    service.requestsPerSecond = 0
    world.faults = { neverHealthy: new Set(instances.map(({ release }) => release)) }
    for (const { id } of instances) world.fail(id)
    run(
      10,
      ...instances.map(
        ({ id, pool }): Condition => ({
          kind: "instance-unhealthy",
          instance: id,
          rollout: pool,
          message: "503",
        }),
      ),
    )
    for (const { id } of instances) world.recover(id)
    run(20)
    expect(sent()).toEqual(matching(/Outage in prod/, /"Down" has ended after about 10m.* Healthy/))
  })
})

it("announces a state once, across pauses and a restart, and then its end", () => {
  const { run, restart, sent } = watched()
  for (let i = 0; i < 5; i++) {
    run(2, expired)
    run(0.5)
  }
  restart()
  run(2)
  run(2, expired)
  expect(sent()).toEqual(matching(/The repository cannot be read: authentication failed.* If it has moved/))
  run(2)
  expect(sent()).toHaveLength(2)
})

it("does not announce a state that ends within a minute", () => {
  const { run, sent } = watched()
  run(0.8, expired, errors)
  run(5)
  expect(sent()).toEqual([])
})

it.each<Condition>([
  errors,
  { kind: "disk-full", message: "the disk is full" },
  { kind: "history-unreadable", message: "no table" },
  { kind: "server-unreachable", server: "local", isUsed: true, message: "no response" },
])("announces $kind although other alerts are open", (condition) => {
  const { run, sent } = watched()
  const others: Condition[] = [expired, { ...errors, isIsolated: true, message: "a script" }]
  run(2, ...others)
  run(2, ...others, condition)
  expect(sent().slice(2)).toEqual([expect.stringContaining(condition.message)])
})

it("announces a problem that outlasts an outage", () => {
  const { run, sent } = watched()
  const problem: Condition = { kind: "history-unreadable", message: "no table" }
  run(2, errors, problem)
  run(5, problem)
  expect(sent()).toEqual(matching(/^alert-raised/, /^alert-ended/, /^alert-raised .*no table/))
})

it("does not call an outage over while its server is unreachable", () => {
  const { run, sent } = watched()
  run(2, errors)
  run(10, { kind: "server-unreachable", server: "local", isUsed: true, message: "no response" })
  expect(sent()).toHaveLength(1)
})

it("adds only the end to a state that an event has announced", () => {
  const { world, run, sent } = watched()
  world.dispatch({ type: "lock", region: undefined, reason: "an audit" })
  run(5)
  unlockAll(world)
  run(5)
  expect(sent()).toEqual(matching(/^locked/, /"Locked" has ended/))
})

it("sends the steps of an experiment instead to a target with states: false", () => {
  const { service, run, sent } = watched({}, { states: false })
  service.behaviour = () => ({ errors: 0.9 })
  run(10, errors)
  expect(sent()).toEqual(matching(/^experiment-started/, /^harm-reported/))
})

it("names the next step after a failed release", () => {
  const { policy, world, run, sent } = watched()
  world.faults = { failingTests: new Set([world.push("c3", policy)]) }
  run(5)
  expect(sent()).toEqual(matching(/^abort-started .*immunity why papi#3`, then push a fix\.$/))
})
