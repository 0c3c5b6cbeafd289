import { describe, expect, it } from "vitest"
import { carriedOver, recorded } from "../../scripts/jobs/record.ts"
import { job } from "./job.fixture.ts"

const jobs = [
  job("a", 1, { file: "test/a.test.ts" }),
  job("b", 1, { file: "src/b.test.ts" }),
  job("c", 1),
  job("d", 1),
  job("fixed", 1, { inCi: "always" }),
]
const files = { "src/main.ts": "1", "src/b.test.ts": "2", "test/a.test.ts": "3", "README.md": "4" }
const tree = (commit: string, changes = {}) => ({
  commit,
  files: new Map(Object.entries({ ...files, ...changes })),
})
const result = (name: string, outcome: "passed" | "failed", commit = "abc") => ({
  job: name,
  commit,
  outcome,
  seconds: 1,
  files: {},
})
const passes = ["a", "b", "fixed"].map((name) => result(name, "passed"))
const record = recorded(
  {},
  jobs,
  [...passes, result("c", "failed"), result("d", "passed", "abc.modified")],
  tree("abc"),
)

describe("the record of the complete run", () => {
  it("has every job, and credits none during which the checkout changed", () => {
    expect(Object.values(record).map(({ outcome }) => outcome)).toEqual([
      "passed",
      "passed",
      "failed",
      "not run",
      "passed",
    ])
  })

  it("keeps an outcome until its job has run again", () => {
    expect(recorded(record, jobs, [result("c", "passed", "def")], tree("def"))).toEqual({
      ...record,
      c: expect.objectContaining({ outcome: "passed", commit: "def" }),
    })
  })

  it.each([
    [{ "README.md": "5" }, ["a", "b"]],
    [{ "src/b.test.ts": "5" }, ["a"]],
    [{ "src/main.ts": "5" }, []],
    [{ "package-lock.json": "5" }, []],
  ])("after the change %j, still proves %j", (changes, names) => {
    expect(carriedOver(record, jobs, tree("def", changes)).map((one) => one.job)).toEqual(names)
  })
})
