import { describe, expect, it } from "vitest"
import { relevantRollout } from "../../cli/remote/relevant-rollout.ts"
import type { Condition, Subject } from "../../core/conditions/condition.ts"
import { formatDuration } from "../../core/model/durations.ts"
import { atProd3, served } from "../../testing/core-scenarios.ts"
import { CoreWorld, papiPolicy, verdict } from "../../testing/core-world.ts"
import { progressOf } from "../dashboard/progress.ts"
import { appSummary, appView } from "./app-view.ts"
import { rolloutView } from "./rollout-view.ts"

/** A first release that is on its way into its first region. */
function starting(): CoreWorld {
  const world = new CoreWorld("papi", { neverHealthy: new Set(["a1".padEnd(40, "0")]) })
  world.push("a1", papiPolicy())
  world.turn()
  world.turn()
  return world
}
const summary = ({ state, now }: CoreWorld, ...conditions: Condition[]) => appSummary(state, conditions, now)

/** A condition of the first instance of the first rollout. */
const ofFirstInstance = (
  kind: "start-failed" | "instance-starting" | "instance-unhealthy",
  message: string,
): Condition => ({
  kind,
  instance: "papi-sandbox1-r1-1",
  rollout: 1,
  message,
})
const failing = (region: string, message: string): Condition => ({
  kind: "requests-failing",
  region,
  message,
})

describe("a rollout that is starting instances", () => {
  it.each([
    ["has not opened its port", ofFirstInstance("instance-starting", "ECONNREFUSED")],
    [
      "is slow to start",
      { ...ofFirstInstance("start-failed", "timed out after 5s"), timedOut: true as const },
    ],
  ])("needs no action while an instance %s, until half of the deadline has passed", (_, condition) => {
    const world = starting()
    world.now += 10_000
    expect(summary(world, condition)).toEqual(summary(world))
    expect(summary(world)).toMatchObject({ word: "Deploying", tone: "busy", todo: "No action is needed." })
    expect(appView(world.state, 1, [condition], world.now).problems).toMatchObject([{ informational: true }])
    world.now += (papiPolicy().regions[0]?.deadline ?? 0) / 2
    expect(summary(world, condition)).toMatchObject({
      word: "Stalled",
      sentence: expect.stringMatching(
        `^a100000 has not become healthy in sandbox1 after .*: ${condition.message}`,
      ),
      todo: expect.stringMatching(/^The rollout fails unless its instances are healthy within /),
    })
  })

  it("names a newer release that waits behind it, and a command that lets it through", () => {
    const world = starting()
    const unhealthy = ofFirstInstance("instance-starting", "/healthz returned HTTP 404")
    const hint =
      "b200000 cannot reach sandbox1 until this rollout ends. If it is the fix, run: immunity rollback papi#1"
    world.push("b2", papiPolicy())
    world.turn()
    world.turn()
    expect(summary(world).todo).toBe("No action is needed.")
    expect(summary(world, unhealthy).todo).toContain(hint)
    world.now += (papiPolicy().regions[0]?.deadline ?? 0) / 2
    expect(summary(world, unhealthy)).toMatchObject({ word: "Stalled", todo: expect.stringContaining(hint) })
    world.dispatch({ type: "rollback", rollout: 1, reason: "fixed" })
    world.settle()
    expect(world.state.rollouts[2]).toMatchObject({ region: "sandbox1", hadTraffic: true })
  })

  it("reports at once that the agent refuses to start its instance", () => {
    expect(summary(starting(), ofFirstInstance("start-failed", "there is no artifact"))).toMatchObject({
      sentence: "a100000 cannot start in sandbox1: there is no artifact.",
      todo: expect.stringMatching(/^The rollout fails unless its instances are healthy within [^.]*\.$/),
    })
  })

  it("names the log of an instance that has become unhealthy", () => {
    const { todo } = summary(starting(), ofFirstInstance("instance-unhealthy", "/healthz responded 404"))
    expect(todo).toMatch(/Check the log: immunity logs papi-sandbox1-r1-1$/)
  })

  it("is not blamed for a failed start in another region", () => {
    const world = served()
    world.faults = { neverHealthy: new Set(["b2".padEnd(40, "0")]) }
    world.push("b2", papiPolicy())
    world.settle()
    const rollout = world.region("prod3")?.stable
    const status = summary(world, { kind: "start-failed", instance: "papi-9", rollout, message: "no memory" })
    expect(status.sentence).toMatch(/^b200000 is starting instances in sandbox1/)
    expect(status.todo).toMatch(/^papi-9 cannot start in prod3: no memory\./)
  })
})

it("shows the doubled time and its reason while analyses are slowed down", () => {
  const { world, rollout } = atProd3()
  const slowed: Condition[] = [{ kind: "analysis-slowed", message: "2 applications were rolled back" }]
  const view = (conditions: Condition[]) =>
    rolloutView(world.state, rollout(), [], [], [], world.now, conditions)
  const remaining = (conditions: Condition[]) =>
    progressOf(world.state, rollout(), world.events, conditions).steps.map(({ remainingMs }) => remainingMs)
  const usual = view([]).window?.needed ?? 0
  expect(view(slowed).window?.needed).toBe(2 * usual)
  expect(remaining(slowed)).toEqual(remaining([]).map((time) => 2 * time))
  for (const { sentence } of [view(slowed).summary, summary(world, ...slowed)])
    expect(sentence).toContain(`/${formatDuration(2 * usual)}; 2 applications were rolled back)`)

  world.limits = { slower: "2 applications were rolled back" }
  world.evaluate([verdict("ok", true)], 2 * usual - 1_000)
  expect(rollout().phase).toMatchObject({ name: "shifting", step: 0 })
  world.evaluate([verdict("ok", true)], 2 * usual)
  expect(rollout().phase).not.toMatchObject({ step: 0 })
})

it("says why the error rate of the status differs from that of the analysis", () => {
  const { world, rollout } = atProd3()
  world.evaluate([verdict("ok", true)], 1_000)
  const note = (region: string) =>
    rolloutView(world.state, rollout(), [], [], [], world.now, [failing(region, "6% failed")]).figuresNote
  expect(note("prod3")).toMatch(/^In all of prod3, 6% failed\. The analysis counts each release separately/)
  expect(note("sandbox1")).toBeUndefined()
})

it("marks the region whose requests fail, and no other", () => {
  const { pipeline, word } = summary(served(), failing("prod3", "6% failed"))
  expect(word).toBe("Errors")
  expect(pipeline.filter(({ tone }) => tone !== "ok")).toMatchObject([{ region: "prod3", word: "errors" }])
})

it("names the rollout of the failing region, not the newest one", () => {
  const world = served()
  world.push("b2", papiPolicy())
  world.settle()
  const view = appView(world.state, 1, [failing("prod3", "6% failed")], world.now)
  expect(view.rollouts[0]?.region).toBe("sandbox2")
  expect(relevantRollout(view)).toBe(`papi#${world.region("prod3")?.stable}`)
})

it.each<Subject>([
  { kind: "kill-switch" },
  { kind: "disk-full" },
  { kind: "lease-uncertain" },
  { kind: "journal-unreadable" },
  { kind: "turn-failed" },
  { kind: "address-unserved", region: "prod3", advice: "Share it." },
  { kind: "source-unreadable" },
  { kind: "server-unreachable", server: "a", isUsed: true },
  { kind: "router-degraded", server: "a" },
  { kind: "engine-unreachable", server: "a" },
  { kind: "fence-failed", server: "a" },
  { kind: "routes-unknown", server: "a" },
  { kind: "job-blocked", job: "j" },
  { kind: "start-failed", instance: "i", rollout: 1 },
  { kind: "instance-unhealthy", instance: "i", rollout: 1 },
  { kind: "drain-failed", instance: "i" },
  { kind: "stop-failed", target: "i" },
  { kind: "counters-unreadable" },
  { kind: "measurement-failed", rollout: 1 },
  { kind: "responses-unreadable" },
])("needs attention, idle or deploying, beside the problem $kind", (subject) => {
  for (const world of [served(), atProd3().world]) {
    const { word, tone, todo } = summary(world, { ...subject, message: "the cause" })
    expect(word).not.toBe("Healthy")
    expect(tone).toBe("wait")
    expect(todo).not.toContain("No action is needed")
  }
})

it("stays healthy while a server that it does not use is unreachable", () => {
  const unused: Condition = { kind: "server-unreachable", server: "b", isUsed: false, message: "no response" }
  expect(summary(served(), unused)).toMatchObject({ word: "Healthy", tone: "ok" })
})

it("the status reports failing requests in any phase", () => {
  const world = served()
  const errors = failing("prod3", "22% of 500 requests failed in the last 10s")
  expect(summary(world, errors)).toMatchObject({
    tone: "bad",
    word: "Errors",
    sentence:
      "Requests in prod3 are failing: 22% of 500 requests failed in the last 10s; a100000 is live there.",
    todo: expect.stringMatching(/push a fix if one is needed\.$/),
  })
  world.dispatch({ type: "lock", region: undefined, reason: "the database moves" })
  expect(summary(world, errors).todo).toMatch(/Locked: the database moves.*immunity lock release papi 1/)
})

it("the status reports a listen failure as an unreachable region", () => {
  const because =
    "cannot listen at 127.0.0.1:8103: listen EADDRINUSE: address already in use; free it or choose another"
  expect(summary(served(), { kind: "region-unreachable", region: "prod3", message: because })).toMatchObject({
    tone: "bad",
    sentence: `Region prod3 is unreachable: ${because}.`,
    todo: expect.stringMatching(/Free the listen address/),
  })
})

it("a rollout whose port is in use needs attention", () => {
  const { world } = atProd3()
  world.push("c3", papiPolicy())
  const { state } = world
  const rollouts = Object.fromEntries(
    Object.entries(state.rollouts).map(([number, rollout]) => [
      number,
      rollout.phase.name === "shifting"
        ? { ...rollout, phase: { ...rollout.phase, reachedAt: undefined } }
        : rollout,
    ]),
  )
  const problems: Condition[] = [
    { kind: "routes-unknown", server: "local", message: "route papi/prod3 cannot listen at 127.0.0.1:8103" },
  ]
  expect(appSummary({ ...state, rollouts }, problems, world.now)).toMatchObject({
    tone: "bad",
    word: "Routing failed",
  })
})

it("reports a release waiting for a freeze, with the end time", () => {
  const world = served()
  const [from, until] = [world.now, world.now + 3 * 86_400_000]
  const holidays = { name: "holidays", when: "as written", zone: "UTC", spans: [{ from, until }] }
  world.push("b2", papiPolicy({ freeze: [{ ...holidays, regions: ["sandbox1"] }] }))
  world.settle()
  expect(summary(world)).toMatchObject({
    sentence: expect.stringMatching(
      /^b200000 is waiting in sandbox1 until 1970-01-04 .* UTC: frozen: holidays/,
    ),
    todo: expect.stringMatching(/then continues automatically/),
  })
})

it("reports a running build with its log", () => {
  const world = served()
  world.push("b2", papiPolicy())
  world.now += 30_000
  expect(summary(world)).toMatchObject({
    word: "Building",
    sentence: 'b200000 "change b2" is being built (30s so far); a100000 is live in production.',
    todo: expect.stringMatching(/immunity logs papi-build-b20000000000-1$/),
  })
})

it("the status reports a pause even during a rollout", () => {
  const world = served()
  world.push("b2", papiPolicy())
  world.turn()
  world.dispatch({ type: "pause", reason: "the database moves" })
  expect(summary(world)).toMatchObject({
    word: "Paused",
    sentence: expect.stringMatching(
      /^Paused by Mira: the database moves; a100000 is live in production\. b200000 /,
    ),
  })
})

describe("trouble with a certificate", () => {
  const ends = "The certificate for shop.test expires on 2027-01-05 and is not renewed: refused. Fix that"

  it("is a further sentence with its remedy, in every state", () => {
    const rest = served()
    expect(summary(rest, { kind: "certificate-expiring", host: "shop.test", message: ends })).toMatchObject({
      tone: "ok",
      sentence: "Healthy: a100000 is live in production.",
      todo: `${ends}.`,
    })
    const { world } = atProd3()
    expect(summary(world, { kind: "certificate-expiring", host: "shop.test", message: ends })).toMatchObject({
      todo: `${ends}.`,
    })
    rest.dispatch({ type: "lock", region: undefined, reason: "the database moves" })
    const locked = summary(rest, { kind: "certificate-expiring", host: "shop.test", message: ends })
    expect(locked.sentence).toBe("Locked: the database moves")
    expect(locked.todo).toMatch(/once the lock is released\. The certificate for shop\.test expires/)
  })

  it("comes first once clients are affected", () => {
    const missing = "shop.test has no certificate yet: refused. Fix that"
    expect(
      summary(served(), { kind: "certificate-missing", host: "shop.test", message: missing }),
    ).toMatchObject({
      tone: "bad",
      word: "Errors",
      sentence: "shop.test is unreachable over TLS.",
      todo: `${missing}.`,
    })
    const both = summary(served(), failing("prod3", "22% failed"), {
      kind: "certificate-missing",
      host: "shop.test",
      message: missing,
    })
    expect(both.sentence).toContain("Requests in prod3 are failing")
    expect(both.todo).toContain(missing)
  })
})

it("reports a blocking hook with its reason and how to bypass it", () => {
  const hooks = [{ name: "board", stage: "before-build", timeout: 1_000, webhook: "board" } as const]
  const world = new CoreWorld("papi", { hooks: new Map([["board", "freeze until Monday."]]) })
  world.push("a1", papiPolicy({ hooks }))
  world.settle()
  expect(summary(world)).toMatchObject({
    sentence: "a100000 is waiting to be built: blocked by hook board: freeze until Monday.",
    todo: expect.stringContaining("immunity override papi --for 1h"),
  })
})
