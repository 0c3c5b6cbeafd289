import { expect, it } from "vitest"
import { active, oneRegion, release, running, served } from "../../testing/core-scenarios.ts"
import { statusOf } from "../status/status.ts"

it("neither fails nor passes a release, whose analysis starts again afterwards", () => {
  const world = served(oneRegion())
  world.dispatch({ type: "start-maintenance", message: "Back at noon", reason: "database upgrade" })
  release(world, "b2", oneRegion())
  for (const { id } of world.instances("prod")) world.crash(id)
  world.turn(86_400_000)
  world.settle()
  expect(active(world, "prod")).toMatchObject({ crashes: 0, phase: { hold: { why: "maintenance" } } })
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
