import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { describe, expect, it, onTestFinished, vi } from "vitest"
import { printSummary } from "../../scripts/jobs/report.ts"
import { type Result, readResults, unfinished, unproven } from "../../scripts/jobs/results.ts"
import { runJobs } from "../../scripts/jobs/run-jobs.ts"
import { livingAt } from "../../src/providers/compute/proc.ts"
import { testFolder } from "../../src/testing/folders.ts"
import { until } from "../../src/testing/wait.ts"
import { job, namesOf } from "./job.fixture.ts"

/** Jobs start in the order of their names. */
const script = (name: string, text: string, more = {}) =>
  job(name, 1, { command: ["sh", "-c", text], ...more })

function openRun() {
  const dir = testFolder()
  const interruption = new AbortController()
  const options = {
    folder: join(dir, "results"),
    env: { ...process.env, DIR: dir },
    interruption: interruption.signal,
    commit: () => "abc",
    onResult: () => undefined,
  }
  const written = (name: string) =>
    until(name, () => readFileSync(join(dir, name), "utf8").trim() || undefined)
  return { dir, options, interruption, written, results: () => readResults(options.folder) }
}

const outcomesOf = (results: readonly Result[]) =>
  Object.fromEntries(results.map(({ job, outcome }) => [job, outcome]))

describe("a run", () => {
  it("records each outcome, continues after a failure, and fails", async () => {
    const { options, results } = openRun()
    const jobs = [
      script("a", "exit 1", { workers: 4 }),
      script("b", "exit 77"),
      script("c", "kill -9 $$"),
      script("d", `echo '{"x":{"outcome":"passed"},"y":{"outcome":"passed"}}' >$IMMUNITY_TEST_REPORT`),
    ]
    await runJobs(jobs, options)
    expect(outcomesOf(results())).toEqual({ a: "failed", b: "skipped", c: "failed", d: "passed" })

    const log = vi.spyOn(console, "log").mockImplementation(() => undefined)
    onTestFinished(() => log.mockRestore())
    const codeOf = (names: string) =>
      printSummary(
        options.folder,
        results().filter(({ job }) => names.includes(job)),
        [],
      )
    expect(["d", "bd", "abcd"].map(codeOf)).toEqual([0, 77, 1])
    expect(log).toHaveBeenLastCalledWith("files: 2 passed, 2 failed, 1 skipped")
  })

  it("continues after an interruption with the jobs that have neither passed nor failed", async () => {
    const { options, interruption, written, results } = openRun()
    const scripts = {
      a: "true",
      b: "exit 1",
      c: "exit 77",
      d: "sleep 600 & echo $! >$DIR/pid; wait",
      e: "true",
    }
    const jobs = Object.entries(scripts).map(([name, text]) => script(name, text, { workers: 4 }))
    const run = runJobs(jobs, options)
    const pid = Number(await written("pid"))
    interruption.abort()
    await run
    expect(livingAt(pid)).toBeUndefined()
    expect(namesOf(unfinished(jobs, results(), "abc"))).toEqual(["c", "d", "e"])
    expect(namesOf(unproven(jobs, results(), "abc"))).toEqual(["b", "c", "d", "e"])
    expect(unproven(jobs, results(), "another commit")).toEqual(jobs)
  })

  it("does not credit a commit with a job during which the checkout changed", async () => {
    const { dir, options, results } = openRun()
    const jobs = [script("a", "touch $DIR/changed")]
    await runJobs(jobs, { ...options, commit: () => (existsSync(join(dir, "changed")) ? "def" : "abc") })
    for (const commit of ["abc", "def"]) expect(unproven(jobs, results(), commit)).toEqual(jobs)
  })

  it("fails a job that runs past the timeout, even if it then exits with 0", async () => {
    const { options, written } = openRun()
    const timeout = new AbortController()
    const jobs = [script("a", "trap 'exit 0' TERM; echo yes >$DIR/started; while sleep 1; do true; done")]
    const run = runJobs(jobs, { ...options, timeout: timeout.signal })
    await written("started")
    timeout.abort()
    expect(outcomesOf(await run)).toEqual({ a: "failed" })
  })

  it("has no result for a job that may not start", async () => {
    const { options } = openRun()
    const jobs = [script("a", "true"), script("b", "exit 1")]
    const results = await runJobs(jobs, { ...options, mayStart: ({ name }) => name === "a" })
    expect(outcomesOf(results)).toEqual({ a: "passed" })
  })

  it("gives jobs that run together different workers", async () => {
    const { options, written } = openRun()
    const text = (own: string, other: string) =>
      `echo $IMMUNITY_TEST_WORKER >$DIR/${own}; until [ -e $DIR/${other} ]; do sleep 0.05; done`
    await runJobs([script("a", text("a", "b")), script("b", text("b", "a"))], options)
    expect([await written("a"), await written("b")]).toEqual(["1", "2"])
  })
})
