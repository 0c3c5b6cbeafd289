// Runs every job that has no result for this commit, or for the same product, yet.
// `npm run release` requires that all have passed.
import { existsSync } from "node:fs"
import { Command } from "commander"
import { exit } from "../src/lib/exit.ts"
import { readDurations, writeDurations } from "./jobs/durations.ts"
import { readTree, testedCommit } from "./jobs/history.ts"
import { allJobs } from "./jobs/jobs.ts"
import { prepareMachine } from "./jobs/machine.ts"
import { carriedOver, readRecord, recorded, writeRecord } from "./jobs/record.ts"
import { asMinutes, printResult, printSummary } from "./jobs/report.ts"
import { type Result, readResults, resultsFolderOf, unfinished, unproven } from "./jobs/results.ts"
import { runJobs } from "./jobs/run-jobs.ts"
import { estimateSeconds } from "./jobs/schedule.ts"

const program = new Command("npm run suite -- all")
  .argument("[words...]", "run only the jobs whose names contain one of these")
  .option(
    "--record",
    "write the outcomes to test/complete-run.json, and the durations to test/durations.json",
  )
  .parse()

const jobs = allJobs()
const words = program.args
for (const word of words)
  if (!jobs.some(({ name }) => name.includes(word)))
    program.error(`No job has "${word}" in its name. Give a part of a path, such as test/backups.`, {
      exitCode: exit.usage,
    })
const chosen = jobs.filter(({ name }) => words.length === 0 || words.some((word) => name.includes(word)))
const commit = testedCommit()
const folder = resultsFolderOf(commit)
// Uncommitted changes may differ from those of an earlier run.
const tree = commit.endsWith(".modified") ? undefined : readTree(commit)
const earlier = tree ? carriedOver(readRecord(), chosen, tree) : []
process.exitCode = await run()

async function run(): Promise<number> {
  const remaining = tree ? unfinished(chosen, [...readResults(folder), ...earlier], commit) : chosen
  console.log(
    `${remaining.length} of ${chosen.length} jobs are left for ${commit}, which take about ${asMinutes(estimateSeconds(remaining))}.`,
  )
  using machine = prepareMachine(remaining)
  await runJobs(remaining, {
    ...machine,
    folder,
    commit: testedCommit,
    onResult: (result) => printResult(folder, result),
  })
  if (program.opts().record) record(readResults(folder))
  if (machine.interruption.aborted) {
    console.log(`Interrupted. The results so far are in ${folder}; run the same command to continue.`)
    return exit.interrupted
  }

  const results = readResults(folder).filter(({ job }) => chosen.some(({ name }) => name === job))
  const code = printSummary(folder, results, [
    `The results are in ${folder}. A failed job is not run again for this commit while its result is there.`,
  ])
  if (code !== exit.ok || unproven(chosen, [...results, ...earlier], commit).length === 0) return code
  console.log(
    "The checkout changed during the run, so some results are not of this commit. Run the command again.",
  )
  return exit.broken
}

/** Also drops the entries of jobs and files that no longer exist. */
function record(results: readonly Result[]): void {
  if (tree) writeRecord(recorded(readRecord(), jobs, results, tree))
  const passed = results.filter(({ outcome }) => outcome === "passed")
  const mainFiles = passed.find(({ job }) => job === "npm test")?.files
  const isJob = (name: string): boolean => jobs.some((job) => job.name === name)
  writeDurations(
    Object.fromEntries([
      ...Object.entries(readDurations()).filter(([name]) => isJob(name) || (!mainFiles && existsSync(name))),
      ...Object.entries(mainFiles ?? {}).map(([file, { seconds }]) => [file, seconds]),
      ...passed.map(({ job, seconds }) => [job, seconds]),
    ]),
  )
}
