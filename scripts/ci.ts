// Runs the jobs that CI chooses for a commit.
import { rmSync } from "node:fs"
import { Command } from "commander"
import { exit } from "../src/lib/exit.ts"
import { readCommit, testedCommit } from "./jobs/history.ts"
import type { Job } from "./jobs/job.ts"
import { allJobs } from "./jobs/jobs.ts"
import { prepareMachine } from "./jobs/machine.ts"
import { asMinutes, printResult, printSummary } from "./jobs/report.ts"
import { type Result, resultsFolderOf } from "./jobs/results.ts"
import { runJobs } from "./jobs/run-jobs.ts"
import { estimateSeconds } from "./jobs/schedule.ts"
import { select } from "./jobs/selection.ts"

/** On a machine that is slower than the record, a job outside the fixed part starts only if it can end by then. */
const lastEndSeconds = 60 * 60

/** A job that still runs then has failed. CI itself is ended after 90 minutes, without a summary. */
const timeoutSeconds = 80 * 60

const program: Command = new Command("npm run suite -- ci")
  .option("--commit <commit>", "choose the jobs for this commit, and run them on this checkout", "HEAD")
  .option("--fixed", "run only the fixed part")
  .option("--list", "print the selection, and run nothing")
const options = program.parse().opts<{ commit: string; fixed?: true; list?: true }>()
const commit =
  readCommit(options.commit) ??
  program.error(`--commit must name a commit of this repository, not "${options.commit}"`, {
    exitCode: exit.usage,
  })

const jobs = allJobs()
const { fixed, changed, rotating, turnCount } = select(jobs, commit)
const groups = options.fixed
  ? { "The fixed part": fixed }
  : { "The fixed part": fixed, "For recent changes": changed, "In rotation": rotating }
const chosen = Object.values(groups).flat()

for (const [title, group] of Object.entries(groups)) {
  console.log(`${title}:`)
  for (const { name, seconds } of group) console.log(`${asMinutes(seconds).padStart(8)}  ${name}`)
}
console.log(
  `By test/durations.json, these ${chosen.length} jobs take ${asMinutes(estimateSeconds(chosen))}.\n`,
)
if (!options.list) process.exitCode = await run()

async function run(): Promise<number> {
  const folder = resultsFolderOf("ci")
  rmSync(folder, { recursive: true, force: true })
  using machine = prepareMachine(chosen)
  const results = await runJobs(chosen, {
    ...machine,
    folder,
    commit: testedCommit,
    timeout: AbortSignal.timeout(Math.max(0, Math.round(timeoutSeconds - process.uptime())) * 1_000),
    mayStart: ({ inCi, seconds }) => inCi === "always" || process.uptime() + seconds <= lastEndSeconds,
    onResult: (result) => printResult(folder, result),
  })
  if (machine.interruption.aborted) return exit.interrupted
  return printSummary(folder, results, remarksOn(results))
}

function remarksOn(results: readonly Result[]): readonly string[] {
  const isLeft = ({ name }: Job): boolean => !results.some(({ job }) => job === name)
  const left = jobs.filter(isLeft)
  const files = new Set(left.map(({ file }) => file))
  const never = jobs.filter(({ inCi }) => inCi === "never")
  return [
    ...chosen.filter(isLeft).map(({ name }) => `not started, because the time was used up: ${name}`),
    `The run took ${asMinutes(process.uptime())}. ${files.size} files were not run, or only in part (${left.length} of ${jobs.length} jobs).`,
    `Each job is chosen within ${turnCount} consecutive commits, except ${never.length} jobs of ${[...new Set(never.map(({ file }) => file))].join(" and ")}.`,
    `To run the same selection: npm run suite -- ci --commit ${commit.id}${options.fixed ? " --fixed" : ""}`,
    "To run everything: npm run suite -- all",
  ]
}
