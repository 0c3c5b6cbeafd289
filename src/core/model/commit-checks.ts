/** One run of a check, job or commit status on a Git host. `skipped` includes cancelled runs. */
export type CheckRun = { readonly name: string; readonly state: "passed" | "failed" | "skipped" | "pending" }

export type CheckResult = { readonly name: string; readonly state: CheckRun["state"] | "missing" }

/** What a Git host says about the required checks of a commit. */
export type CheckReport = {
  readonly required: readonly CheckResult[]
  /** Only while a required check is missing: the names of some others, and whether any of them is still running. */
  readonly others?: { readonly names: readonly string[]; readonly isRunning: boolean } | undefined
}

const maxOthers = 15

/** A run that did not take place says nothing if another run of that name did. */
const precedence = ["failed", "pending", "passed", "skipped"] as const

/** `runs` may have several of one name, as from two workflows, but no attempt that a re-run has replaced. */
export function reportOn(names: readonly string[], runs: readonly CheckRun[]): CheckReport {
  const required = names.map((name): CheckResult => {
    const state = precedence.find((state) => runs.some((run) => run.name === name && run.state === state))
    return { name, state: state ?? "missing" }
  })
  if (required.every(({ state }) => state !== "missing")) return { required }
  const others = runs.filter(({ name }) => !names.includes(name) && !name.startsWith(statusPrefix))
  const distinct = [...new Set(others.map(({ name }) => name.slice(0, 200).toWellFormed()))]
  const isRunning = others.some(({ state }) => state === "pending")
  return { required, others: { names: distinct.sort().slice(0, maxOthers), isRunning } }
}

/** The beginning of the names of Immunity's own commit statuses. */
export const statusPrefix = "immunity/"

export const hasFailed = ({ state }: CheckResult): boolean => state === "failed" || state === "skipped"

const phrases = {
  passed: "has passed",
  failed: "has failed",
  skipped: "was skipped or cancelled",
  pending: "has not finished",
  missing: "has not been reported",
} as const

/** `"test" has failed, "lint" has not finished` */
export const describeChecks = (results: readonly CheckResult[]): string =>
  results.map(({ name, state }) => `"${name}" ${phrases[state]}`).join(", ")
