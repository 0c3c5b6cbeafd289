import { expect, it } from "vitest"
import type { RouteSpec } from "../../core/state/effects.ts"
import { emptyApplication } from "../../core/state/empty-application.ts"
import type { Observed } from "../../ports/agent.ts"
import { oneRegion } from "../../testing/core-scenarios.ts"
import { CoreWorld } from "../../testing/core-world.ts"
import { serverWith } from "../../testing/observed.ts"
import { type ClusterView, released } from "./cluster-view.ts"
import { cancelledJobsIn, orphansIn, sparing } from "./orphans.ts"

const papi = emptyApplication("papi")
const server = (name: string, ids: readonly string[], released?: readonly string[]): Observed => ({
  ...serverWith(name, ids),
  router: released && { pid: 1, apps: {}, inFlight: {}, released, listeners: {}, degraded: undefined },
})
const clusterOf = (...servers: readonly Observed[]): ClusterView => ({
  servers: new Map(servers.map((one) => [one.server, one])),
  problems: {},
})

/** The first server has a router; the others run instances only, and their agents report no released ones. */
const strays = (app: typeof papi, cluster: ClusterView, routers: readonly string[] = ["local"]) => {
  const agents = [...cluster.servers.keys(), ...routers].map(
    (name) => [name, routers.includes(name) ? {} : { instancesOnly: true }] as const,
  )
  return orphansIn(app, cluster, released(cluster, new Map(agents)))
}
const late = "papi-prod-r1-1"

it("an instance that the journal lacks is released, then ended; those of other applications are not touched", () => {
  expect(strays(papi, clusterOf(server("local", [], []), server("a", [late, "shop-prod-r1-1"], [])))).toEqual(
    [{ kind: "release-instance", server: "a", instance: late, drain: 5_000 }],
  )
  expect(strays(papi, clusterOf(server("local", [], [late]), server("a", [late], [])))).toEqual([
    { kind: "stop-instance", server: "a", instance: late, grace: 5_000 },
  ])
})

it("is not stopped while any router still uses it or is unreachable", () => {
  const both = ["local", "second"]
  const there = server("a", [late], [])
  const waits = [{ kind: "release-instance" }]
  expect(
    strays(papi, clusterOf(server("local", [], [late]), server("second", [], []), there), both),
  ).toMatchObject(waits)
  expect(strays(papi, clusterOf(server("local", [], [late]), there), both)).toMatchObject(waits)
  expect(strays(papi, clusterOf(there))).toMatchObject(waits)
})

it("an instance of the journal is no orphan, and one in a routing table is left alone until it leaves the table", () => {
  const known = { ...papi, regions: [{ instances: { [late]: {} } }] } as unknown as typeof papi
  expect(strays(known, clusterOf(server("local", [late], [])))).toEqual([])
  expect(strays(papi, showing([route([late])], [late]))).toEqual([])
  expect(strays(papi, showing([route([late], 0)], [late]))).toHaveLength(1)
})

const route = (instances: readonly string[], weight = 100, name = "papi/prod"): RouteSpec => ({
  route: name,
  listen: "127.0.0.1:8101",
  salt: "",
  sticky: { by: "none" },
  pools: [{ pool: "r9", weight, instances: instances.map((id) => ({ id, address: "127.0.0.1:1" })) }],
  stable: "r9",
  mirror: undefined,
})
/** A router with this table, beside the given instances. */
const showing = (
  table: readonly RouteSpec[],
  ids: readonly string[],
  state: "ready" | "starting" | "ended" = "ready",
) => {
  const seen = server("local", ids, [])
  return clusterOf({
    ...seen,
    instances: seen.instances.map((instance) => ({ ...instance, state })),
    router: seen.router && { ...seen.router, apps: { papi: { epoch: 3, generation: 1, routes: table } } },
  })
}

it("an orphan keeps its traffic until another instance can serve it", () => {
  const stray = route(["papi-prod-r9-1"])
  const world = showing([stray], ["papi-prod-r9-1"])
  expect(sparing(papi, [route([])], world, "local")).toEqual([stray])
  // A stale journal may not even know the route, and still must not close it.
  expect(sparing(papi, [], world, "local")).toEqual([stray])
  const other = route(["papi-test-r2-1"], 100, "papi/test")
  expect(sparing(papi, [other, route([])], world, "local")).toEqual([other, stray])
  const own = [route(["papi-prod-r2-1"])]
  const beside = (state: "ready" | "starting") =>
    showing([stray], ["papi-prod-r9-1", "papi-prod-r2-1"], state)
  expect(sparing(papi, own, beside("ready"), "local")).toBe(own)
  // The journal may list an instance as ready that no server shows any more.
  expect(sparing(papi, own, world, "local")).toEqual([stray])
})

it("until as many can as serve them now, or as the journal wants", () => {
  const prod = (size: number) =>
    ({ ...papi, regions: [{ name: "prod", policy: { size }, instances: {} }] }) as unknown as typeof papi
  const many = ["papi-prod-r9-1", "papi-prod-r9-2", "papi-prod-r9-3"]
  const own = [route(["papi-prod-r2-1"])]
  const world = showing([route(many)], [...many, "papi-prod-r2-1"])
  expect(sparing(prod(3), own, world, "local")).not.toBe(own)
  expect(sparing(prod(1), own, world, "local")).toBe(own)
})

it("even if their server is unreachable but its router responds", () => {
  const stray = route(["papi-prod-r9-1"])
  const silent = { ...showing([stray], []), problems: { a: "no answer" } }
  expect(sparing(papi, [route([])], silent, "local")).toEqual([stray])
})

it("and not when it ended, has no share, belongs to the journal, or the application was removed", () => {
  const wanted = [route([])]
  const id = "papi-prod-r9-1"
  expect(sparing(papi, wanted, showing([route([id])], [id], "ended"), "local")).toBe(wanted)
  expect(sparing(papi, wanted, showing([route([id], 0)], [id]), "local")).toBe(wanted)
  const known = { ...papi, regions: [{ instances: { [id]: {} } }] } as unknown as typeof papi
  expect(sparing(known, wanted, showing([route([id])], [id]), "local")).toBe(wanted)
  const removed = { ...papi, removed: { at: 0, by: "Mira", reason: "gone" } }
  expect(sparing(removed, [], showing([route([id])], [id]), "local")).toEqual([])
})

it("stops a build that nothing waits for, but no task and no job of another application", () => {
  const world = new CoreWorld()
  world.push("a1", oneRegion())
  const [wanted = ""] = world.wants().flatMap((effect) => (effect.kind === "run-job" ? [effect.job.id] : []))
  const task = {
    id: "papi-release-1",
    app: "papi",
    state: "running",
    startedAt: 0,
    outcome: undefined,
  } as const
  const build = { ...task, isDisposable: true } as const
  const jobs = [
    task,
    { ...build, id: wanted },
    { ...build, id: "old" },
    { ...build, id: "other", app: "shop" },
  ]
  expect(cancelledJobsIn(world.state, clusterOf({ ...server("local", []), jobs }))).toMatchObject([
    { kind: "stop-task", server: "local", job: "old" },
  ])
})
