import * as fc from "fast-check"
import { expect, it } from "vitest"
import { autonomyFor } from "../core/decision/autonomy.ts"
import type { Policy } from "../core/model/policy.ts"
import { pinsProblem, readPolicy } from "./read-policy.ts"
import { FileSchema, PinsSchema } from "./schema.ts"

const sandbox = { name: "sandbox", listen: 8100 }
const live = { name: "live", listen: 8101, host: "live.example.com" }
const base = {
  version: 1,
  app: "shop",
  start: "node .",
  test: "true",
  release: "migrate",
  regions: [sandbox, live],
}
const withLive = (keys: object) => ({ regions: [sandbox, { ...live, ...keys }] })
const read = (file: object, pins: object) =>
  readPolicy(JSON.stringify({ ...base, ...file }), { file: "immunity.yaml", pins: JSON.stringify(pins) })

function resolved(file: object, pins: object): Policy {
  const result = read(file, pins)
  if ("problems" in result) throw new Error(result.problems[0]?.message)
  return result.policy
}

const table = (then: string) => ({ default: "advance", rules: [{ id: "A", when: { any: "worse" }, then }] })
const freeze = { name: "weekend", when: "Fri 16:00 - Mon 08:00", zone: "UTC" }

/** For each key: the pinned value, then the values that a file tries instead. */
type Values = Record<string, readonly unknown[]>
const topLevel: Values = {
  build: [{ network: "none" }, { network: "allowed" }],
  run: [{ keep: 2, keepFor: "2h" }, { keep: 0 }, { keepFor: "1s" }],
  release: [{ copy: { maxSize: "9GB" } }, "migrate", { run: "migrate", copy: { maxSize: "1MB" } }],
  router: ["embedded", "haproxy"],
  decisions: [table("rollback"), table("advance")],
  autonomy: [{ default: "manual" }, { advance: "auto", earned: "automatic" }, { rollback: "dry-run" }],
  rollback: [
    { scope: "production", irreversible: ["db/**"] },
    { scope: "region", irreversible: [] },
  ],
  migrations: [{ paths: ["db/**"] }, { paths: ["none"], window: "1s" }],
  lock: [{ preventiveAction: true }, { on: [] }, { scope: "region", preventiveAction: false }],
  drift: ["replace", "report"],
  services: [{ images: [] }, {}, { db: "redis" }],
  surge: [{ budget: "1h", then: "ask" }, { budget: "90h" }],
  freeze: [[freeze], []],
  metrics: [
    { http: true, list: { error_rate: { tolerate: "1%" } } },
    "none",
    { http: false, list: { error_rate: { tolerate: "90%" } } },
  ],
  signals: [{ cpu_usage: false }, "none", { endpoints: false }],
  accept: [["cpu"], ["GET /orders status"]],
  responses: [{ accept: ["memory"] }, { accept: ["GET /items status"] }],
  judge: ["sequential", "kayenta"],
  gateway: [{ preset: "istio" }, { preset: "otel", delay: "9m" }],
}
const regional: Values = {
  name: ["live", "live", "renamed"],
  listen: [8101, 8109],
  host: ["shop.example.com", "other.example.com"],
  redirect: ["www.example.com", "old.example.com"],
  paths: [{ "/api": "api" }, { "/api": "other" }, {}],
  password: ["PASSWORD", "OTHER", undefined],
  servers: [["local"], ["other"]],
  routers: [["local"], undefined],
  trustedProxies: [["10.0.0.1"], ["0.0.0.0/0"]],
  size: [4, 1],
  autoscale: [
    { max: 8, metrics: [{ type: "Pods" }] },
    { max: 900, metrics: [{ type: "External" }] },
  ],
  traffic: ["production", "none"],
  tests: [["test"], []],
  gate: [{ notAuthor: true }, "button"],
  mirror: ["sandbox", { from: "sandbox", sample: "1%" }],
  compare: [{ for: "10m" }, "none", { for: "1s", minSamples: 0 }],
  strategy: ["immutable", "blue-green"],
  canary: ["5%", "90%"],
  ramp: ["adaptive", { harm: "900/min" }],
  pause: ["1m", "0s"],
  bake: ["1h", "0s"],
  watch: ["1h", "0s"],
  holdback: ["none", undefined],
  deadline: ["1m", "9h"],
  sticky: ["address", "none"],
  holdRequests: ["1s", "3s"],
  major: ["slower", undefined],
  failures: [false, undefined],
}

/** The fields of a resolved region that a pin determines, where they differ from its key. */
const determines: Record<string, readonly string[]> = {
  host: ["hosts"],
  redirect: ["redirects"],
  traffic: ["production"],
  gate: ["gate", "production"],
  canary: ["strategy", "weights", "ramp"],
  ramp: ["strategy", "weights", "ramp"],
}

const attempts = (values: Values) =>
  fc
    .subarray(Object.entries(values), { maxLength: 5 })
    .chain((keys) =>
      fc.record(Object.fromEntries(keys.map(([key, [, ...others]]) => [key, fc.constantFrom(...others)]))),
    )

const files = fc
  .tuple(attempts(topLevel), attempts(regional), fc.subarray([{ name: "decoy", listen: 8102 }]))
  .map(([top, region, decoys]) => ({ ...top, regions: [...withLive(region).regions, ...decoys] }))

async function expectUnchanged(pins: object, effectOf: (policy: Policy) => unknown): Promise<void> {
  const expected = effectOf(resolved({}, pins))
  await fc.assert(
    fc.property(files, (file) => {
      const result = read(file, pins)
      fc.pre("policy" in result)
      expect(effectOf(result.policy)).toEqual(expected)
    }),
    { seed: 1, numRuns: 60 },
  )
}

it("covers every pinnable key", () => {
  expect([...Object.keys(topLevel), "regions"].sort()).toEqual(Object.keys(PinsSchema.properties).sort())
  expect([...Object.keys(regional), "aws"].sort()).toEqual(
    Object.keys(FileSchema.properties.regions.items.properties).sort(),
  )
})

/** The keys that no pin covers, by the reason why. Every other key must be in `PinsSchema`. */
const unpinnable = {
  "identifies the file": ["version", "app"],
  "is the release itself, which the analysis measures": [
    ...["command", "dockerfile", "target", "output", "root", "timeout", "env", "config", "by"].map(
      (key) => `build.${key}`,
    ),
    ...["protocol", "health", "drain", "memory", "cpus", "env", "config", "pod", "data", "writable"].map(
      (key) => `run.${key}`,
    ),
    "start",
    "compose",
    "static",
    "processes",
    "timeouts",
    "skewProtection",
    "skewCookie",
  ],
  "runs or names code of the commit, which only a review can protect": [
    "test",
    "tests",
    "browser",
    "explore",
    "hooks",
  ],
  "does not affect a verdict or the action on it": ["previews", "failures", "maxAge", "drill", "notify"],
}

type Schema = { readonly properties?: Readonly<Record<string, object>> }

it("classifies every key of immunity.yaml as pinnable or as unable to weaken the analysis", () => {
  const listed = Object.values(unpinnable).flat()
  const uncovered = (file: Schema, pins: Schema, prefix: string): readonly string[] =>
    Object.entries(file.properties ?? {}).flatMap(([key, schema]) => {
      const [path, pin] = [`${prefix}${key}`, pins.properties?.[key]]
      const hasListedParts = listed.some((other) => other.startsWith(`${path}.`))
      return pin || hasListedParts ? uncovered(schema, pin ?? {}, `${path}.`) : [path]
    })
  expect(
    uncovered(FileSchema, PinsSchema, "").toSorted(),
    "Add the key to PinsSchema and, if it can weaken the analysis, to weakened-analysis.ts; or list it here",
  ).toEqual(listed.toSorted())
})

/** The effect of a pinned key, where it is not the field of the same name. */
const effects: Record<string, (policy: Policy) => unknown> = {
  freeze: ({ freeze, regions }) => freeze[0]?.regions?.includes(regions[1]?.name ?? ""),
  // A file may add metrics, as its `responses` does beside a mirror.
  metrics: ({ metrics }) =>
    metrics.filter(({ kind }) => kind !== "answers").map(({ name, tolerateRatio }) => [name, tolerateRatio]),
  signals: ({ signals }) => signals?.enabled.filter((name) => name !== "endpoints"),
  accept: ({ signals }) => signals?.accept,
  responses: ({ signals }) => signals?.accept,
  release: ({ releaseCommand }) => releaseCommand?.copy?.maxSize,
  services: ({ run }) => run.services,
  run: ({ run, keepFor }) => [run.keep, keepFor],
  gateway: ({ regions }) => regions[1]?.platform,
}

it.each(Object.keys(topLevel))("no file changes the effect of a pinned %s", async (key) => {
  const pins = { [key]: topLevel[key]?.[0] }
  await expectUnchanged(pins, effects[key] ?? ((policy) => Reflect.get(policy, key)))
})

it.each(Object.keys(regional))("no file changes the effect of a region's pinned %s", async (key) => {
  await expectUnchanged({ regions: { live: { [key]: regional[key]?.[0] } } }, ({ regions }) =>
    (determines[key] ?? [key]).map((field) => {
      const value = Reflect.get(regions[1] ?? {}, field)
      // The default baseline depends on the region's position and mirror.
      return field === "compare" ? { ...value, to: undefined } : value
    }),
  )
})

it("no file changes the effect of a region's pinned aws", () => {
  const aws = { region: "eu-west-1", launchTemplate: "shop", subnets: ["subnet-0a1b2c3d"] }
  const own = { ...aws, launchTemplate: "admin", instanceType: "p5.48xlarge" }
  const workers = (region: object) => ({
    run: { health: "none" },
    release: undefined,
    regions: [{ name: "live", ...region }],
  })
  const pinned = resolved(workers({ aws: own }), { regions: { live: { aws } } })
  expect(pinned.regions[0]?.platform).toEqual(resolved(workers({ aws }), {}).regions[0]?.platform)
})

it("any autonomy pin takes precedence over any autonomy setting of the file", async () => {
  const mode = fc.constantFrom("auto", "manual", "dry-run")
  const actions = { advance: mode, halt: mode, rollback: mode }
  const regions = fc.record({ live: fc.record(actions, { requiredKeys: [] }) })
  const autonomy = fc.record({ ...actions, default: mode, regions }, { requiredKeys: [] })
  await fc.assert(
    fc.property(autonomy, autonomy, (file, pin) => {
      const result = read({ autonomy: file }, { autonomy: pin })
      fc.pre("policy" in result)
      for (const action of ["advance", "halt", "rollback"] as const) {
        const [pinned, own] = [pin, file].map(
          (one) => one.regions?.live[action] ?? one[action] ?? one.default,
        )
        expect(autonomyFor(result.policy, "live", action, [action])).toBe(pinned ?? own ?? "auto")
      }
    }),
    { seed: 1, numRuns: 300 },
  )
})

const compared = { regions: { live: { compare: { for: "10m" } } } }
const automatic = { autonomy: { rollback: "auto" } }
const renamed = withLive({ name: "renamed" })

it.each([
  [renamed, { autonomy: { regions: { live: { advance: "manual" } } } }],
  [renamed, { freeze: [{ ...freeze, regions: ["live"] }] }],
  [{ regions: [live] }, { regions: { live: { mirror: "sandbox" } } }],
  [{ test: undefined }, { regions: { live: { tests: ["test"] } } }],
  [
    {
      regions: [
        { ...sandbox, listen: 8101 },
        { ...live, listen: 8109 },
      ],
    },
    { regions: { live } },
  ],
  [{ metrics: "none" }, compared],
  [withLive({ strategy: "blue-green" }), compared],
  [withLive({ canary: ["100%"] }), compared],
  [{ autonomy: { default: "dry-run" } }, compared],
  [{ decisions: table("advance") }, compared],
  [{ decisions: table("advance") }, automatic],
  [withLive({ compare: "none" }), automatic],
  [withLive({ traffic: "none" }), automatic],
  [{ autonomy: { rollback: "dry-run" } }, { autonomy: { halt: "auto" } }],
  [{ autonomy: { default: "dry-run" } }, { decisions: table("rollback") }],
])("rejects %j, which bypasses the pin %j", (file, pins) => {
  expect(read(file, {})).toHaveProperty("policy")
  expect(read({}, pins)).toHaveProperty("policy")
  expect(read(file, pins)).toHaveProperty("problems")
})

it.each([
  ["signals", { signals: "none" }],
  ["signals", { signals: { log_errors: false } }],
  ["accept", { accept: ["status"] }],
  ["responses.accept", { responses: { accept: ["status"] } }],
  ["responses.accept", { responses: { accept: ["GET /* errors"] } }],
  ["responses.accept", { responses: { accept: ["GET /:any/* latency"] } }],
  ["responses.accept", { responses: { accept: ["memory"] } }],
  ["responses.accept", { responses: { accept: ["log Error"] } }],
  ["judge", { judge: { type: "kayenta", pass: 0 } }],
  ["metrics.http", { metrics: { http: false, list: { other: {} } } }],
  ["metrics.list.error_rate", { metrics: { list: { error_rate: { tolerate: "900%" } } } }],
  ["metrics.list.error_rate", { metrics: { list: { error_rate: { worse: "down" } } } }],
  ["metrics.list.crashes", { metrics: { list: { crashes: { critical: false } } } }],
  ["metrics.list.endpoints", { metrics: { list: { endpoints: {} } } }],
])("under a pinned analysis, allows a weaker %s only if it is pinned too: %j", (key, file) => {
  expect(read(file, {})).toHaveProperty("policy")
  for (const pins of [compared, automatic]) {
    expect(read(file, pins)).toMatchObject({
      problems: expect.arrayContaining([
        expect.objectContaining({ code: "C206", message: expect.stringContaining(`to pin \`${key}\``) }),
      ]),
    })
    expect(resolved(file, { ...pins, ...file })).toEqual(resolved({}, { ...pins, ...file }))
  }
})

it.each([
  {
    responses: {
      accept: [
        "GET /legacy/:id status",
        "GET /docs/* status",
        "GET / body",
        "body.total",
        "log cache is off",
      ],
    },
  },
  { metrics: { list: { latency_p99: { critical: true }, error_rate: { tolerate: "10%" }, own: {} } } },
  { signals: { endpoints: true } },
])("under a pinned analysis, accepts specific changes and stricter settings: %j", (file) => {
  expect(read(file, compared)).toHaveProperty("policy")
})

it("rejects a pinned metric whose source a commit could define", () => {
  expect(pinsProblem("metrics: { list: { sales: { source: shop } } }")).toContain(
    'unknown metrics source "shop"',
  )
})

it("marks pinned windows, so that a failing baseline cannot shorten them automatically", () => {
  const { regions } = resolved({}, { regions: { sandbox: { size: 2 }, live: { compare: { for: "1h" } } } })
  expect(regions.map(({ pinnedSteps }) => pinnedSteps)).toEqual([undefined, true])
})
