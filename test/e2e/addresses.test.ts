// From immunity.yaml through the core to the routes, across releases and rollbacks.
import * as fc from "fast-check"
import { describe, expect, it } from "vitest"
import { descriptions, fragmentWith } from "../../scripts/yaml-examples.ts"
import { rollbackPlan } from "../../src/api/views/rollback-plan.ts"
import { keysThatChange } from "../../src/api/views/rollback-settings.ts"
import type { KeyDescription } from "../../src/config/key-descriptions.ts"
import { readPolicy } from "../../src/config/read-policy.ts"
import { addressConditions } from "../../src/core/conditions/addresses.ts"
import type { Policy } from "../../src/core/model/policy.ts"
import { previewPolicy } from "../../src/core/operations/preview.ts"
import { release, served, setKey, unlockAll } from "../../src/testing/core-scenarios.ts"
import type { CoreWorld } from "../../src/testing/core-world.ts"

function read(keys: object): { policy?: Policy; problems?: readonly { message: string }[] } {
  return readPolicy(JSON.stringify({ version: 1, app: "papi", ...keys }), { file: "immunity.yaml" })
}

function policyWith(region: object, keys: object = {}): Policy {
  const result = read({ start: "node server.js", regions: [{ name: "prod", ...region }], ...keys })
  if (!result.policy) throw new Error(JSON.stringify(result.problems))
  return result.policy
}

function routeOf(world: CoreWorld) {
  const found = world.routes().find(({ route }) => route === "papi/prod")
  if (!found) throw new Error("prod has no route")
  return found
}

const serving = (world: CoreWorld) => world.stableRelease("prod") ?? ""
const reason = "test"
const losing = (name: string) => ({ accept: [`lose address ${name}`] })

function addressesIn(world: CoreWorld) {
  const { hosts = [], listen, formerListen = ":0", paths = [], trustedProxies = [] } = routeOf(world)
  const ports = [listen, formerListen].map((one) => one.split(":").at(-1)).filter((port) => port !== "0")
  return [...hosts, ...ports, ...paths.map(({ prefix }) => prefix), ...trustedProxies]
}

const region = fc
  .record({
    names: fc.shuffledSubarray(["a.test", "www.a.test", "b.test", "c.test"]),
    served: fc.integer({ min: 1, max: 4 }),
    listen: fc.constantFrom(undefined, 8102, ":8102", 8103),
    prefixes: fc.subarray(["/api", "/files"]),
    trustedProxies: fc.option(fc.subarray(["10.0.0.0/8", "192.0.2.1"]), { nil: undefined }),
  })
  .map(({ names, served, listen, prefixes, ...others }) => ({
    ...others,
    listen: names.length === 0 ? (listen ?? 8104) : listen,
    host: names.length > 0 ? names.slice(0, served) : undefined,
    redirect: names.length > served ? names.slice(served) : undefined,
    paths: Object.fromEntries(prefixes.map((prefix) => [prefix, "api"])),
  }))

describe("a rollback", () => {
  it("stops no address that served before it, and serves those of the older file again", async () => {
    await fc.assert(
      fc.property(region, region, fc.constantFrom(0, 1), fc.boolean(), (older, newer, keep, isByNumber) => {
        const world = served(policyWith(older, { run: { keep } }))
        const first = addressesIn(world)
        release(world, "b2", policyWith(newer, { run: { keep }, accept: ["lose anything"] }))
        const expected = expect.arrayContaining([...first, ...addressesIn(world)])
        const command = isByNumber
          ? ({ type: "rollback", rollout: 2 } as const)
          : ({ type: "rollback-app" } as const)
        expect(world.dispatch({ ...command, reason }).refused).toBeUndefined()
        for (let turn = 0; turn < 12; turn++) {
          world.turn()
          const isBack = serving(world).startsWith("a1")
          if (isBack) expect(addressesIn(world)).toEqual(expected)
        }
        unlockAll(world)
        setKey(world, "LOG", "debug")
        world.allTheWay()
        expect(world.stableRelease("prod")).toMatch(/^a1.*\.c1$/)
        expect(addressesIn(world)).toEqual(expected)
        const { hosts = [], redirects = [] } = routeOf(world)
        expect(redirects).not.toContain(hosts[0])
      }),
      { numRuns: 60 },
    )
  })

  function moved() {
    const world = served(policyWith({ host: "old.test" }))
    const run = { data: ["uploads"], memory: "1GB" }
    release(world, "b2", policyWith({ host: "new.test" }, { run, ...losing("old.test") }))
    return world
  }

  it("lists the keys and addresses that change", () => {
    const plan = rollbackPlan(moved().state, { type: "rollback-app", reason }, 0)
    const consequences = "consequences" in plan ? plan.consequences : []
    expect(consequences.filter((line) => /\bprod\b.*: .*: |data folders/.test(line))).toEqual([
      "prod: keys of immunity.yaml that return to their older values: run.memory, run.data",
      expect.stringMatching(/^CAREFUL: .*: uploads$/),
      expect.stringMatching(/addresses that stay.*: new.test$/),
      expect.stringMatching(/served again: old.test$/),
    ])
  })

  it("keeps the addresses after their rollout would have been forgotten, until a newer commit serves", () => {
    const world = moved()
    world.dispatch({ type: "rollback-app", reason })
    world.settle()
    unlockAll(world)
    for (let version = 1; version <= 12; version++) {
      setKey(world, "LOG", String(version))
      world.allTheWay()
    }
    expect(routeOf(world)).toMatchObject({ hosts: ["new.test", "old.test"], formerHosts: ["old.test"] })
    release(world, "c3", policyWith({ host: "new.test" }, losing("old.test")))
    expect(routeOf(world).hosts).toEqual(["new.test"])
    const withdrawn = world.events.flatMap(({ event }) =>
      event.type === "addresses-withdrawn" ? [event.addresses] : [],
    )
    expect(withdrawn).toEqual([["old.test"], ["old.test"]])
  })

  it("does not keep a name that the router has refused, but those that served before it", () => {
    const world = moved()
    world.faults = { takenHost: "taken.test" }
    release(world, "c3", policyWith({ host: "taken.test" }, { accept: ["lose anything"] }))
    expect([serving(world).slice(0, 2), routeOf(world).hosts]).toEqual(["c3", ["taken.test"]])
    world.dispatch({ type: "rollback-app", to: "a100", reason })
    world.settle()
    expect([serving(world).slice(0, 2), routeOf(world).hosts]).toEqual(["a1", ["new.test", "old.test"]])
  })

  it("is not needed to correct a name that the router has refused", () => {
    const world = served(policyWith({ host: "old.test" }))
    world.faults = { takenHost: "taken.test" }
    release(world, "b2", policyWith({ host: "taken.test" }, losing("old.test")))
    release(world, "c3", policyWith({ host: "new.test" }))
    expect([serving(world).slice(0, 2), routeOf(world).hosts]).toEqual(["c3", ["new.test"]])
  })

  it("keeps the built-in router for a host name that HAProxy cannot serve", () => {
    const world = served(policyWith({ listen: 8102 }, { router: "haproxy" }))
    release(world, "b2", policyWith({ listen: 8102, host: "new.test" }))
    world.dispatch({ type: "rollback-app", reason })
    world.settle()
    expect(routeOf(world)).toMatchObject({ router: undefined, hosts: ["new.test"] })
  })

  it("lists a key in its confirmation exactly if the reference says that it restores it", () => {
    const resolved = (path: string, value: unknown, described: KeyDescription) => {
      const keys = fragmentWith(path, value, described)
      const start =
        keys.static || Object.hasOwn(keys.build ?? {}, "dockerfile") ? {} : { start: "node server.js" }
      return read({ ...start, regions: [{ name: "production", listen: 8102 }], ...keys }).policy
    }
    const checked = Object.entries(descriptions).filter(([path, described]) => {
      expect(["restored", "kept", "unused"], path).toContain(described.rollback)
      const [from, to] = [described.example, undefined].map((value) => resolved(path, value, described))
      // A required key cannot be left out, and an example may repeat the default.
      if (!from || !to || JSON.stringify(from) === JSON.stringify(to)) return false
      const keys = keysThatChange(from, to, "production").filter(
        (key) => `${path}.`.startsWith(key) || key.startsWith(`${path}.`),
      )
      const isRestored = (key: string) => descriptions[key]?.rollback === "restored"
      const isListed =
        described.rollback === "restored"
          ? keys.length > 0
          : keys.every((key) => key !== path && isRestored(key))
      expect.soft(isListed, path).toBe(true)
      return true
    })
    expect(checked.length).toBeGreaterThan(200)
  })
})

describe("a path of another application", () => {
  it("is served to the browser check of both releases, and only during the tests", () => {
    const policy = policyWith({ listen: 8102, paths: { "/api": "api" } }, { browser: { pages: ["/"] } })
    const world = served(policy)
    const withPaths = () =>
      world.routes().flatMap(({ route, paths, pools }) => (paths ? `${route} ${pools[0]?.pool}` : []))
    const seen = new Set()
    world.push("b2", policy)
    for (let turn = 0; turn < 10; turn++) {
      world.turn()
      for (const route of withPaths()) seen.add(route)
    }
    expect([...seen]).toEqual(
      expect.arrayContaining(["papi/prod/preview r2", "papi/prod/preview/baseline r1"]),
    )
    expect(withPaths()).toHaveLength(1)
  })

  it("names the command that shares it, and only that command changes the consent", () => {
    const world = served(policyWith({ listen: 8102, paths: { "/api": { app: "api", strip: true } } }))
    const path = { prefix: "/api", to: "api/prod", from: "papi", strip: true } as const
    expect(routeOf(world).paths).toEqual([path])
    const unserved = [{ ...path, route: "papi/prod", because: "not-shared" }] as const
    expect(
      addressConditions(world.state, [{ server: "local", routes: world.routes(), unserved }]),
    ).toMatchObject([{ advice: expect.stringContaining("immunity app share api --with papi") }])
    const ofOlderRouter = world.routes().map(({ paths: _, ...route }) => route)
    expect(addressConditions(world.state, [{ server: "local", routes: ofOlderRouter }])).toMatchObject([
      { message: expect.stringContaining("ignores paths") },
    ])

    expect(routeOf(world).sharedWith).toBeUndefined()
    for (const [isShared, sharedWith] of [
      [true, ["blog"]],
      [false, []],
    ] as const) {
      world.dispatch({ type: "share", other: "blog", isShared, reason })
      world.turn()
      expect(routeOf(world).sharedWith).toEqual(sharedWith)
    }
    expect(world.dispatch({ type: "share", other: "blog", isShared: false, reason }).refused?.code).toBe(
      "wrong-phase",
    )
  })
})

it.each([
  [{ listen: 8102, redirect: "www.a.test" }, {}, "add a host"],
  [{ host: "*.a.test", redirect: "b.test" }, {}, "not a wildcard"],
  [{ host: "a.test", redirect: "A.test" }, {}, "only once"],
  [{ host: "a.test/api" }, {}, "port or path"],
  [{ host: "a.test", paths: { "/api": "papi" } }, {}, "this application"],
  [{ host: "a.test", paths: { "/api/*": "api" } }, {}, "without a final slash or a wildcard"],
  [{ host: "a.test", paths: { "/api/..": "api" } }, {}, "a path such as /api"],
  [{ host: "a.test", password: "hunter2" }, {}, "the name of a secret"],
  [{ listen: 8102, password: "P" }, { router: "haproxy" }, "password is not supported with router: haproxy"],
  [
    { host: "a.test", paths: { "/a": "b" } },
    { router: "gateway" },
    "paths is not supported with router: gateway",
  ],
  [{ host: "a.test", redirect: "b.test" }, { router: "alb" }, "redirect is not supported with router: alb"],
])("%j with %j is refused", (keys, top, message) => {
  const { problems } = read({ start: "node server.js", regions: [{ name: "prod", ...keys }], ...top })
  expect(problems?.map((problem) => problem.message).join("\n")).toContain(message)
})

it("tells instances their host name, also in a preview", () => {
  const policy = policyWith({ host: ["*.a.test", "a.test"] }, { previews: { host: "*.preview.test" } })
  const hostIn = (one: Policy) => {
    const start = served(one)
      .wants()
      .find((effect) => effect.kind === "start-instance")
    return start ? start.instance.run.env.IMMUNITY_HOST : "no instance"
  }
  expect(hostIn(policy)).toBe("a.test")
  expect(hostIn(previewPolicy(policy, "papi-fix", { of: "papi", until: 0 }))).toBe("fix.preview.test")
  expect(hostIn(policyWith({ listen: 8102 }))).toBeUndefined()
})
