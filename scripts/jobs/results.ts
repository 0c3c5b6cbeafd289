import { globSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Job } from "./job.ts"

export type FileResult = { readonly outcome: "passed" | "failed" | "skipped"; readonly seconds: number }

export type Result = FileResult & {
  readonly job: string
  /** The commit that was tested, with the suffix `.modified` if the checkout differed from it. */
  readonly commit: string
  /** Each file that Vitest ran. */
  readonly files: Readonly<Record<string, FileResult>>
}

export const resultsFolderOf = (run: string): string => join("test-results", run)

/** The path of a job's result and log, without an extension. */
export const pathOf = (folder: string, job: string): string => join(folder, job.replaceAll(/[^\w.]+/g, "-"))

/** An interruption leaves the whole result or none. */
export function saveResult(folder: string, result: Result): void {
  const path = pathOf(folder, result.job)
  mkdirSync(folder, { recursive: true })
  writeFileSync(`${path}.new`, `${JSON.stringify(result, undefined, 2)}\n`)
  renameSync(`${path}.new`, `${path}.json`)
}

export const readResults = (folder: string): readonly Result[] =>
  globSync("*.json", { cwd: folder }).map((name) => JSON.parse(readFileSync(join(folder, name), "utf8")))

/** The jobs that a continued run still has to run. A failure stands, so that repeating the command cannot hide it. */
export const unfinished = (
  jobs: readonly Job[],
  results: readonly Result[],
  commit: string,
): readonly Job[] => without(jobs, results, commit, ["passed", "failed"])

/** The jobs that have not passed on this commit. A release requires that there is none. */
export const unproven = (jobs: readonly Job[], results: readonly Result[], commit: string): readonly Job[] =>
  without(jobs, results, commit, ["passed"])

function without(
  jobs: readonly Job[],
  results: readonly Result[],
  commit: string,
  outcomes: readonly Result["outcome"][],
): readonly Job[] {
  const done = results.filter((result) => result.commit === commit && outcomes.includes(result.outcome))
  return jobs.filter(({ name }) => !done.some(({ job }) => job === name))
}
