import { describe, expect, it } from "vitest"
import { chanceFrom } from "../../core/judge/fixtures.ts"
import type { RouteTable } from "../../protocol/route-table.ts"
import { RouteCounters } from "./counters.ts"
import { Instance } from "./instance.ts"
import { defaultLimits } from "./limits.ts"
import { Route } from "./route.ts"

type Pools = Record<string, [weight: number, ...instances: string[]]>

function routeWith(first: Pools) {
  const tableOf = (pools: Pools): RouteTable => ({
    route: "shop/production",
    listen: "127.0.0.1:0",
    salt: "",
    sticky: { by: "none" },
    stable: "r1",
    slowStart: 10_000,
    pools: Object.entries(pools).map(([pool, [weight, ...ids]]) => ({
      pool,
      weight,
      instances: ids.map((id) => ({ id, address: "127.0.0.1:1" })),
    })),
  })
  const route = new Route(tableOf(first), new RouteCounters(), defaultLimits, chanceFrom(1))
  const instances = new Map<string, Instance>()
  const instanceOf = (id: string) => {
    const instance = instances.get(id) ?? new Instance(id, "127.0.0.1:1", defaultLimits)
    instances.set(id, instance)
    return instance
  }
  const apply = (pools: Pools, now: number) => route.apply(tableOf(pools), instanceOf, now)
  const shareOf = (id: string, now: number) => {
    const chosen = Array.from({ length: 4_000 }, () => route.choose(route.nextPoint(), [], false, now))
    return chosen.filter((one) => one.kind === "member" && one.member.instance.id === id).length / 4_000
  }
  apply(first, 0)
  return { apply, shareOf, instanceOf }
}

describe("slow start", () => {
  it("ramps a canary up to its weight, and only once", () => {
    const { apply, shareOf } = routeWith({ r1: [100, "a"] })
    apply({ r1: [60, "a"], r2: [40, "b"] }, 1_000)
    expect(shareOf("b", 1_000)).toBeCloseTo(0.04, 2)
    expect(shareOf("b", 6_000)).toBeCloseTo(0.2, 2)
    expect(shareOf("b", 11_000)).toBeCloseTo(0.4, 2)
    apply({ r1: [100, "a"] }, 20_000)
    apply({ r1: [60, "a"], r2: [40, "replacement"] }, 30_000)
    expect(shareOf("replacement", 30_000)).toBeCloseTo(0.4, 2)
  })

  it("ramps an instance that joins a warm one, unless that one is busy", () => {
    const { apply, shareOf, instanceOf } = routeWith({ r1: [100, "a"] })
    apply({ r1: [100, "a", "b"] }, 1_000)
    expect(shareOf("b", 1_000)).toBeLessThan(0.08)
    expect(shareOf("b", 11_000)).toBeCloseTo(0.5, 1)
    for (let i = 0; i < 5; i++) instanceOf("a").underWay.enter({ kind: "request", cut: () => undefined })
    expect(shareOf("b", 1_000)).toBe(1)
  })

  it("delays neither a full switch nor a rollback", () => {
    const { apply, shareOf } = routeWith({ r1: [100, "a"] })
    apply({ r1: [0, "a"], r2: [100, "b"] }, 1_000)
    expect(shareOf("b", 1_000)).toBe(1)
    apply({ r1: [100, "a"], r2: [0, "b"] }, 2_000)
    expect(shareOf("a", 2_000)).toBe(1)
  })

  it("does not ramp after a restart of the router", () => {
    expect(routeWith({ r1: [60, "a"], r2: [40, "b"] }).shareOf("b", 0)).toBeCloseTo(0.4, 2)
  })
})
