import { describe, expect, it } from "vitest"
import { active, oneRegion, release, running, served, unlockAll } from "../../testing/core-scenarios.ts"
import { type CoreWorld, verdict } from "../../testing/core-world.ts"
import { crashCount } from "../state/crashes.ts"
import type { Event } from "../state/events.ts"
import type { Command } from "../state/input.ts"
import { statusOf } from "../status/status.ts"

it("neither fails nor passes a release, whose analysis starts again afterwards", () => {
  const world = served(oneRegion())
  world.dispatch({ type: "start-maintenance", message: "Back at noon", reason: "database upgrade" })
  release(world, "b2", oneRegion())
  for (const { id } of world.instances("prod")) world.crash(id)
  world.turn(86_400_000)
  world.settle()
  expect(active(world, "prod")).toMatchObject({ phase: { hold: { why: "maintenance" } } })
  expect(crashCount(active(world, "prod"))).toBe(0)
  expect(world.measures()).toEqual([])
  expect(world.routes()[0]?.maintenance).toContain("Back at noon")
  world.dispatch({ type: "end-maintenance", reason: "done" })
  const endedAt = world.now
  world.settle()
  expect(world.measures()).toMatchObject([{ since: endedAt }])
  expect(world.routes()[0]?.maintenance).toBeUndefined()
  world.allTheWay()
  expect(world.stableRelease("prod")).toMatch(/^b2/)
})

it("keeps the page when a key is added, and the key when the page changes, until maintenance ends", () => {
  const world = served(oneRegion())
  const start = (more: { page?: string; keyHash?: string; message?: string }) => {
    world.dispatch({ type: "start-maintenance", reason: "upgrade", ...more })
    const [route] = world.routes()
    return [route?.customMaintenancePage, route?.maintenanceKeyHash]
  }
  expect(start({ page: "<h1>Closed</h1>" })).toEqual(["<h1>Closed</h1>", undefined])
  expect(start({ keyHash: "ab" })).toEqual(["<h1>Closed</h1>", "ab"])
  expect(start({ message: "Soon" })).toEqual([undefined, "ab"])
  world.dispatch({ type: "end-maintenance", reason: "done" })
  expect(start({})).toEqual([undefined, undefined])
})

it("refuses a bypass that the router cannot provide", () => {
  const world = served(oneRegion({ router: "haproxy" }))
  expect(world.dispatch({ type: "start-maintenance", keyHash: "ab", reason: "upgrade" })).toMatchObject({
    refused: { code: "not-allowed" },
  })
})

it("stops everything on request without an outage, and starts it again with the commit that waited", () => {
  const policy = oneRegion({ processes: [{ name: "worker", start: "work", size: 1 }] })
  const world = served(policy)
  release(world, "b2", policy)
  const before = world.events.length
  world.dispatch({ type: "start-maintenance", stop: true, reason: "off season" })
  world.settle()
  release(world, "c3", policy)
  world.turn(86_400_000)
  world.settle()
  expect([running(world), active(world, "prod")?.phase.name]).toEqual([[], "queued"])
  expect(statusOf({ app: world.state, conditions: [], at: world.now }).name).toBe("Maintenance")
  expect(world.events.slice(before).filter(({ event }) => /crash|alert|locked/.test(event.type))).toEqual([])

  world.dispatch({ type: "start-maintenance", reason: "warm up" })
  world.settle()
  expect(running(world)).toContain("web b2")
  const again = world.dispatch({ type: "start-maintenance", stop: true, reason: "again" })
  expect(again.refused?.message).toContain("in progress")
  world.dispatch({ type: "end-maintenance", reason: "season" })
  world.allTheWay()
  expect(world.stableRelease("prod")).toMatch(/^c3/)
})

describe("a rollback while a down migration needs the region stopped", () => {
  const policy = oneRegion({
    processes: [{ name: "worker", start: "work", size: 1 }],
    releaseCommand: { command: "migrate", timeout: 60_000 },
  })
  const session = { stdin: false }
  const situations: Readonly<Record<string, (world: CoreWorld) => void>> = {
    "with a kept pool": (world) => release(world, "b2", policy),
    "without a kept pool": (world) => {
      release(world, "b2", policy)
      world.dispatch({ type: "release-pools", region: "prod", reason: "not needed" })
      world.settle()
    },
    "of an irreversible release": (world) => release(world, "b2", policy, ["db/migrate/2.sql"]),
    "of a halted irreversible release": (world) => {
      world.push("b2", policy, ["db/migrate/2.sql"])
      world.settle()
      world.evaluate([verdict("worse", true)])
      expect(active(world, "prod")?.phase).toMatchObject({ hold: { why: "halted" } })
    },
  }

  /** Follows the manual until the rollback, and returns the events since the region was stopped. */
  function revert(world: CoreWorld): () => readonly Event[] {
    const accepted = (command: Command): void => {
      expect(world.dispatch(command).refused).toBeUndefined()
      world.settle()
    }
    accepted({ type: "start-maintenance", stop: true, reason: "revert" })
    expect(running(world)).toEqual([])
    const stopped = world.events.length
    accepted({ type: "run", runId: "1", command: "down", timeout: 60_000, session, reason: "revert" })
    expect(world.state.runs?.[0]?.release).toMatch(/^b2/)
    world.dispatch({ type: "job-ended", job: "papi-run-1", outcome: { kind: "passed" }, exitCode: 0 })
    accepted({ type: "override", duration: 300_000, region: undefined, reason: "reverted" })
    accepted({ type: "rollback-app", to: "a100", reason: "wrong totals" })
    return () => world.events.slice(stopped).map(({ event }) => event)
  }

  it.each(Object.keys(situations))("never starts the newer release again, %s", (name) => {
    const world = served(policy)
    situations[name]?.(world)
    const since = revert(world)
    expect([world.stableRelease("prod")?.slice(0, 2), active(world, "prod"), running(world)]).toEqual([
      "a1",
      undefined,
      [],
    ])
    world.dispatch({ type: "end-maintenance", reason: "done" })
    world.settle()
    expect(running(world)).toEqual(["web a1", "web a1", "worker a1"])
    expect(since().filter(({ type }) => type === "instance-requested")).toHaveLength(3)
  })

  it("does not fail a halted release that is resumed while the region is stopped", () => {
    const world = served(policy)
    world.push("b2", policy)
    world.settle()
    world.evaluate([verdict("ok", true)])
    world.dispatch({ type: "halt", rollout: 2, reason: "to look" })
    expect(world.dispatch({ type: "start-maintenance", stop: true, reason: "look" }).refused).toBeUndefined()
    world.settle()
    unlockAll(world)
    expect(world.dispatch({ type: "resume", rollout: 2, reason: "fine" }).refused).toBeUndefined()
    world.turn(86_400_000)
    world.dispatch({ type: "end-maintenance", reason: "done" })
    world.allTheWay()
    expect(world.stableRelease("prod")).toMatch(/^b2/)
  })

  it.each(Object.keys(situations))("migrates again when the release is retried, %s", (name) => {
    const world = served(policy)
    situations[name]?.(world)
    const since = revert(world)
    world.dispatch({ type: "end-maintenance", reason: "done" })
    world.settle()
    expect(world.dispatch({ type: "retry", rollout: 2, reason: "it was fine" }).refused).toBeUndefined()
    world.allTheWay()
    expect(world.stableRelease("prod")).toMatch(/^b2/)
    expect(since().filter(({ type }) => type === "release-command-started")).toHaveLength(1)
  })
})
