import { describe, expect, it } from "vitest"
import { oneRegion } from "../../testing/core-scenarios.ts"
import { CoreWorld } from "../../testing/core-world.ts"
import type { Condition } from "../conditions/condition.ts"
import { type CheckRun, reportOn } from "../model/commit-checks.ts"
import { asksToSkip } from "../model/skip-marker.ts"
import type { Fact, SourceChange } from "../state/input.ts"
import { statusOf } from "../status/status.ts"

const policy = oneRegion({}, { strategy: "blue-green", compare: undefined, bake: 0 })
const idOf = (name: string): string => name.padEnd(40, "0")

/** A world in which the commit a1 of the branch master is live. */
function live(checks?: readonly string[]): CoreWorld {
  const world = new CoreWorld()
  world.dispatch({ type: "add-app", source: { url: "/git/papi", branch: "master" } })
  see(world, "a1")
  if (checks) change(world, { checks })
  return world
}

function see(
  world: CoreWorld,
  name: string,
  more: Partial<Extract<Fact, { type: "commit-seen" }>> = {},
): void {
  const author = { author: "Ana", email: "ana@example.com", committedAt: world.now }
  world.dispatch({
    type: "commit-seen",
    commit: idOf(name),
    subject: name,
    ...author,
    changed: [],
    config: { policy },
    ...more,
  })
  world.settle()
}

const change = (world: CoreWorld, to: SourceChange) =>
  world.dispatch({ type: "change-source", ...to, reason: "moved" })
const rename = (world: CoreWorld, name: string) =>
  world.dispatch({ type: "rename-app", name, reason: "new brand" })
const liveIn = (world: CoreWorld): string | undefined => world.stableRelease("prod")?.slice(0, 2)
const status = (world: CoreWorld, ...conditions: readonly Condition[]) =>
  statusOf({ app: world.state, conditions, at: world.now })
const states = (world: CoreWorld) => world.state.commits.map(({ state }) => state.name)

function deploy(world: CoreWorld, options: { commit?: string; hotfix?: boolean; skipChecks?: boolean } = {}) {
  const { refused } = world.dispatch({ type: "deploy", commit: undefined, reason: "urgent", ...options })
  world.settle()
  return refused?.message
}

describe("a renaming", () => {
  it("is one event, and changes nothing that runs", () => {
    const world = live()
    const before = world.wants()
    expect(rename(world, "store").events).toEqual([{ type: "app-renamed", name: "store" }])
    expect(world.wants()).toEqual(before)
    expect(rename(world, "store")).toEqual({ events: [], refused: undefined })
  })

  it("is what the status suggests for a changed name, and has the rejected commit read again", () => {
    const world = live()
    const rejected = { config: { problems: ["another name"], meantFor: "store" } }
    see(world, "b2", rejected)
    expect(status(world).action).toMatch(/: immunity app rename papi store --reason WHY$/)
    rename(world, "store")
    see(world, "b2", rejected)
    expect(states(world)).toEqual(["built"])
    see(world, "b2")
    expect(liveIn(world)).toBe("b2")
  })

  it("shows in statuses and refusals, and does not prevent a rollback to an earlier release", () => {
    const world = live()
    see(world, "b2")
    rename(world, "store")
    expect(deploy(world, { commit: "ffff" })).toContain("immunity status store")
    world.dispatch({ type: "rollback-app", reason: "broken" })
    world.settle()
    expect(liveIn(world)).toBe("a1")
    expect(status(world).action).toContain("immunity lock release store")
  })

  it("keeps every name, also after a return to the first one and a removal", () => {
    const world = live()
    for (const name of ["store", "market", "store", "papi"]) rename(world, name)
    world.dispatch({ type: "remove-app", reason: "closed" })
    world.settle()
    expect(world.state).toMatchObject({
      removed: { clearedAt: expect.any(Number) },
      names: ["papi", "market", "store", "papi"],
    })
  })
})

describe("a change of the source", () => {
  const lacks = (world: CoreWorld, head: string, ...gone: readonly string[]) =>
    world.dispatch({ type: "branch-rewritten", head: idOf(head), gone: gone.map(idOf), back: [] })
  const endPoll = (world: CoreWorld) => world.dispatch({ type: "source-read", source: world.state.source })

  it("is what the status suggests for a missing branch, with the name quoted for a shell", () => {
    const missing = (successor?: string) =>
      status(live(), { kind: "source-unreadable", successor, message: "gone" }).action
    expect(missing("main")).toMatch(/: immunity app source papi --branch main --reason WHY$/)
    expect(missing("$(reboot)")).toContain("--branch '$(reboot)' ")
    expect(missing()).toMatch(/: immunity app source papi --url URL --reason WHY$/)
  })

  it("is one event, and a commit that continues the history is deployed", () => {
    const world = live()
    const before = world.wants()
    expect(change(world, { branch: "main" }).events).toEqual([
      { type: "source-changed", source: { url: "/git/papi", branch: "main" } },
    ])
    expect(world.wants()).toEqual(before)
    see(world, "b2")
    expect(liveIn(world)).toBe("b2")
  })

  it("to another history deploys its head only on request, and later commits as usual", () => {
    const world = live()
    change(world, { url: "/git/other" })
    lacks(world, "b2", "a1")
    see(world, "b2")
    endPoll(world)
    expect(liveIn(world)).toBe("a1")
    expect(status(world)).toMatchObject({
      name: "Held",
      action: expect.stringContaining("immunity deploy papi"),
    })
    deploy(world)
    expect(liveIn(world)).toBe("b2")
    see(world, "c3")
    expect(liveIn(world)).toBe("c3")
  })

  it("to an older head that was never built does not replace the newer release", () => {
    const world = live()
    world.dispatch({ type: "pause", reason: "two commits at once" })
    see(world, "b2")
    see(world, "c3")
    world.dispatch({ type: "resume", rollout: undefined, reason: "go" })
    world.settle()
    change(world, { branch: "stale" })
    lacks(world, "b2", "c3")
    world.settle()
    expect([liveIn(world), status(world).name]).toEqual(["c3", "Withdrawn"])
  })

  it("ends the build of a commit that the new source lacks", () => {
    const world = live()
    world.push("b2", policy)
    change(world, { url: "/git/other" })
    lacks(world, "a1", "b2")
    expect(states(world)).toEqual(["built", "superseded"])
  })

  it("to another folder builds no commit with the policy of the former one", () => {
    const world = live()
    world.push("b2", policy)
    see(world, "c3", { config: { problems: ["no file"], lacksFile: true } })
    expect(status(world).action).toContain("immunity app source papi --path FOLDER")
    world.push("d4", policy)
    world.push("e5", policy)
    change(world, { folder: "web" })
    expect(states(world)).toEqual(["built", "built"])
  })
})

it("an application that was added before its file waits for that, and is not called refused", () => {
  const world = new CoreWorld()
  world.dispatch({ type: "add-app", source: { url: "/git/papi", branch: "main" } })
  see(world, "a1", { config: { problems: ["no file"], lacksFile: true } })
  expect(status(world)).toMatchObject({
    name: "No release",
    action: expect.stringContaining("immunity init"),
  })
})

describe("a message that says to skip the deployment", () => {
  it.each([
    ["Fix a typo [skip deploy]", "", true],
    ["[Deploy Skip] Fix a typo", "", true],
    ["Fix a typo", "Only the README.\n\n[skip deploy]  ", true],
    ["Add a cart (#7)", "* Add a cart\n* Fix a typo [skip deploy]", false],
    ['Revert "Fix a typo [skip deploy]"', "", false],
    ["Fix a typo [skip ci]", "", false],
  ])("%j with the body %j: %s", (subject, body, skips) => {
    expect(asksToSkip(subject, body)).toBe(skips)
  })

  it("keeps the commit from being deployed until an operator asks", () => {
    const world = live()
    see(world, "b2", { skips: true })
    expect(status(world)).toMatchObject({
      name: "Healthy",
      action: expect.stringContaining("b200000 is not being deployed"),
    })
    deploy(world)
    expect(liveIn(world)).toBe("b2")
  })

  it("hides neither the failure of the commit before it nor its own migration", () => {
    const world = live()
    const migrating = { policy: { ...policy, migrations: { paths: ["db/**"], contract: [], shared: [] } } }
    see(world, "b2", { config: { problems: ["invalid"] } })
    see(world, "c3", { skips: true, config: migrating, changed: ["db/1.sql"] })
    expect(status(world).name).toBe("Refused")
    see(world, "d4", { config: migrating })
    expect(world.state.rollouts[2]?.migrations?.expand).toEqual(["db/1.sql"])
  })

  it("does not apply to the first commit", () => {
    const world = new CoreWorld()
    see(world, "a1", { skips: true })
    expect(liveIn(world)).toBe("a1")
  })
})

describe("required checks", () => {
  function report(
    world: CoreWorld,
    commit: string,
    runs: Readonly<Record<string, CheckRun["state"]>>,
  ): number {
    const { source } = world.state
    const all = Object.entries(runs).map(([name, state]) => ({ name, state }))
    const { events } = world.dispatch({
      type: "checks-reported",
      source,
      commit: idOf(commit),
      report: reportOn(source.checks ?? [], all),
    })
    world.settle()
    return events.length
  }

  it("hold a commit until all have passed, also through a failure and a re-run", () => {
    const world = live(["test", "lint"])
    see(world, "b2")
    report(world, "b2", { test: "pending", lint: "passed" })
    expect(report(world, "b2", { test: "pending", lint: "passed" })).toBe(0)
    expect(status(world)).toMatchObject({
      name: "Waiting for CI",
      sentence: expect.stringContaining('checks: "test" has not finished;'),
    })
    for (const test of ["failed", "skipped"] as const) {
      report(world, "b2", { test, lint: "passed" })
      expect([liveIn(world), status(world).name]).toEqual(["a1", "Checks failed"])
    }
    report(world, "b2", { test: "passed", lint: "passed", optional: "failed" })
    expect(liveIn(world)).toBe("b2")
  })

  it("name the reported checks once a misspelt one is overdue, and a correction releases the commit", () => {
    const world = live(["tset"])
    see(world, "b2")
    report(world, "b2", { test: "pending" })
    world.now += 30 * 60_000
    expect(status(world).name).toBe("Waiting for CI")
    report(world, "b2", { test: "passed", "immunity/papi": "pending" })
    world.now += 5 * 60_000
    expect(status(world)).toMatchObject({
      name: "Stalled",
      action: expect.stringContaining('reports "test" for this commit'),
    })
    change(world, { checks: [] })
    world.settle()
    expect(liveIn(world)).toBe("b2")
  })

  it("that cannot be read need attention", () => {
    const world = live(["test"])
    see(world, "b2")
    expect(status(world, { kind: "checks-unreadable", message: "host cannot be reached" })).toMatchObject({
      tone: "wait",
      sentence: expect.stringContaining("host cannot be reached"),
    })
    expect(
      status(world, { kind: "checks-unreadable", message: "limit", resumesAt: 60_000 }).action,
    ).toContain("Polling is paused until 00:01:00 UTC")
  })

  it("deploy the newest commit that has passed, and never an older one after it", () => {
    const world = live(["test"])
    for (const name of ["b2", "c3", "d4"]) see(world, name)
    report(world, "c3", { test: "passed" })
    report(world, "b2", { test: "passed" })
    expect([liveIn(world), ...states(world)]).toEqual(["c3", "built", "superseded", "built", "waiting"])
  })

  it("apply to a deploy, a hotfix and an image from CI, unless they are skipped explicitly", () => {
    const world = live(["test"])
    see(world, "b2")
    expect(deploy(world)).toBeUndefined()
    expect(deploy(world, { hotfix: true })).toContain("--hotfix --skip-checks")
    world.dispatch({
      type: "release-image",
      commit: "b200",
      image: "registry.example/papi@sha256:1",
      reason: "CI",
    })
    report(world, "b2", { test: "failed" })
    expect(deploy(world)).toContain('"test" has failed')
    expect(liveIn(world)).toBe("a1")
    deploy(world, { skipChecks: true })
    expect(liveIn(world)).toBe("b2")
  })

  it("delay neither a changed secret nor a rollback", () => {
    const world = live()
    see(world, "b2")
    change(world, { checks: ["test"] })
    see(world, "c3")
    world.dispatch({
      type: "configure",
      changes: [{ key: "KEY", region: undefined, value: { plain: "new" } }],
      reason: "rotated",
    })
    world.settle()
    expect(world.stableRelease("prod")).toBe(`${idOf("b2")}.c1`)
    world.dispatch({ type: "rollback-app", to: "a100", keepConfig: true, reason: "broken" })
    world.settle()
    expect(liveIn(world)).toBe("a1")
  })

  it("cannot include the application's own status", () => {
    const world = live()
    expect(change(world, { checks: ["immunity/papi/prod"] }).refused?.message).toContain("own status")
    expect(change(world, { checks: ["immunity/papi-api/prod"] }).refused).toBeUndefined()
  })
})

it("a newer commit takes the place of a build that cannot start, but not of one that runs", () => {
  const world = live()
  const states = () => world.state.commits.slice(1).map(({ state }) => state.name)
  for (const id of ["b2", "c3"]) world.push(id, policy)
  expect(states()).toEqual(["building", "waiting"])
  world.limits = { blockedJobs: [`papi-build-${idOf("b2").slice(0, 12)}-1`] }
  world.dispatch({ type: "tick" }, "immunity")
  expect(states()).toEqual(["superseded", "building"])
})
