import { expect, it } from "vitest"
import { active, oneRegion, release, served } from "../../testing/core-scenarios.ts"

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
