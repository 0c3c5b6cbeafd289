import { globSync } from "node:fs"
import * as fc from "fast-check"
import { describe, expect, it } from "vitest"
import { readDurations, secondsOfFile } from "../../scripts/jobs/durations.ts"
import { allJobs } from "../../scripts/jobs/jobs.ts"
import { estimateSeconds, inStartingOrder } from "../../scripts/jobs/schedule.ts"
import { budgetSeconds, select } from "../../scripts/jobs/selection.ts"
import { faults } from "../faults/campaign/list.ts"
import { releasedCommits } from "../golden/exchanges/recordings.ts"
import { inPart } from "../support/part.ts"
import { job, namesOf } from "./job.fixture.ts"

const chosenFor = (...args: Parameters<typeof select>) => {
  const { fixed, changed, rotating } = select(...args)
  return [...fixed, ...changed, ...rotating]
}

const consecutive = (first: number, count: number) =>
  Array.from({ length: count }, (_, index) => first + index)

describe("the jobs of this checkout", () => {
  const jobs = allJobs()

  it("have every test file that npm test leaves out, under distinct names", () => {
    const files = globSync("{src,web,sim,conformance,test}/**/*.test.{ts,tsx}")
    const suffixed = files.filter((file) => /\.(slow|browser|system|cluster|suite)\./.test(file))
    expect(suffixed.length).toBeGreaterThan(100)
    expect(jobs.map(({ file }) => file)).toEqual(expect.arrayContaining(suffixed))
    expect(new Set(namesOf(jobs)).size).toBe(jobs.length)
  })

  it("have npm test, the journey and the upgrade from the newest release as their fixed part", () => {
    expect(namesOf(select(jobs, { number: 1, changedFiles: [] }).fixed)).toEqual([
      "npm test",
      "test/first-server/journey.suite.test.ts",
      `test/upgrade/upgrade.suite.test.ts --from ${releasedCommits.at(-1)}`,
    ])
  })

  it("are all chosen within one rotation and within the budget, even if every commit changes every folder", () => {
    const changedFiles = jobs.map(({ file }) => file)
    const { turnCount } = select(jobs, { number: 0, changedFiles })
    const runs = consecutive(1_234, turnCount).map((number) => chosenFor(jobs, { number, changedFiles }))
    const chosen = new Set(runs.flat())
    expect(namesOf(jobs.filter((one) => !chosen.has(one)))).toEqual([
      "test/analyze/crds.suite.test.ts",
      ...faults.map(({ id }) => `test/faults/campaign/main.ts --only ${id}`),
    ])
    const remedy = "a job is too long for CI; divide its file in scripts/jobs/jobs.ts"
    for (const run of runs) expect(estimateSeconds(run), remedy).toBeLessThanOrEqual(budgetSeconds)
  })
})

describe("the selection", () => {
  const fixed = job("npm test", 1_200, { inCi: "always", workers: 4 })

  it("keeps the budget and reaches every job, however many there are", async () => {
    const shape = fc.record({
      seconds: fc.integer({ min: 0, max: 1_200 }),
      workers: fc.integer({ min: 1, max: 4 }),
      usesBrowser: fc.boolean(),
      addsInterfaces: fc.boolean(),
    })
    await fc.assert(
      fc.property(fc.array(shape, { maxLength: 120, size: "max" }), fc.nat(), (shapes, first) => {
        const jobs = [
          fixed,
          ...shapes.map((one, index) => job(`src/a/${index}.slow.test.ts`, one.seconds, one)),
        ]
        const changedFiles = ["src/a/a.ts"]
        const { turnCount } = select(jobs, { number: first, changedFiles })
        const runs = consecutive(first, turnCount).map((number) => chosenFor(jobs, { number, changedFiles }))
        expect(new Set(runs.flat()).size).toBe(jobs.length)
        expect(Math.max(...runs.map(estimateSeconds))).toBeLessThanOrEqual(budgetSeconds)
      }),
      { numRuns: 4 },
    )
  })

  it("prefers the tests of changed folders, the closest first", () => {
    const related = [
      "src/backup/b.slow.test.ts",
      "src/backup/a.slow.test.ts",
      "test/backups/a.system.test.ts",
    ]
    const others = consecutive(0, 300).map((index) => `src/router/${index}.slow.test.ts`)
    const jobs = [fixed, ...[...others, ...related.toSorted()].map((file) => job(file, 120))]
    const changedFiles = [
      "README.md",
      "src/main.ts",
      "src/data/backup/restic.ts",
      "src/backup/b.slow.test.ts",
    ]
    for (const number of [1, 2, 3]) {
      const { changed, rotating } = select(jobs, { number, changedFiles })
      expect(namesOf(changed)).toEqual(related)
      expect(rotating.length).toBeGreaterThan(15)
      expect(rotating.length).toBeLessThan(others.length)
    }
  })

  it("does not depend on the order in which the files were found", () => {
    const jobs = [fixed, ...consecutive(0, 200).map((index) => job(`test/a/${index}.slow.test.ts`, 300))]
    const commit = { number: 7, changedFiles: [] }
    expect(new Set(chosenFor(jobs.toReversed(), commit))).toEqual(new Set(chosenFor(jobs, commit)))
  })
})

describe("the schedule", () => {
  it("starts with the fixed part, and continues with the longest job", () => {
    const jobs = [job("short", 1), job("long", 9), job("fixed", 2, { inCi: "always" })]
    expect(namesOf(inStartingOrder(jobs))).toEqual(["fixed", "long", "short"])
  })

  it.each([
    ["four workers are enough for both", { workers: 2 }, { workers: 2 }, 10],
    ["they need five workers", { workers: 3 }, { workers: 2 }, 20],
    ["one would abort the other's requests", { usesBrowser: true }, { addsInterfaces: true }, 20],
    ["both need the same thing alone", { exclusive: "port" }, { exclusive: "port" }, 20],
  ])("knows the duration of two jobs if %s", (_, one, other, seconds) => {
    expect(estimateSeconds([job("one", 10, one), job("other", 10, other)])).toBe(seconds)
  })
})

it("the duration of a file is its own, the sum of its parts, or an assumed one", () => {
  const durations = { "a.test.ts": 3, "b.test.ts --part 1/2": 4, "b.test.ts --part 2/2": 5 }
  expect(["a", "b", "c"].map((name) => secondsOfFile(`${name}.test.ts`, durations))).toEqual([3, 9, 180])
})

it("the record of durations has only numbers of seconds", () => {
  expect(Object.entries(readDurations()).filter(([, seconds]) => !Number.isInteger(seconds))).toEqual([])
})

it("the parts of a file have each of its cases once", () => {
  expect(["1/3", "2/3", "3/3"].map((part) => inPart([..."abcde"], part).join(""))).toEqual(["ad", "be", "c"])
  for (const part of ["0/3", "4/3", "two"]) expect(() => inPart([], part)).toThrow(`not "${part}"`)
})
