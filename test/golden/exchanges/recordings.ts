import { readFileSync } from "node:fs"
import { join } from "node:path"

export const releasedCommits = [
  "9769001",
  "73b371d",
  "a87d8e2",
  "42252ea",
  "ebfbc7d9",
  "cdf99f51",
  "011670fa",
] as const

/** One request and its response, with both bodies as they were sent. Archives are recorded as empty. */
export type Exchange = {
  readonly socket: "agent.sock" | "control.sock" | "stats.sock"
  /** The HTTP method, the path and the query. */
  readonly endpoint: string
  readonly request: string
  readonly status: number
  readonly response: string
}

export const recordingFolder = (commit: string): string => join(import.meta.dirname, commit)

export const exchangesOf = (commit: string): readonly Exchange[] =>
  readExchanges(join(recordingFolder(commit), "exchanges.jsonl"))

export const readExchanges = (file: string): readonly Exchange[] =>
  readFileSync(file, "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line))
