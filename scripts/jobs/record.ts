// The record of the complete run, which takes hours. It is committed, so that the run can continue on another machine.
import { createHash } from "node:crypto"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Job } from "./job.ts"
import type { Result } from "./results.ts"

type Entry =
  | { readonly outcome: "not run" }
  | {
      readonly outcome: Result["outcome"]
      readonly commit: string
      /** A hash of the product and of the job's own file at that commit. */
      readonly source: string
      /** Why the job has not passed. Whoever has investigated it adds this. */
      readonly cause?: string
    }

/** The latest outcome of each job, by its name. */
export type RunRecord = Readonly<Record<string, Entry>>

/** A commit, with the object ID of each of its files. */
export type Tree = { readonly commit: string; readonly files: ReadonlyMap<string, string> }

const path = join(import.meta.dirname, "../../test/complete-run.json")
const productFile =
  /^(bin|deploy|examples|src|web)\/|^(Dockerfile|package(-lock)?\.json|scripts\/bundle\.ts)$/
const testFile = /\.(test|fixture)\.tsx?$|^src\/testing\//

export const readRecord = (): RunRecord => JSON.parse(readFileSync(path, "utf8"))

export const writeRecord = (record: RunRecord): void =>
  writeFileSync(path, `${JSON.stringify(record, undefined, 2)}\n`)

function sourcesIn({ files }: Tree): (job: Job) => string {
  const product = createHash("sha256")
  for (const [file, id] of files)
    if (productFile.test(file) && !testFile.test(file)) product.update(`${id} ${file}\n`)
  return ({ file }) =>
    product
      .copy()
      .update(files.get(file) ?? "")
      .digest("hex")
      .slice(0, 12)
}

/** Adds the results of this commit, and drops the jobs that no longer exist. */
export function recorded(
  record: RunRecord,
  jobs: readonly Job[],
  results: readonly Result[],
  tree: Tree,
): RunRecord {
  const sourceOf = sourcesIn(tree)
  const entryOf = (job: Job): Entry => {
    const result = results.find((one) => one.job === job.name && one.commit === tree.commit)
    return result
      ? { outcome: result.outcome, commit: tree.commit.slice(0, 8), source: sourceOf(job) }
      : (record[job.name] ?? { outcome: "not run" })
  }
  return Object.fromEntries(jobs.map((job) => [job.name, entryOf(job)]))
}

/**
 * The passes of earlier commits that hold for this one, because neither the product nor the job's file has changed.
 * The fixed part of CI also covers the manual and the other tests, so it must pass on each commit.
 */
export function carriedOver(record: RunRecord, jobs: readonly Job[], tree: Tree): readonly Result[] {
  const sourceOf = sourcesIn(tree)
  return jobs
    .filter((job) => {
      const entry = record[job.name]
      return job.inCi !== "always" && entry?.outcome === "passed" && entry.source === sourceOf(job)
    })
    .map(({ name }) => ({ job: name, commit: tree.commit, outcome: "passed", seconds: 0, files: {} }))
}
