import { expect, it } from "vitest"
import { releaseCommandPolicy } from "../config/release-command.ts"
import type { Condition } from "../core/conditions/condition.ts"
import type { ProtectionGap } from "../core/model/migration-trial.ts"
import type { ProtectionFindings, ProtectionReport } from "../core/model/protection.ts"
import { pathProblem } from "../core/responses/accepted.ts"
import { isDataJob } from "../core/state/effects.ts"
import type { JobOutcome } from "../core/state/input.ts"
import type { ProtectionCheck } from "../core/state/protection.ts"
import { type Presences, reviewAlerts } from "../core/status/alerts.ts"
import { statusOf } from "../core/status/status.ts"
import { KeyedQueue } from "../lib/serial-queue.ts"
import { CoreWorld, papiPolicy, regionOf } from "../testing/core-world.ts"
import { ManualClock } from "../testing/manual-clock.ts"
import { ConditionSet } from "./condition-set.ts"
import { ProtectionChecker } from "./protection-checker.ts"

const slot: ProtectionGap = { lacks: "restore", because: "a slot feeds another system; remove it" }
const refused: ProtectionGap = { lacks: "copy", because: "the connection was refused" }
const unchanged: JobOutcome = {
  ...{ kind: "tried", compatibility: "unchanged" },
  ...{ findings: [], changes: [], gaps: [], untouched: [] },
}
const found = (gaps: ProtectionGap[] = [], more: Partial<ProtectionFindings> = {}): ProtectionReport => ({
  ...{ kind: "checked", gaps, databases: [], isUnreachable: false, hasRun: false },
  ...more,
})
const prod = regionOf("prod", { production: true })

/** An application that serves a1, with its checker and its alerts. */
function protectedService(regions = [prod]) {
  const [world, clock] = [new CoreWorld(), new ManualClock()]
  const checks: ProtectionCheck[] = []
  const agent = {
    respond: async (_check: ProtectionCheck, _signal: AbortSignal): Promise<ProtectionReport> => found(),
    checkProtection(_: string, check: ProtectionCheck, signal: AbortSignal) {
      checks.push(check)
      return agent.respond(check, signal)
    },
  }
  const servers = new Map(["local", "far"].map((name) => [name, agent]))
  const start = () => {
    const conditions = new ConditionSet()
    const checker = new ProtectionChecker({
      parts: { agents: servers, clock, killed: () => world.limits.killed !== undefined } as never,
      ledger: { app: "papi", peek: () => world.state },
      cluster: () => ({ servers }) as never,
      ...{ conditions, queue: new KeyedQueue(), poke: () => undefined },
    })
    return { conditions, checker, presences: new Map() as Presences }
  }
  let plane = start()
  const situation = (...more: Condition[]) => ({
    ...{ app: world.state, at: clock.now() },
    conditions: [...plane.conditions.all, ...more],
  })
  /** Ends the release's data jobs with these outcomes, of which the last one repeats. */
  function push(name: string, outcomes: JobOutcome[] = [unchanged], accept: string[] = []): void {
    world.push(name, papiPolicy({ ...releaseCommandPolicy({ run: "migrate", copy: true }, accept), regions }))
    for (let at = 0; ; at++) {
      world.settle()
      const [job] = world
        .wants()
        .flatMap((one) => (one.kind === "run-job" && isDataJob(one.job) ? one.job : []))
      const outcome = outcomes[at] ?? outcomes.at(-1)
      if (!job || !outcome) return
      world.dispatch({ type: "job-ended", job: job.id, outcome }, "immunity")
    }
  }
  push("a1")
  return {
    ...{ world, checks, agent, push },
    restart: () => {
      plane = start()
    },
    async run(minutes: number) {
      for (let turn = 0; turn < minutes * 6; turn++) {
        plane.checker.observe()
        await clock.advance(10_000)
        const { presences, changes } = reviewAlerts(situation(), plane.presences)
        plane.presences = presences
        world.dispatch({ type: "status-changed", changes }, "immunity")
      }
    },
    status: (...more: Condition[]) => statusOf(situation(...more)),
    alerts: () => world.events.flatMap(({ event }) => ("alert" in event ? event.type : [])),
  }
}

it("checks after each rollout, and not in between while nothing is missing", async () => {
  const { run, checks, push, status } = protectedService()
  await run(60)
  push("b2")
  await run(1)
  expect([checks.map(({ instance }) => instance.release.slice(0, 2)), status().name]).toEqual([
    ["a1", "b2"],
    "Healthy",
  ])
})

it("announces a gap once, also across a restart and a database that is down, and ends it after the fix", async () => {
  const { run, agent, status, alerts, restart } = protectedService()
  agent.respond = async () => found([slot])
  await run(5)
  expect(status()).toMatchObject({ name: "Unprotected", sentence: expect.stringContaining(slot.because) })
  agent.respond = async () => found([refused], { isUnreachable: true })
  await run(5)
  restart()
  await run(10)
  expect([status().name, alerts()]).toEqual(["Unprotected", ["alert-raised"]])
  agent.respond = async () => found()
  await run(4)
  expect([status().name, alerts()]).toEqual(["Healthy", ["alert-raised", "alert-ended"]])
})

it("raises no alert for a failure that a second check does not confirm", async () => {
  const { run, agent, checks, alerts } = protectedService()
  agent.respond = async () => found(checks.length === 1 ? [refused] : [])
  await run(5)
  expect(alerts()).toEqual([])
})

it("reports an unreachable database only after half an hour, and below an outage", async () => {
  const { run, agent, status } = protectedService()
  agent.respond = async () => found([refused], { isUnreachable: true })
  await run(29)
  expect(status().name).toBe("Healthy")
  await run(10)
  expect(status().name).toBe("Unprotected")
  expect(status({ kind: "requests-failing", region: "prod", message: "90% failed" })).toMatchObject({
    name: "Errors",
    action: expect.stringMatching(/prod is not fully protected; .*immunity doctor$/),
  })
})

it("asks an older agent once, and reports nothing", async () => {
  const { run, agent, checks, status } = protectedService()
  agent.respond = async () => ({ kind: "unsupported" })
  await run(60)
  expect([checks.length, status().name]).toEqual([1, "Healthy"])
})

it.each(["a trial", "the kill switch"])("aborts a check for %s, and begins no other", async (cause) => {
  const { run, agent, checks, push, world } = protectedService()
  let isAborted = false
  agent.respond = (_, signal) =>
    new Promise((_resolve, reject) =>
      signal.addEventListener("abort", () => {
        isAborted = true
        reject(signal.reason)
      }),
    )
  await run(1)
  if (cause === "a trial") push("b2", [])
  else world.limits = { killed: "set" }
  await run(5)
  expect([isAborted, checks.length]).toEqual([true, 1])
})

it("finds regions on different servers that share a schema, and lets each be accepted", async () => {
  const { run, agent, status, push } = protectedService([regionOf("staging", { servers: ["far"] }), prod])
  const location = {
    variable: "URL",
    server: "db:5432",
    serverId: "1",
    database: "shop",
    schemas: ["public"],
    otherSchemas: [],
  }
  agent.respond = async () => found([], { databases: [{ engine: "postgresql", name: "shop", location }] })
  await run(1)
  expect(status().sentence).toContain("the region prod uses shop on db:5432 (schema public) too")
  const entry = "migration without restore staging"
  expect([status().action, pathProblem(entry)]).toEqual([expect.stringContaining(`"${entry}"`), undefined])
  push("b2", [unchanged], [entry])
  await run(1)
  expect(status().sentence).toContain("The next migration in prod")
  push("c3", [unchanged], ["migration without restore"])
  await run(1)
  expect(status().name).toBe("Healthy")
})

it("repeats a trial and a snapshot that have failed, hourly and until they work", async () => {
  const { run, agent, checks, push, world, status } = protectedService()
  push("b2", [{ kind: "failed", because: "no" }])
  world.dispatch({ type: "accept-answers", rollout: 2, paths: ["migration unprotected"], reason: "once" })
  push("b2", [{ kind: "failed", because: "no" }])
  agent.respond = async () => found([refused], { hasRun: true })
  await run(50)
  expect(checks).toMatchObject(Array(2).fill({ saves: true, command: { run: { start: "migrate" } } }))
  expect(status().name).toBe("Unprotected")
  agent.respond = async () => found([], { hasRun: true })
  await run(20)
  push("c3")
  await run(1)
  expect([status().name, Object.keys(checks.at(-1) ?? {})]).toEqual(["Healthy", ["instance", "maxSize"]])
})
