import { describe, expect, it } from "vitest"
import type { GroupMember, RouteTable } from "../../protocol/route-table.ts"
import { Discovery, type DiscoveryContext } from "./discovery.ts"

const member = (id: string, isReady = true): GroupMember => ({ id, address: `${id}:8080`, isReady })

const route = (...ids: readonly string[]): RouteTable => ({
  route: "shop/prod",
  listen: "127.0.0.1:0",
  salt: "",
  sticky: { by: "none" },
  stable: "r1",
  pools: [{ pool: "r1", group: "g", weight: 100, instances: ids.map((id) => member(id)) }],
})

function discovering(...members: readonly GroupMember[]) {
  const discovery = new Discovery()
  discovery.members = (group) => (group === "g" ? members : [])
  return (table: RouteTable, context: Partial<DiscoveryContext> = {}): readonly string[] | undefined =>
    discovery
      .resolve([table], { now: 0, isUnattended: false, isReleased: () => false, ...context })[0]
      ?.pools[0]?.instances.map(({ id }) => id)
}

describe("discovery", () => {
  it("sends no traffic to members that the control plane left out", () => {
    const routed = discovering(member("a"), member("untested"))
    expect(routed(route("a"))).toEqual(["a"])
    expect(routed(route("a"), { now: 60_000 })).toEqual(["a"])
    expect(routed(route())).toEqual([])
  })

  it("drops an instance that is gone, and adds ready members only if the control plane does not react", () => {
    const routed = discovering(member("a"), member("new"), member("starting", false))
    expect(routed(route("a", "gone"))).toEqual(["a"])
    expect(routed(route("a", "gone"), { now: 3_000 })).toEqual(["a", "new"])
    expect(routed(route("a"), { now: 3_100 })).toEqual(["a"])
  })

  it("replaces the last instance of a pool immediately", () => {
    expect(discovering(member("new"))(route("gone"))).toEqual(["new"])
  })

  it("follows an autoscaler while the control plane is down, but never routes to a released instance", () => {
    const routed = discovering(member("a"), member("added"), member("released"))
    const isReleased = (app: string, id: string): boolean => app === "shop" && id === "released"
    expect(routed(route("a"), { isUnattended: true, isReleased })).toEqual(["a", "added"])
  })

  it("keeps the listed instances of a group that has no members here", () => {
    expect(discovering()(route("a", "b"), { isUnattended: true })).toEqual(["a", "b"])
  })
})
