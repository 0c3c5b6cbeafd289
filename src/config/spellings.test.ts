import { Value } from "typebox/value"
import { describe, expect, it } from "vitest"
import { parse } from "yaml"
import type { Policy } from "../core/model/policy.ts"
import { readPolicy } from "./read-policy.ts"
import { FileSchema } from "./schema.ts"

const file = (more = "", region = ""): string =>
  `version: 1
app: papi
start: node server.js
regions:
  - { name: sandbox, listen: 8101 }
  - { name: production, listen: 8102, gate: button${region} }
metrics: http
${more}`
const read = (text: string) => readPolicy(text, { file: "immunity.yaml" })
const policyOf = (text: string): Policy => {
  const found = read(text)
  if ("problems" in found) throw new Error(found.problems.map(({ message }) => message).join("\n"))
  return found.policy
}
/** `line:column message` of each error and warning. */
const errorsOf = (text: string): readonly string[] => {
  const found = read(text)
  const problems = "problems" in found ? found.problems : found.warnings
  return problems.map(({ line, column, message }) => `${line}:${column} ${message}`)
}
const last = (text: string) => policyOf(text).regions.at(-1)

describe("a duration", () => {
  it.each([
    ["1h30m", 5_400_000],
    ["1h 30m", 5_400_000],
    ["1.5 hours", 5_400_000],
    ["5 minutes", 300_000],
    ["5 Min", 300_000],
    ["30 sec", 30_000],
    ["1 second", 1_000],
    ["250 milliseconds", 250],
    ["1m500ms", 60_500],
    ["2 days", 172_800_000],
    ["1w", 604_800_000],
    ["0", 0],
  ])("may be written as %s", (written, ms) => {
    expect(last(file("", `, bake: ${written}`))?.bake).toBe(ms)
  })

  it.each([
    ["30", "30 is not a duration such as 30s, 5m, 1h30m. Write 30s for seconds, 30m for minutes."],
    ["5M", '"5M" is not a duration such as 30s, 5m, 1h30m. Write 5m.'],
    ["'1,5 h'", '"1,5 h" is not a duration such as 30s, 5m, 1h30m. Write 1.5h.'],
    ["5 mintes", '"5 mintes" is not a duration such as 30s, 5m, 1h30m. Write 5m.'],
    ["soon", '"soon" is not a duration such as 30s, 5m, 1h30m.'],
    ["true", "true is invalid: must be text or a number"],
  ])("that is ambiguous or invalid is rejected with a fix: %s", (written, message) => {
    expect(errorsOf(file("", `, pause: ${written}`))).toEqual([`6:60 ${message}`])
  })
})

describe("an amount of memory", () => {
  it.each([
    ["256MB", 256],
    ["256M", 256],
    ["300Mi", 300],
    ["300 MiB", 300],
    ["512m", 512],
    ["1Gi", 1_024],
    ["1.5GB", 1_536],
    ["268435456", 256],
  ])("may be written as %s", (written, mebibytes) => {
    expect(policyOf(file(`run: { memory: ${written} }`)).run.memory).toBe(mebibytes * 1024 ** 2)
  })

  it("needs a unit if a bare number could mean megabytes", () => {
    expect(errorsOf(file("run: { memory: 256 }"))).toEqual([
      "8:16 256 needs a unit: write 256MB for megabytes.",
    ])
  })

  it("limits a metric in the same spellings, but for those that could count millions", () => {
    const withMax = (max: string) =>
      file().replace(
        "metrics: http",
        `metrics: { list: { rss: { source: push, kind: gauge, max: ${max} } } }`,
      )
    const maxOf = (max: string) => policyOf(withMax(max)).metrics.find(({ name }) => name === "rss")?.max
    expect(["300MB", "300Mi", "1.5GB", "1GiB", "512KB"].map(maxOf)).toEqual([300, 300, 1_536, 1_024, 0.5])
    expect(["2s", "2 seconds", "250 ms"].map(maxOf)).toEqual([2_000, 2_000, 250])
    expect(errorsOf(withMax("300M"))[0]).toContain('"300M" needs a unit')
  })
})

describe("the environment", () => {
  it("preserves the source text of numbers and booleans", () => {
    const env = `run:
  env:
    PORT: 8080
    DEBUG: true
    RELEASE: 1.10
    MASK: 0x10
    ZIP: 01234
    ID: 12345678901234567890
    QUOTED: "1.10"
    ANSWER: no
`
    expect(policyOf(file(env)).run.env).toEqual({
      PORT: "8080",
      DEBUG: "true",
      RELEASE: "1.10",
      MASK: "0x10",
      ZIP: "01234",
      ID: "12345678901234567890",
      QUOTED: "1.10",
      ANSWER: "no",
    })
  })

  it("reports what to write for a variable without a value", () => {
    expect(errorsOf(file("run: { env: { PORT: } }"))[0]).toContain(
      'the value is empty; expected a string, number or boolean (use "" for an empty value)',
    )
  })
})

describe("the weights of a canary", () => {
  it.each([
    ["[5%, 25%, 100%]", [0.05, 0.25, 1]],
    ["[5, 25, 100]", [0.05, 0.25, 1]],
    ["5%", [0.05, 1]],
    ["5", [0.05, 1]],
  ])("may be written as %s", (written, weights) => {
    expect(last(file("", `, canary: ${written}`))).toMatchObject({ strategy: "canary", weights })
  })

  it("are rejected where a number could be a share or a percentage", () => {
    expect(errorsOf(file("", ", canary: 0.05"))[0]).toContain(
      "0.05 is not a percentage such as 5%. Write 0.05% or 5%.",
    )
    expect(errorsOf(file("", ", canary: [0.05, 0.25, 1]"))[0]).toContain("Write 0.05% or 5%.")
    expect(errorsOf(file("", ", canary: [5, 25]"))[0]).toContain(
      "canary weights must increase and end at 100%",
    )
  })
})

describe("the address of a region", () => {
  it.each([
    ["8102", "127.0.0.1:8102"],
    ['"8102"', "127.0.0.1:8102"],
    ["localhost:8102", "127.0.0.1:8102"],
    ["127.0.0.1:8102", "127.0.0.1:8102"],
    ['":8102"', "0.0.0.0:8102"],
    ['"*:8102"', "0.0.0.0:8102"],
  ])("may be written as %s", (written, listen) => {
    expect(last(file().replace("8102", written))?.listen).toBe(listen)
  })

  it("must be unique in any notation", () => {
    const clash = (written: string) => errorsOf(file().replace("8102", written))
    for (const written of ['"8101"', "localhost:8101", '":8101"'])
      expect(clash(written)).toEqual([expect.stringContaining('region "sandbox" already listens on')])
    expect(clash('"127.0.0.1:70000"')[0]).toContain("is not a port such as 8101")
  })
})

describe("keys that several places share", () => {
  it("are merged as in Compose files, from keys that begin with x-", () => {
    const text = `version: 1
x-region: &region { size: 2, bake: 1h30m, canary: 5% }
x-env: &env { PORT: &port 8080, RELEASE: 1.10 }
x-release: &release 2.10
app: papi
start: node server.js
run: { env: { <<: *env, DEBUG: true, NEXT: *release } }
regions:
  - { <<: *region, name: sandbox, listen: 8101 }
  - { <<: *region, name: production, listen: *port, size: 3 }
`
    const { regions, run } = policyOf(text)
    expect(regions.map(({ size, bake }) => [size, bake])).toEqual([
      [2, 5_400_000],
      [3, 5_400_000],
    ])
    expect(run.env).toEqual({ PORT: "8080", RELEASE: "1.10", DEBUG: "true", NEXT: "2.10" })
    expect(errorsOf(text.replace("1h30m", "soon"))[0]).toContain('2:36 "soon" is not a duration')
  })

  it("support the maximum number of regions without exhausting memory", () => {
    const regions = Array.from({ length: 50 }, (_, i) => `  - { <<: *r, name: r${i}, listen: ${9_000 + i} }`)
    const many = `x-r: &r { size: 2 }\nversion: 1\napp: papi\nstart: node a.js\nregions:\n${regions.join("\n")}\n`
    expect(policyOf(many).regions).toHaveLength(50)
    const bomb = ["a", "b", "c", "d", "e"].map(
      (name, i, all) =>
        `x-${name}: &${name} [${Array.from({ length: 10 }, () => (i ? `*${all[i - 1]}` : 1))}]`,
    )
    expect(errorsOf(file(bomb.join("\n")))[0]).toContain("Excessive alias count")
    const merges = `x-a: &a { size: 2 }\nx-b: [${Array.from({ length: 501 }, () => "{ <<: *a }").join()}]\n`
    expect(errorsOf(file(merges))[0]).toContain(
      "the file uses more than 500 YAML aliases; write some of the values inline",
    )
  })
})

describe("a file as an editor saved it", () => {
  it("may have a byte order mark and CRLF line endings", () => {
    const text = file("build:\n  command: |\n    npm ci\n    npm run build\n")
    expect(policyOf(`\uFEFF${text.replaceAll("\n", "\r\n")}`)).toEqual(policyOf(text))
  })

  it("is rejected at the position of invalid UTF-8", () => {
    const latin1 = Buffer.from(file("test: echo Grüße\n"), "latin1").toString("utf8")
    expect(errorsOf(latin1)).toEqual([
      "8:14 a character here is not UTF-8 (it may be Latin-1 or Windows-1252): save the file as UTF-8",
    ])
    const inComment = Buffer.from(file("# Grüße\n"), "latin1").toString("utf8")
    expect(policyOf(inComment)).toEqual(policyOf(file()))
    const utf16 = Buffer.from(`\uFEFF${file()}`, "utf16le").toString("utf8")
    expect(errorsOf(utf16)).toEqual([expect.stringContaining("it may be UTF-16): save the file as UTF-8")])
  })

  it("is rejected with the cause where a character only looks like a space, a quotation mark or an indentation", () => {
    expect(errorsOf(file("run:\n\tdrain: 5s\n"))).toEqual([
      "9:1 YAML does not allow tabs for indentation; use spaces",
    ])
    expect(errorsOf(file("run:\n\tdrain: 5s\n  keep: 1\n"))).toEqual([
      "9:1 YAML does not allow tabs for indentation; use spaces",
    ])
    expect(errorsOf(file("run:\n  drain: 5s\n\tkeep: 1\n"))).toEqual([
      "10:1 YAML does not allow tabs for indentation; use spaces",
    ])
    expect(errorsOf(file("maxAge:\u00a07d\n")).join()).toContain(
      "This line contains a non-breaking space; replace it with a regular space",
    )
    expect(errorsOf(file("maxAge: “7d”\n")).join()).toContain("YAML does not treat “ as a quotation mark")
    expect(errorsOf(file().replace("node server.js", "“node server.js”"))).toEqual([
      expect.stringContaining("3:8 the shell does not treat this character as a quotation mark"),
    ])
    expect(errorsOf(file().replace("node server.js", "node\u00a0server.js"))).toEqual([
      expect.stringContaining("3:12 the shell does not treat this Unicode character as a space"),
    ])
  })

  it("gets only a warning if such characters may be intentional", () => {
    expect(errorsOf(file("test: npm test –verbose\n"))).toEqual([
      expect.stringContaining("8:16 this typographic dash"),
    ])
    expect(errorsOf(file("test: echo a – b\n"))).toEqual([])
    expect(errorsOf(file("drill: { every: 7d, days: Mon–Fri }\n"))[0]).toContain(
      "YAML does not treat – as a hyphen",
    )
    const printed = file("test: |\n  true\n  echo “Grüße”\n")
    expect(errorsOf(printed)).toEqual([
      expect.stringContaining("10:8 the shell does not treat this character as a quotation mark"),
    ])
    expect(policyOf(printed).tests[0]).toHaveProperty("command", "true\necho “Grüße”\n")
    expect(errorsOf(file("run: { env: { A: “b” } }"))).toEqual([
      '8:18 this typographic quotation mark becomes part of the value; replace it with "',
    ])
  })
})

it("a notification target is a URL or the name of a stored webhook", () => {
  const webhookIn = (webhook: string) =>
    policyOf(file(`notify: [{ webhook: "${webhook}" }]\n`)).notify[0]?.webhook
  expect(webhookIn("https://ops.example/a")).toBe("https://ops.example/a")
  expect(webhookIn("team-chat")).toBe("team-chat")
  expect(errorsOf(file("notify: [{ webhook: ops.example/a }]\n"))[0]).toContain(
    "is not an HTTP or HTTPS URL, or the name of a webhook stored on the server",
  )
  const [mail] = policyOf(file("notify: [{ mail: Team+x@example.com }]\n")).notify
  expect(mail).toMatchObject({ channel: "mail", webhook: "Team+x@example.com" })
  for (const wrong of ["team", "a@b.example, c@d.example", "a@b.example\\nBcc: c@d.example"])
    expect(errorsOf(file(`notify: [{ mail: "${wrong}" }]\n`))[0], wrong).toContain(
      "is not an email address such as",
    )
})

it("an editor that checks by the published schema accepts the same spellings", () => {
  const text = file(
    "x-more: [1]\nrun: { memory: 300Mi, drain: 1 minute, env: { PORT: 8080, DEBUG: true } }\n",
    ", canary: 5%, pause: 0, bake: 1h30m",
  ).replace("8101", '":8101"')
  expect(policyOf(text).run.drain).toBe(60_000)
  expect(Value.Errors(JSON.parse(JSON.stringify(FileSchema)), parse(text))).toEqual([])
})

it("suggests adding or removing quotes", () => {
  expect(errorsOf(file("", ', size: "2"'))[0]).toContain("must be a whole number: write 2 without quotes")
  expect(errorsOf(file("", ", failures: no"))[0]).toContain('"no" is invalid')
  expect(errorsOf(file("", ", sticky: { cookie: user, first: [4711] }"))[0]).toContain(
    'write it in quotes: "4711"',
  )
})
