import { expect, it } from "vitest"
import { printProblems } from "./problem.ts"
import { pinsProblem, readPolicy } from "./read-policy.ts"

const top = "version: 1\napp: papi\nstart: node server.js\n"
const good = `${top}regions:\n  - { name: prod, listen: 8101, gate: button }\n`

/** `line:column message` of each error. */
const errorsOf = (text: string): readonly string[] => {
  const read = readPolicy(text, { file: "immunity.yaml" })
  const problems = "problems" in read ? read.problems : []
  return problems.map(({ line, column, message }) => `${line}:${column} ${message}`)
}

it.each([
  {
    what: "an empty file",
    text: "",
    says: "1:1 the file is empty",
  },
  { what: "a comment alone", text: "# soon\n", says: "1:1 the file is empty" },
  {
    what: "a sentence",
    text: "hello\n",
    says: '1:1 "hello" is invalid: must be a mapping of keys to values',
  },
  {
    what: "a version of tomorrow",
    text: good.replace("version: 1", "version: 2"),
    says: "1:10 2 is invalid: must be 1",
  },
  { what: "a list that is none", text: `${top}regions: 5\n`, says: "5 is invalid: must be a list" },
  {
    what: "a number as a command",
    text: good.replace("node server.js", "5"),
    says: "5 is invalid: must be text",
  },
  {
    what: "a size below one",
    text: good.replace("gate", "size: 0, gate"),
    says: "0 is invalid: must be at least 1",
  },
  {
    what: "a port that is none",
    text: good.replace("8101", "70000"),
    says: "70000 is invalid: must be at most 65535",
  },
  {
    what: "a second document",
    text: `${good}---\nmore: 1\n`,
    says: "6:1 only one YAML document is allowed; remove this ---",
  },
  { what: "a key given twice", text: `${good}app: shop\n`, says: "6:1 duplicate key" },
  { what: "a tab", text: "\tversion: 1\n", says: "1:1 YAML does not allow tabs for indentation" },
  {
    what: "a trap",
    text: `${good}__proto__: { a: 1 }\n`,
    says: "6:1 the key __proto__ is reserved",
  },
  { what: "one key that lacks", text: top, says: "1:1 regions is required" },
  {
    what: "several keys that lack",
    text: `${good}freeze: [{ cron: "* * *" }]\n`,
    says: "6:10 name, when, zone are required",
  },
  {
    what: "a notice without an address",
    text: `${good}notify: [{ on: [lock] }]\n`,
    says: "6:10 this target has no destination",
  },
  {
    what: "a notice with two addresses",
    text: `${good}notify: [{ webhook: a, slack: b }]\n`,
    says: "6:10 this target combines webhook and slack",
  },
  {
    what: "a choice of topics for a forge",
    text: `${good}notify: [{ github: a, on: [lock] }]\n`,
    says: "6:10 github always receives every commit status; remove `on`",
  },
  {
    what: "a choice of topics for CDEvents",
    text: `${good}notify: [{ cdevents: a, on: [lock] }]\n`,
    says: "6:10 cdevents always receives every deployment event",
  },
])("$what is reported with its position and without schema jargon", ({ text, says }) => {
  expect(errorsOf(text)).toEqual([expect.stringContaining(says)])
})

it("reports every unknown key", () => {
  const keys = Array.from({ length: 20 }, (_, i) => `x${i}`)
  const text = `${good}${keys.map((key) => `${key}: 1\n`).join("")}`
  expect(errorsOf(text)).toEqual(
    keys.map((key, i) => expect.stringContaining(`${6 + i}:1 unknown key "${key}"`)),
  )
  const pins = `{${keys.map((key) => `${key}: 1`).join()}}`
  expect(pinsProblem(pins)).toContain('unknown key "x0"')
})

it("rejects a file with more errors than can be reported", () => {
  const many = Array.from({ length: 5_000 }, (_, i) => `x${i}: 1\n`).join("")
  expect(errorsOf(`${good}${many}`)).toEqual([
    expect.stringContaining("1:1 this is not an Immunity configuration"),
  ])
})

it("errors are counted in good grammar", () => {
  const last = (text: string) => {
    const read = readPolicy(text, { file: "immunity.yaml" })
    return printProblems("problems" in read ? read.problems : read.warnings, text)
      .split("\n")
      .at(-1)
  }
  expect(last("")).toBe("1 error, 0 warnings")
  expect(last(good.replace("app: papi", "app: 5").replace("8101", "0"))).toBe("2 errors, 0 warnings")
  expect(last(good.replace(", gate: button", ", compare: none"))).toBe("0 errors, 1 warning")
})

it.each([
  ["signals: false", "must be none or a mapping such as { endpoints: … }"],
  ["run: { health: /up }", "must be none or a mapping such as { path: … }"],
  ["signals: { endpoint: false }", 'unknown key "endpoint"'],
  ["skewProtection: false", "must be none or a duration"],
  ["skewProtection: 5", "5m for minutes"],
  ["answers: { accept: [log TypeError: no total] }", "contains a colon in quotes"],
])("the error for %s names the fix", (line, fix) => {
  expect(errorsOf(`${good}${line}\n`)).toEqual([expect.stringContaining(fix)])
})
