import { readFileSync } from "node:fs"
import { stripVTControlCharacters } from "node:util"
import { exit } from "../../src/lib/exit.ts"
import { type FileResult, pathOf, type Result } from "./results.ts"

export const asMinutes = (seconds: number): string =>
  `${Math.floor(seconds / 60)}m ${String(Math.floor(seconds % 60)).padStart(2, "0")}s`

/** Prints one line, and the end of the log unless the job has passed. */
export function printResult(folder: string, { job, outcome, seconds }: Result): void {
  console.log(`${outcome.padEnd(7)} ${asMinutes(seconds).padStart(8)}  ${job}`)
  if (outcome !== "passed") printEndOfLog(folder, job, 150)
}

function printEndOfLog(folder: string, job: string, lineCount: number): void {
  const log = stripVTControlCharacters(readFileSync(`${pathOf(folder, job)}.log`, "utf8"))
  console.log(log.trimEnd().split("\n").slice(-lineCount).join("\n").replaceAll(/^/gm, "    | "))
}

/** Prints the longest jobs, those that have not passed, `remarks`, and the counts of files. Returns the exit code. */
export function printSummary(folder: string, results: readonly Result[], remarks: readonly string[]): number {
  console.log("\nThe longest jobs:")
  for (const { job, seconds } of results.toSorted((a, b) => b.seconds - a.seconds).slice(0, 10))
    console.log(`${asMinutes(seconds).padStart(8)}  ${job}`)
  console.log()
  for (const { job, outcome } of results.filter((result) => result.outcome !== "passed")) {
    console.log(`${outcome}: ${job}; its log is ${pathOf(folder, job)}.log`)
    // A CI service may keep only the end of the output, and none of the logs.
    printEndOfLog(folder, job, 40)
  }
  for (const remark of remarks) console.log(remark)

  const outcomes = results.flatMap(outcomesOf)
  const count = (outcome: FileResult["outcome"]): number => outcomes.filter((one) => one === outcome).length
  console.log(`files: ${count("passed")} passed, ${count("failed")} failed, ${count("skipped")} skipped`)
  return count("failed") > 0 ? exit.broken : count("skipped") > 0 ? exit.skipped : exit.ok
}

/** A job's own outcome counts if none of its files has it: it is a script, or it failed outside of its tests. */
function outcomesOf({ outcome, files }: Result): readonly FileResult["outcome"][] {
  const ofFiles = Object.values(files).map((file) => file.outcome)
  return ofFiles.includes(outcome) ? ofFiles : [...ofFiles, outcome]
}
