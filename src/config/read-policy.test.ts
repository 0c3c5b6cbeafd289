import { readFileSync } from "node:fs"
import { describe, expect, it } from "vitest"
import type { Policy } from "../core/model/policy.ts"
import { treatments } from "../core/rollout/treatment.ts"
import { type Read, readPolicy } from "./read-policy.ts"

const short = `version: 1
app: papi
start: node server.js
regions:
  - { name: sandbox, listen: 8101 }
  - { name: production, listen: 8102, gate: button }
metrics: http
`
const read = (text: string, pins?: string): Read => readPolicy(text, { file: "immunity.yaml", pins })
const policyOf = (found: Read): Policy => {
  if ("problems" in found) throw new Error(found.problems.map(({ message }) => message).join("\n"))
  return found.policy
}
const codesOf = (found: Read): readonly string[] =>
  "problems" in found ? found.problems.map(({ code }) => code) : found.warnings.map(({ code }) => code)

describe("the short form", () => {
  it("defaults to one instance, router metrics, the default table and manual approval", () => {
    const policy = policyOf(read(short))
    expect(policy.regions.map(({ name, size, strategy }) => [name, size, strategy])).toEqual([
      ["sandbox", 1, "blue-green"],
      ["production", 1, "one-at-a-time"],
    ])
    expect(policy.metrics.map(({ name }) => name)).toContain("error_rate")
    expect(policy.decisions.fallback).toBe("hold")
    expect(policy.run.drain).toBe(20_000)
    expect(policy.lock.on).toEqual(["halt", "rollback"])
  })

  it("reads the same twice: the same text is the same policy", () => {
    expect(policyOf(read(short))).toEqual(policyOf(read(short)))
  })
})

describe("a region's rollout summary", () => {
  const errorsOf = (regions: string, rest = "") => {
    const text = `version: 1\napp: papi\nstart: node server.js\nregions:\n${regions}\n${rest}`
    return treatments(policyOf(read(text))).map(({ treatment }) => treatment)
  }
  const two = "  - { name: sandbox, listen: 8101 }\n  - { name: live, listen: 8102, size: 2 }"

  it("protects the last one without any key", () => {
    expect(errorsOf(two)).toEqual([
      "not production (a later region serves production traffic): no comparison; tests and health checks decide",
      "production (it is the last region): compared with the previous version, one instance at a time",
    ])
  })

  it("treats regions from the first gate onward as production, unless configured", () => {
    expect(errorsOf(two.replace("8101 }", "8101, gate: button }"))).toEqual([
      "production (it has a gate): compared with the previous version, at 25% of traffic",
      "production (it is behind a gate): compared with the previous version, one instance at a time",
    ])
    expect(errorsOf(two.replace("8101 }", "8101, traffic: production }"))[1]).toContain(
      "not production (another region sets traffic: production)",
    )
  })

  it.each([
    ["size: 2, compare: none", "", "no comparison (compare: none)"],
    ["size: 2", "metrics: none", "no comparison (metrics: none)"],
    ["size: 2, strategy: blue-green", "", "no comparison: all traffic switches at once"],
  ])("warns about an unprotected region: %s %s", (keys, rest, message) => {
    const regions = two.replace("size: 2", keys)
    expect(errorsOf(regions, rest)[1]).toContain(message)
    const text = `version: 1\napp: papi\nstart: node server.js\nregions:\n${regions}\n${rest}`
    expect(codesOf(read(text))).toEqual(["C205"])
    expect(codesOf(read(text.replace("8101 }", "8101, gate: button }")))).toEqual([])
  })

  it("keeps one old instance in service during the bake by default", () => {
    const kept = (keys: string) => {
      const text = `version: 1\napp: papi\nstart: node server.js\nregions:\n  - { name: live, listen: 8102${keys} }\n`
      return policyOf(read(text)).regions[0]?.holdback
    }
    expect(kept(", size: 2")).toBe(true)
    expect(kept("")).toBeUndefined()
    expect(kept(", size: 2, holdback: none")).toBeUndefined()
    expect(kept(", size: 2, compare: none")).toBeUndefined()
  })
})

it("a limit on a Prometheus byte metric accepts a bare number or a unit", () => {
  const maxOf = (max: string) => {
    const list = `list: { rss: { source: prom, query: "sum(process_resident_memory_bytes)", max: ${max} } }`
    const sources = `sources: { prom: { type: prometheus, url: "http://127.0.0.1:9090" } }`
    const text = short.replace("metrics: http", `metrics: { ${sources}, ${list} }`)
    return policyOf(read(text)).metrics.find(({ name }) => name === "rss")?.max
  }
  expect(maxOf("943718400")).toBe(900)
  expect(maxOf("900MB")).toBe(900)
})

describe("the router", () => {
  it("defaults to embedded, and can be set by the file or overridden by a pin", () => {
    const haproxy = `${short}router: haproxy\n`
    expect(policyOf(read(short)).router).toBe("embedded")
    expect(policyOf(read(haproxy)).router).toBe("haproxy")
    expect(policyOf(read(haproxy, "router: embedded\n")).router).toBe("embedded")
  })

  it("must be a supported value", () => {
    const found = read(`${short}router: envoy\n`)
    expect("problems" in found && found.problems[0]?.message).toBe(
      '"envoy" is not an allowed value. Valid values: embedded, haproxy, gateway, alb.',
    )
  })
})

describe("migrations", () => {
  const declared = `migrations: { paths: ["db/**"], contract: ["db/*_contract_*"], window: 24h, shared: ["orders"] }\n`

  it("declare shared-state files and a rollback window, and pins take precedence", () => {
    expect(policyOf(read(short)).migrations).toBeUndefined()
    const migrations = {
      paths: ["db/**"],
      contract: ["db/*_contract_*"],
      window: 86_400_000,
      shared: ["orders"],
    }
    expect(policyOf(read(short + declared)).migrations).toEqual(migrations)
    expect(policyOf(read(short + declared, `migrations: { paths: ["sql/**"] }\n`)).migrations?.paths).toEqual(
      ["sql/**"],
    )
  })

  it("warn about a missing window, an unused window and conflicting globs", () => {
    const warned = (text: string) => codesOf(read(short + text)).filter((code) => code === "C309")
    expect(warned(declared)).toEqual([])
    expect(warned(declared.replace("window: 24h, ", ""))).toEqual(["C309"])
    expect(warned(declared.replace(`contract: ["db/*_contract_*"], `, ""))).toEqual(["C309"])
    expect(warned(`${declared}rollback: { irreversible: ["db/**"] }\n`)).toEqual(["C309"])
    expect(codesOf(read(`${short}migrations: { window: 24h }\n`))).toContain("C102")
    expect(codesOf(read(`${short}migrations: { paths: ["a b"] }\n`))).toContain("C105")
  })
})

describe("the budget of a release", () => {
  const two = `${short}surge: { budget: 90m }\n`

  it("sets an instance-time budget and the action at its limit", () => {
    expect(policyOf(read(two)).surge).toEqual({ budget: 5_400_000, then: "release" })
    expect(policyOf(read(short)).surge).toBeUndefined()
    expect(codesOf(read(`${short}surge: { budget: 90 }\n`))).toContain("C103")
    expect(codesOf(read(`${short}surge: { budget: 90m, then: panic }\n`))).toContain("C102")
  })

  it("is warned of when nothing follows, or when it is spent before a release serves everywhere", () => {
    const warned = (text: string) => codesOf(read(text)).filter((code) => code === "C312")
    expect(warned(two)).toEqual([])
    expect(warned(`${two}run: { keep: 0 }\n`)).toEqual(["C312"])
    expect(warned(`${short}surge: { budget: 1s }\n`)).toEqual(["C312"])
  })
})

describe("planned failures", () => {
  const two = short.replace("listen: 8102,", "listen: 8102, size: 2,")
  const failures = (text: string) => policyOf(read(`${two}${text}\n`)).failures

  it("have a budget, a time range in a time zone, and a maximum age", () => {
    expect(failures("maxAge: 7d")).toEqual({ maxAge: 7 * 86_400_000 })
    expect(
      failures(`failures: { every: 24h, between: "09:00-16:30", days: Fri-Mon, zone: Europe/Berlin }`),
    ).toEqual({
      every: 86_400_000,
      between: { from: 540, until: 990, days: [5, 6, 0, 1], zone: "Europe/Berlin" },
    })
    const out = two.replace("size: 2", "size: 2, failures: false")
    expect(policyOf(read(`${out}failures: { every: 24h }\n`)).regions[1]?.failures).toBe(false)
  })

  it("support periodic drills of each production region", () => {
    const drill = (text: string) => policyOf(read(`${two}${text}\n`)).drill
    expect(drill("drill: { every: 7d }")).toEqual({ every: 7 * 86_400_000 })
    expect(drill(`drill: { every: 7d, days: Sat }`)?.between).toMatchObject({
      from: 0,
      until: 1440,
      days: [6],
    })
    expect(codesOf(read(`${two}drill: { every: 1m }\n`))).toEqual(["C311"])
    expect(codesOf(read(`${two}drill: { every: 7d, between: "16:00-09:00" }\n`))).toEqual(["C105"])
    const sandbox = two.replace("gate: button", "traffic: none, gate: button")
    expect(codesOf(read(`${sandbox}drill: { every: 7d }\n`))).toEqual(["C310"])
  })

  it("reject invalid frequencies, hours and zones, and warn if they can never run", () => {
    const codes = (text: string) => codesOf(read(`${two}${text}\n`))
    expect(codes("failures: { every: 5s }")).toEqual(["C311"])
    expect(codes("maxAge: 10s")).toEqual(["C311"])
    expect(codes(`failures: { every: 24h, between: "16:00-09:00" }`)).toEqual(["C105"])
    expect(codes(`failures: { every: 24h, between: "9-16" }`)).toEqual(["C105"])
    expect(codes(`failures: { every: 24h, zone: Mars }`)).toEqual(["C105"])
    expect(codes(`failures: { between: "09:00-16:00" }`)).toEqual(["C102"])
    expect(codesOf(read(`${short}failures: { every: 24h }\n`))).toEqual(["C310"])
  })
})

describe("a ramp", () => {
  const production = "{ name: production, listen: 8102, gate: button }"
  const ramped = (keys: string) =>
    short.replace(production, `{ name: production, listen: 8102, gate: button, ${keys} }`)
  const first = (found: Read) => ("problems" in found ? found.problems[0] : undefined)

  it("is a canary with automatic weights and a default budget of five failures per minute", () => {
    const { strategy, weights, ramp, compare } = policyOf(read(ramped("ramp: adaptive"))).regions[1] ?? {}
    expect(strategy).toBe("canary")
    expect(weights).toEqual([0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1])
    expect(ramp).toEqual({ harm: 5 })
    expect(compare?.for).toBe(300_000)
    expect(policyOf(read(ramped('ramp: { harm: "0.5/min" }'))).regions[1]?.ramp).toEqual({ harm: 0.5 })
    expect(policyOf(read(short)).regions[1]).not.toHaveProperty("ramp")
  })

  it("is rejected with explicit weights, another strategy or no budget", () => {
    const weights = first(read(ramped("canary: [5%, 100%], ramp: adaptive")))
    expect([weights?.code, weights?.line]).toEqual(["C207", 6])
    expect(weights?.column).toBe(
      (ramped("canary: [5%, 100%], ramp: adaptive").split("\n")[5]?.indexOf("ramp:") ?? 0) + 1,
    )
    expect(first(read(ramped("strategy: immutable, ramp: adaptive")))?.message).toBe(
      "ramp chooses weights automatically and cannot be combined with strategy: immutable; remove one of them",
    )
    expect(first(read(ramped("ramp: { harm: 0/min }")))?.message).toBe(
      '"0/min" is not a positive rate per minute such as 5/min.',
    )
  })

  it("is rejected without an error metric or with another judge", () => {
    const text = ramped("ramp: adaptive")
    expect(first(read(text.replace("metrics: http", "metrics: none")))?.message).toContain("error-proportion")
    expect(first(read(`${text}judge: kayenta\n`))?.message).toContain("the sequential judge")
  })

  it("does not replace weights that the server pins", () => {
    const pinned = policyOf(
      read(ramped("ramp: adaptive"), "regions: { production: { canary: [5%, 100%] } }\n"),
    )
    expect(pinned.regions[1]?.weights).toEqual([0.05, 1])
    expect(pinned.regions[1]?.ramp).toBeUndefined()
  })
})

describe("early-access users", () => {
  const production = "{ name: production, listen: 8102, gate: button }"
  const region = (keys: string) =>
    read(short.replace(production, `{ name: production, listen: 8102, gate: button, ${keys} }`))

  it("are listed with their sticky key and selection function", () => {
    const [, found] = policyOf(
      region("sticky: { cookie: user, first: [anna, u-1], selection: sha256 }"),
    ).regions
    expect(found).toMatchObject({
      sticky: { by: "cookie", name: "user" },
      first: ["anna", "u-1"],
      selection: "sha256",
    })
    const [, byAddress] = policyOf(region("sticky: { by: address, first: [10.0.0.7] }")).regions
    expect(byAddress).toMatchObject({ sticky: { by: "address" }, first: ["10.0.0.7"] })
    expect(policyOf(read(short)).regions[1]).not.toHaveProperty("first")
  })

  it("are rejected without a sticky key or with an unknown selection function", () => {
    expect(region("sticky: { first: [anna] }")).toHaveProperty("problems")
    expect(region("sticky: { cookie: user, selection: dice }")).toHaveProperty("problems")
  })
})

describe("requests that wait for a swap", () => {
  const region = (hold: string) =>
    read(short.replace("gate: button }", `gate: button, holdRequests: ${hold} }`))

  it("wait only if the region configures it, up to a limit", () => {
    expect(policyOf(region("200ms")).regions[1]?.holdRequests).toBe(200)
    expect(policyOf(read(short)).regions[1]).not.toHaveProperty("holdRequests")
    expect(codesOf(region("4s"))).toEqual(["C208"])
  })
})

describe("host names", () => {
  const region = (keys: string) =>
    `version: 1\napp: shop\nstart: node .\nregions:\n  - { name: a, ${keys} }\n`

  it("can replace a listen address, and are normalized to lowercase ASCII", () => {
    const [first] = policyOf(read(region("host: [Shop.example.com, münchen.example]"))).regions
    expect(first?.hosts).toEqual(["shop.example.com", "xn--mnchen-3ya.example"])
    expect(first?.listen).toBe("127.0.0.1:0")
    expect(policyOf(read(region("host: a.test, listen: 8101"))).regions[0]?.listen).toBe("127.0.0.1:8101")
  })

  it("are rejected with a port, as duplicates, or with HAProxy", () => {
    expect(codesOf(read(region('host: "a.test:80"')))).toEqual(["C105"])
    expect(codesOf(read(region("host: 1.2.3.400")))).toEqual(["C105"])
    expect(codesOf(read(region("host: [a.test, A.test]")))).toEqual(["C203"])
    const both = `${region("host: a.test")}  - { name: b, host: A.test }\n`
    expect(codesOf(read(both))).toEqual(["C203"])
    expect(read(`${region("host: a.test")}router: haproxy\n`)).toHaveProperty("problems")
  })
})

describe("keys that HAProxy cannot fulfil", () => {
  const keys = "sticky: { cookie: user, selection: hash }, mirror: { from: sandbox, headers: [x-tenant] }"
  const region = short.replace("gate: button }", `gate: button, ${keys} }`)

  it("is a warning for each key, where HAProxy is chosen, by the file or by the server", () => {
    const warned = read(`${region}router: haproxy\n`)
    expect(codesOf(warned)).toEqual(["C209", "C209"])
    const errorsOf = "warnings" in warned ? warned.warnings.map(({ message }) => message) : []
    expect(errorsOf).toEqual([
      expect.stringContaining("sha256"),
      expect.stringContaining("headers; remove headers"),
    ])
    expect(codesOf(read(region, "router: haproxy\n"))).toEqual(["C209", "C209"])
    expect(codesOf(read(region))).toEqual([])
    expect(codesOf(read(`${short}router: haproxy\n`))).toEqual([])
  })
})

describe("keys that the gateway of a cluster cannot fulfil", () => {
  const region = (keys: string) =>
    `${short.slice(0, short.indexOf("regions:"))}router: gateway\nregions:\n  - { name: a, ${keys} }\n`

  it("are errors only for regions routed through the gateway", () => {
    const served = "host: a.test"
    expect(codesOf(read(region(served)))).toEqual([])
    for (const key of ["listen: 8101", "sticky: address", "holdRequests: 100ms"])
      expect(read(region(`${served}, ${key}`))).toMatchObject({ problems: [{ code: "C209" }] })
    const elsewhere = `${region(served)}  - { name: b, listen: 8102, sticky: address }\n`
    expect(codesOf(read(elsewhere))).toEqual([])
  })

  it("produce a warning if no region has a host", () => {
    const errorsOf = read(region("listen: 8101"))
    expect("warnings" in errorsOf && errorsOf.warnings[0]?.message).toContain("no region sets host")
  })
})

describe("keys that the server pins", () => {
  it("keeps a gate that a commit dropped", () => {
    const dropped = short.replace(", gate: button", "")
    expect(policyOf(read(dropped)).regions[1]?.gate).toBeUndefined()
    const pinned = policyOf(read(dropped, "regions:\n  production: { gate: button }\n"))
    expect(pinned.regions[1]?.gate).toBeDefined()
  })

  it("wins over autonomy, decisions and locks of the file", () => {
    const bold = `${short}autonomy: { default: auto, rollback: manual }\nlock: { on: [] }\ndecisions:\n  default: advance\n  rules:\n    - { id: D1, when: {}, then: advance }\n`
    const pins =
      "autonomy: { default: manual, rollback: auto }\nlock: { on: [rollback] }\ndecisions:\n  default: hold\n  rules:\n    - { id: P1, when: { any: worse }, then: rollback }\n"
    const policy = policyOf(read(bold, pins))
    expect(policy.autonomy).toMatchObject({ advance: "manual", rollback: "auto" })
    expect(policy.lock.on).toEqual(["rollback"])
    expect(policy.decisions.rules.map(({ id }) => id)).toEqual(["P1"])
  })

  it("rejects a commit that renames a pinned region away", () => {
    const renamed = short.replace("name: production", "name: prod")
    expect(codesOf(read(renamed, "regions:\n  production: { gate: button }\n"))).toEqual(["C206"])
  })

  it("reports its own errors with their position", () => {
    const found = read(short, "regions:\n  production: { gaet: button }\n")
    expect("problems" in found && found.problems[0]).toMatchObject({
      file: "the server's policy",
      code: "C101",
      line: 2,
    })
  })
})

describe("the decision table of a file", () => {
  const table = (rules: string, rest = "  default: hold\n") => `${short}decisions:\n${rest}  rules:\n${rules}`

  it("without a default reports the number of unmatched cases and an example", () => {
    const found = read(table("    - { id: D1, when: { all: ok }, then: advance }\n", ""))
    expect(codesOf(found)).toEqual(["C302"])
    const [warning] = "warnings" in found ? found.warnings : []
    expect(warning?.message).toMatch(/\d+ of \d+ cases match no rule .* for example: .*worse/)
  })

  it("that repeats itself is warned of, not refused", () => {
    const rules =
      "    - { id: D1, when: { any: worse }, then: rollback }\n    - { id: D2, when: { critical: worse }, then: rollback }\n    - { id: D3, when: { all: ok }, then: advance }\n"
    expect(codesOf(read(table(rules)))).toEqual(["C307"])
  })
})

describe("metrics from outside", () => {
  const withMetrics = (metrics: string) => read(short.replace("metrics: http", `metrics:\n${metrics}`))
  const metricOf = (metrics: string) => policyOf(withMetrics(metrics)).metrics.at(-1)
  const migrations = (metrics: string): string => {
    const found = withMetrics(metrics)
    return "problems" in found
      ? found.problems.map(({ code, line, message }) => `${code} line ${line}: ${message}`).join("\n")
      : "it is valid"
  }

  it("can come from Prometheus, scraping, JSON or pushes", () => {
    expect(
      metricOf(
        "  sources: { prom: { type: prometheus, url: 'http://p:9090', every: 30s } }\n  list:\n    queue: { source: prom, query: queue }",
      ),
    ).toMatchObject({
      kind: "gauge",
      source: { type: "prometheus", url: "http://p:9090", query: "queue", every: 30_000 },
    })
    expect(
      metricOf(
        `  sources: { pages: { type: scrape } }\n  list:\n    checkout: { source: pages, kind: error-proportion, query: requests_total, bad: 'requests_total{code=~"5.."}' }`,
      ),
    ).toMatchObject({
      kind: "error-proportion",
      source: {
        type: "scrape",
        path: "/metrics",
        query: "requests_total",
        bad: 'requests_total{code=~"5.."}',
      },
    })
    expect(
      metricOf(
        `  sources: { bi: { type: json, url: 'https://bi/\${instance}', time: at } }\n  list:\n    orders: { source: bi, kind: events, query: data.0.orders, worse: down }`,
      ),
    ).toMatchObject({ kind: "events", source: { type: "json", query: "data.0.orders", time: "at" } })
    expect(metricOf("  list:\n    orders: { source: push, kind: events }")).toMatchObject({
      kind: "events",
      source: { type: "push" },
    })
  })

  it("can use a stored key and poll complete intervals once per minute", () => {
    const datadog = (more: string, query: string) =>
      `  sources: { d: { type: datadog, url: 'https://api.datadoghq.eu'${more} } }\n  list:\n    a: { source: d, kind: events, query: '${query}' }`
    const query = `sum:orders{instance IN (\${instance})} by {instance}.as_count()`
    expect(metricOf(datadog(", key: ours", query))?.source).toEqual({
      type: "system",
      system: "datadog",
      url: "https://api.datadoghq.eu",
      key: "ours",
      query,
      every: 60_000,
      delay: 30_000,
    })
    expect(metricOf(datadog(", key: ours, every: 2m, delay: 1m", query))?.source).toMatchObject({
      every: 120_000,
      delay: 60_000,
    })
    expect(migrations(datadog("", query))).toMatch(/needs key/)
    expect(migrations(datadog(", key: ours, delay: 6m", query))).toMatch(/must be 5m/)
    expect(migrations(datadog(", key: ours, every: 5s", query))).toMatch(/one value every 10s/)
    expect(migrations(datadog(", key: ours", query.replace("by {instance}", "")))).toMatch(
      /one series per instance/,
    )
    expect(migrations(datadog(", key: ours", query.replace(".as_count()", "")))).toMatch(/; append .as_count/)
    expect(migrations(datadog(", key: ours", "sum:orders{*} by {host}.as_count()"))).toMatch(
      /filter by instance; add \${instance} to it/,
    )
  })

  it("can use InfluxDB and New Relic queries limited to the interval", () => {
    const of = (source: string, query: string, kind = "events") =>
      `  sources: { s: { url: 'https://x.example', ${source} } }\n  list:\n    a: { source: s, kind: ${kind}, query: "${query}" }`
    const influxdb = "type: influxdb, database: papi"
    const influxql = `SELECT sum(n) FROM orders WHERE instance =~ /^(\${instance})$/ AND \${time} GROUP BY instance`
    expect(metricOf(of(influxdb, influxql))?.source).toMatchObject({ system: "influxdb", database: "papi" })
    expect(migrations(of(influxdb, influxql.replace(" GROUP BY instance", "")))).toMatch(
      /one series per instance/,
    )
    expect(migrations(of(influxdb, influxql.replace(`AND \${time} `, "")))).toMatch(/filter by time/)
    const newrelic = "type: newrelic, account: 12, key: nr"
    const nrql = `SELECT count(*) FROM Order WHERE instance IN (\${instance}) FACET instance`
    expect(metricOf(of(newrelic, nrql))?.source).toMatchObject({ system: "newrelic", account: 12, key: "nr" })
    expect(migrations(of(newrelic, `${nrql} SINCE 1 day ago`))).toMatch(/remove SINCE/)
    expect(migrations(of(newrelic, nrql.replace(" FACET instance", "")))).toMatch(/one row per instance/)
    expect(
      migrations(of(newrelic.replace("account:", "every: 30s, account:"), nrql.replace("Order", "Metric"))),
    ).toMatch(/values would be counted twice/)
    expect(metricOf(of(newrelic, nrql.replace("Order", "Metric"), "gauge"))?.kind).toBe("gauge")
  })

  it("come from lines of the instances' logs, without a declaration", () => {
    const of = (more: string) => `  list:\n    a: { source: log, ${more} }`
    const source = { type: "log", query: "payment * failed" }
    expect(metricOf(of("kind: events, query: payment * failed"))?.source).toEqual(source)
    expect(migrations(of("kind: events, query: '*'"))).toMatch(/add some literal text/)
    expect(migrations(of("query: x"))).toMatch(/which log does not support; use one of: events/)
  })

  it("come from CloudWatch, written as in the source of a dashboard", () => {
    const of = (query: string) =>
      `  sources: { c: { type: cloudwatch, url: 'https://monitoring.eu-west-1.amazonaws.com', key: aws } }\n  list:\n    a: { source: c, kind: events, query: '${query}' }`
    const query = `["Shop", "Orders", "instance", "\${instance}"]`
    expect(metricOf(of(query))?.source).toMatchObject({ system: "cloudwatch", query, delay: 180_000 })
    for (const wrong of [`"\${instance}"`, `["Shop", "Orders", "\${instance}"]`, `Shop \${instance}`])
      expect(migrations(of(wrong))).toMatch(/is not a valid metric; write \["Namespace", "Metric"/)
  })

  it("are rejected with a position and a fix", () => {
    expect(migrations("  list:\n    a: { source: prm, query: x }")).toMatch(
      /C202 line 9: unknown metrics source "prm"/,
    )
    expect(migrations("  sources: { prom: { type: prometheus } }")).toMatch(/C102 line 8: .* needs url/)
    expect(migrations("  sources: { pages: { type: scrape, url: 'http://x' } }")).toMatch(
      /does not support url; valid keys: type/,
    )
    expect(migrations("  sources: { p: { type: scrape } }\n  list:\n    a: { source: p }")).toMatch(
      /needs a `query`/,
    )
    expect(
      migrations("  sources: { p: { type: scrape } }\n  list:\n    a: { source: p, query: 'rate(x[5m])' }"),
    ).toMatch(/line 10: a: .*without functions/)
    expect(
      migrations(
        "  sources: { j: { type: json, url: 'http://x' } }\n  list:\n    a: { source: j, query: b }",
      ),
    ).toMatch(/must identify the instance/)
    expect(
      migrations(
        `  sources: { j: { type: json, url: 'http://x/\${instance}' } }\n  list:\n    a: { source: j, kind: latency-quantile, query: b }`,
      ),
    ).toMatch(/which json does not support; use one of/)
    expect(
      migrations(
        "  sources: { p: { type: prometheus, url: 'http://x' } }\n  list:\n    a: { source: p, kind: events, query: 'increase(x[1m])' }",
      ),
    ).toMatch(/events are counted repeatedly; use increase/)
    expect(
      migrations(
        "  sources: { p: { type: scrape } }\n  list:\n    a: { source: p, kind: error-proportion, query: x }",
      ),
    ).toMatch(/needs `bad`/)
    expect(migrations("  list:\n    a: { source: push, query: x }")).toMatch(
      /a pushed metric is not queried; remove `query` and `bad`/,
    )
  })
})

describe("the guides", () => {
  it("show metrics that are valid as they stand", () => {
    const guide = readFileSync("docs/analysis/metrics.md", "utf8")
    const [business, policy] = [...guide.matchAll(/```yaml\n(metrics:[\s\S]*?)```/g)]
      .slice(1, 3)
      .map(([, shown = ""]) => policyOf(read(short.replace("metrics: http\n", shown))))
    expect(business?.metrics.filter(({ source }) => source.type === "visitors")).toHaveLength(2)
    expect(policy?.metrics.map(({ source }) => source.type)).toEqual(
      expect.arrayContaining(["router", "agent", "scrape", "prometheus", "json", "push"]),
    )
    expect(policy?.metrics.find(({ name }) => name === "memory")?.max).toBe(900)
  })

  it("show a choice of Kayenta's judge that is valid as it stands", () => {
    const guide = readFileSync("docs/advanced.md", "utf8")
    const shown = /```yaml\n(judge:[\s\S]*?)```/.exec(guide)?.[1]
    expect(policyOf(read(short + shown)).judge).toMatchObject({
      groups: { errors: 60 },
      metrics: { error_rate: { criticalIncrease: 2 } },
    })
  })

  it("accepts a bare number as a gauge limit, but requires a unit in a string", () => {
    const withMax = (max: string) =>
      read(short.replace("metrics: http", `metrics: { list: { queue: { source: push, max: ${max} } } }`))
    expect(policyOf(withMax("100")).metrics.at(-1)?.max).toBe(100)
    expect(codesOf(withMax("'100'"))).toEqual(["C104"])
  })
})

describe("the choice of a judge", () => {
  const withJudge = (judge: string) => read(`${short}judge: ${judge}\n`)
  it("is the built-in judge, or Kayenta with default or custom thresholds", () => {
    expect(policyOf(read(short)).judge).toBeUndefined()
    expect(policyOf(withJudge("sequential")).judge).toBeUndefined()
    expect(policyOf(withJudge("kayenta")).judge).toEqual({
      type: "kayenta",
      pass: 95,
      marginal: 75,
      groups: {},
      metrics: {},
    })
    expect(
      policyOf(
        withJudge(
          "{ type: kayenta, pass: 60, groups: { users: 40 }, metrics: { error_rate: { groups: [users], allowedIncrease: 1.1 } } }",
        ),
      ).judge,
    ).toMatchObject({
      pass: 60,
      marginal: 60,
      groups: { users: 40 },
      metrics: { error_rate: { allowedIncrease: 1.1 } },
    })
  })

  it("is warned of when a comparison is too short for Kayenta's fifty points", () => {
    const brief = short.replace("gate: button", "gate: button, compare: { for: 1m }")
    expect(codesOf(read(`${brief}judge: kayenta\n`))).toEqual(["C308"])
    expect(codesOf(read(brief))).toEqual([])
    expect(codesOf(withJudge("kayenta"))).toEqual([])
  })

  it("is rejected if its settings are inconsistent", () => {
    expect(codesOf(withJudge("kayentaa"))).toEqual(["C102"])
    expect(codesOf(withJudge("{ type: kayenta, pass: 60, marginal: 75 }"))).toEqual(["C202"])
    expect(codesOf(withJudge("{ type: kayenta, metrics: { errors: {} } }"))).toEqual(["C202"])
    expect(codesOf(withJudge("{ type: kayenta, groups: { users: 40 } }"))).toEqual(["C202"])
  })
})

describe("hooks", () => {
  const withHook = (hook: string) => read(`${short}hooks:\n  board: ${hook}\n`)

  it("apply to production regions by default", () => {
    const { hooks } = policyOf(
      read(`${short}hooks:
  board: { at: before-build, ask: change-board }
  warm: { at: before-traffic, run: ./warm.sh }
  purge: { at: after-success, ask: "https://cdn.example/purge", timeout: 5s, regions: [sandbox] }
`),
    )
    expect(hooks).toEqual([
      { name: "board", stage: "before-build", timeout: 20_000, webhook: "change-board" },
      {
        name: "warm",
        stage: "before-traffic",
        timeout: 300_000,
        command: "./warm.sh",
        regions: ["production"],
      },
      {
        name: "purge",
        stage: "after-success",
        timeout: 5_000,
        webhook: "https://cdn.example/purge",
        regions: ["sandbox"],
      },
    ])
  })

  it.each([
    ["{ at: before-traffic }", "a hook needs exactly one of webhook"],
    ["{ at: before-traffic, ask: board, run: ./board.sh }", "a hook needs exactly one of webhook"],
    ["{ at: before-build, run: ./board.sh }", "a hook cannot use run before the build"],
    [
      "{ at: before-build, ask: board, regions: [production] }",
      "regions does not apply to a build hook; remove it",
    ],
    ["{ at: after-success, ask: board, timeout: 2h }", 'timeout must be between 1s and 1h, not "2h"'],
    ["{ at: after-success, ask: board, regions: [prodution] }", 'unknown region "prodution". Did you mean'],
    ["{ at: before-trafic, ask: board }", "before-traffic"],
  ])("are rejected with a fix: %s", (hook, message) => {
    const found = withHook(hook)
    expect("problems" in found && found.problems.map((problem) => problem.message).join()).toContain(message)
  })
})
