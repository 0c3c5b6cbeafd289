import { expect, test } from "vitest"
import { served } from "../../testing/core-scenarios.ts"
import type { ClusterView } from "./cluster-view.ts"
import { unreachableRegions } from "./unreachable-regions.ts"

const problem = "route papi/prod3 cannot listen at 127.0.0.1:8103: listen EADDRINUSE"
const degraded = (message: string) => [{ kind: "router-degraded", server: "local", message } as const]
const worldWith = (listeners: Readonly<Record<string, string>>) =>
  ({ servers: new Map([["local", { router: { listeners } }]]) }) as unknown as ClusterView

test("a region whose port another program took is unreachable, with the reason", () => {
  expect(unreachableRegions(served().state, worldWith({}), degraded(problem))).toEqual([
    { kind: "region-unreachable", region: "prod3", message: problem },
  ])
})

test("a region that is still served at its old address is reachable", () => {
  const old = worldWith({ "papi/prod3": "127.0.0.1:8093" })
  expect(unreachableRegions(served().state, old, degraded(problem)).length).toBe(0)
})

test.each([
  ["papi/prod3 cannot listen on 127.0.0.1:8103: EADDRINUSE", 1],
  ['failed to bind the port of "papi/prod3".', 1],
  ["route papi/prod30 cannot listen at 127.0.0.1:8103", 0],
  ["route old-papi/prod3 cannot listen at 127.0.0.1:8103", 0],
])("matches the route's name in any wording: %s", (text, count) => {
  expect(unreachableRegions(served().state, worldWith({}), degraded(text)).length).toBe(count)
})
