import { expect, it } from "vitest"
import { isProblem, ofKind } from "../../core/conditions/condition.ts"
import type { UnkeptFiles } from "../../core/model/unkept-files.ts"
import type { RouteSpec } from "../../core/state/effects.ts"
import { reviewAlerts } from "../../core/status/alerts.ts"
import { statusOf } from "../../core/status/status.ts"
import type { Observed } from "../../ports/agent.ts"
import { oneRegion, served } from "../../testing/core-scenarios.ts"
import { CoreWorld } from "../../testing/core-world.ts"
import { serverWith } from "../../testing/observed.ts"
import { ConditionSet } from "../condition-set.ts"
import { isUneventful, queueConditions, recordServerConditions } from "./cluster-conditions.ts"
import type { ClusterView } from "./cluster-view.ts"

const clusterWith = (more: Partial<Observed>): ClusterView => ({
  servers: new Map([["local", { ...serverWith("local", []), ...more }]]),
  problems: {},
})

it("reports a router that drops sticky: sessions from its table", () => {
  const world = served(oneRegion({}, { sessions: true }))
  const kindsWith = (routes: readonly RouteSpec[]) => {
    const conditions = new ConditionSet()
    const apps = { papi: { epoch: 1, generation: 1, routes } }
    const router = { pid: 1, apps, inFlight: {}, released: [], listeners: {}, degraded: undefined }
    recordServerConditions(conditions, world.state, clusterWith({ router }), new Map())
    return conditions.all.map(({ kind }) => kind)
  }
  expect(kindsWith(world.routes())).toEqual([])
  expect(kindsWith(world.routes().map(({ sessions: _, ...route }) => route))).toEqual(["sessions-ignored"])
})

it("shows that a build is waiting, and its position", () => {
  const world = new CoreWorld()
  world.push("a1", oneRegion())
  const [id = ""] = world.wants().flatMap((effect) => (effect.kind === "run-job" ? [effect.job.id] : []))
  const queued = { ahead: 1, running: 2, isHotfix: false }
  const job = { id, app: "papi", state: "running", startedAt: 0, outcome: undefined, queued } as const
  const conditions = queueConditions("papi", clusterWith({ jobs: [job, { ...job, id: "x", app: "shop" }] }))
  expect(conditions).toHaveLength(1)
  expect(statusOf({ app: world.state, at: world.now, conditions }).sentence).toMatch(
    /is waiting to be built .* number 2 in the queue of server local/,
  )
})

it("does not call a view uneventful if time alone would give it a condition", () => {
  const { state } = served()
  const viewOf = (phase: string) =>
    clusterWith({
      instances: [{ id: "new", app: "papi", state: phase, probe: "refused", startedAt: Date.now() }],
    } as unknown as Partial<Observed>)
  expect(isUneventful(state, viewOf("ready"))).toBe(true)
  expect(isUneventful(state, viewOf("starting"))).toBe(false)
})

it("asks for action and raises an alert while users' files are in a private layer, or in a copy of one", () => {
  const { state: app, now: at } = served()
  const set = new ConditionSet()
  const statusWith = (...unkeptFiles: readonly UnkeptFiles[]) => {
    recordServerConditions(set, app, clusterWith({ unkeptFiles }), new Map())
    return statusOf({ app, at, conditions: set.all })
  }
  const paths = ["/app/shop.db", "/app/pages/my page.md"].map((path) => ({ path, isFile: true }))
  const report = { app: "papi", instance: "papi-prod-1", paths }

  expect(statusWith(report)).toMatchObject({
    name: "Data at risk",
    sentence: expect.stringContaining("papi-prod-1 wrote to /app/shop.db"),
    action: expect.stringContaining("run: { data: [{ file: /app/shop.db }, /app/pages] }"),
  })
  const { presences } = reviewAlerts({ app, conditions: set.all, at }, new Map())
  expect(reviewAlerts({ app, conditions: set.all, at: at + 60_000 }, presences).changes).toMatchObject([
    { event: { type: "alert-raised" }, because: expect.stringContaining("/app/shop.db") },
  ])
  expect(statusWith({ ...report, copy: { folder: "/copy" } }).action).toContain("/copy on server local")
  expect(statusWith({ ...report, app: "shop" }).name).toBe("Healthy")
})

it("a full disk is a problem until there is space, and explains failures for another minute", () => {
  const { state } = served()
  const conditions = new ConditionSet()
  const seen = [
    [0, 0],
    [10, 1e10],
    [70, 1e10],
    [90, 1e10],
  ].map(([second = 0, diskFree = 0]) => {
    recordServerConditions(conditions, state, clusterWith({ at: second * 1_000, diskFree }), new Map())
    return ofKind(conditions.all, "disk-exhausted").map(isProblem)
  })
  expect(seen).toEqual([[true], [false], [false], []])
})
