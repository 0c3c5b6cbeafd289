import { expect, test } from "vitest"
import { served } from "../../testing/core-scenarios.ts"
import type { ClusterView } from "./cluster-view.ts"
import { unreachableRegions } from "./unreachable-regions.ts"

const { state } = served()
const message = "any wording of any version"
const causes = [{ kind: "router-degraded", server: "local", message } as const]

function listeningExcept(closed: string): ClusterView {
  const open = state.regions.filter(({ name }) => name !== closed)
  const listeners = Object.fromEntries(open.map(({ name }) => [`papi/${name}`, "127.0.0.1:8093"]))
  return { servers: new Map([["local", { router: { listeners } }]]) } as unknown as ClusterView
}

test("a region without a listener is unreachable, with the router's reason", () => {
  expect(unreachableRegions(state, listeningExcept("prod3"), causes)).toEqual([
    { kind: "region-unreachable", region: "prod3", message },
  ])
})

test("a region that is still served at its old address is reachable", () => {
  expect(unreachableRegions(state, listeningExcept(""), causes)).toEqual([])
})

test("nothing is concluded while no router responds or reports trouble", () => {
  expect(unreachableRegions(state, { servers: new Map() }, causes)).toEqual([])
  expect(unreachableRegions(state, listeningExcept("prod3"), [])).toEqual([])
})
