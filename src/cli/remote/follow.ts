import { durationOf, durationPattern } from "../../api/contract/durations.ts"
import type { AppView, RolloutSummary, RolloutView } from "../../api/contract/views.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { line, print, safe } from "../../lib/terminal.ts"
import { failedStartLog } from "./logs.ts"
import { type Common, client } from "./target.ts"

const pollInterval = 250

/** `7be2d4e.c3` → `7be2d4e`; the views name releases in their `commit` fields. */
const commitIn = (release: string): string => release.replace(/\..*/, "")

/** `7be2d4e.b2.c3` → `7be2d4e.b2`: the build, without a change of the configuration. */
export const buildIn = (release: string): string => release.replace(/\.c\d+$/, "")

/** Whether a release is of a commit, or of a rebuild such as `7be2d4e.b2`. */
const isOf = (wanted: string, release = ""): boolean =>
  commitIn(release) === wanted || buildIn(release) === wanted

/** Options of every command whose result can be waited for. */
export type ActionOptions = Common & {
  readonly reason: string
  readonly yes?: boolean
  readonly detach?: boolean
  readonly timeout?: string
}

/** `90s`, `30m`, `1h30m` in milliseconds. */
export function timeoutOf(text = "1h"): number {
  if (new RegExp(durationPattern).test(text)) return durationOf(text)
  throw new Stop(exit.usage, `${text} is not a duration such as 90s, 30m or 2h`)
}

/** Waits until a rollout has ended or needs an operator, and sets the exit code accordingly. */
export async function followRollout(
  options: Common,
  app: string,
  number: number,
  requested: string,
  limit: number,
): Promise<void> {
  let view = await client(options).get<RolloutView>(`/v1/apps/${app}/rollouts/${number}`)
  await until(limit, `${app}#${number}`, async () => {
    view = await client(options).get<RolloutView>(`/v1/apps/${app}/rollouts/${number}`)
    report(options, `${app}#${number}`, view.summary)
    return codeOf(view, requested) !== undefined
  })
  await printFailedStart(options, view)
  const code = codeOf(view, requested) ?? exit.running
  print(options, view, () => undefined)
  process.exitCode = code
}

/** Waits until the commit at fault is known, or the search for it has ended without a result. */
export async function followSearch(
  options: Common,
  app: string,
  number: number,
  limit: number,
): Promise<void> {
  let view = await client(options).get<RolloutView>(`/v1/apps/${app}/rollouts/${number}`)
  let lastReported = ""
  await until(limit, `the bisection of ${app}#${number}`, async () => {
    view = await client(options).get<RolloutView>(`/v1/apps/${app}/rollouts/${number}`)
    const sentence =
      view.search?.sentence ?? "The bisection ended without a result. Run immunity timeline for the reason."
    if (!options.json && sentence !== lastReported) line(sentence)
    lastReported = sentence
    return view.search === undefined || view.search.commit !== undefined
  })
  print(options, view, () => undefined)
  process.exitCode = view.search ? exit.ok : exit.undecided
}

/**
 * Waits until a commit, or a rebuild of it, is live everywhere, has failed, or needs an operator. Rollouts that had
 * ended `before` do not count.
 */
export async function followCommit(
  options: Common,
  app: string,
  commit: string,
  limit: number,
  before?: AppView,
): Promise<void> {
  const past = new Set(
    before?.rollouts.flatMap(({ number, endedAt }) => (endedAt === undefined ? [] : [number])),
  )
  const isOwn = (rollout: RolloutSummary): boolean =>
    isOf(commit, rollout.commit) && !past.has(rollout.number)
  let code: number = exit.running
  let view = await client(options).get<AppView>(`/v1/apps/${app}`)
  await until(limit, `${app} ${commit}`, async () => {
    view = await client(options).get<AppView>(`/v1/apps/${app}`)
    const mine = view.rollouts.filter(isOwn)
    const { state, detail } = view.commits.find((known) => known.commit === commitIn(commit)) ?? {}
    if (state === "waiting" && detail) report(options, commit, { phase: detail, sentence: `is ${detail}` })
    for (const rollout of mine) report(options, `${app}#${rollout.number}`, rollout)
    const found = endOfCommit(view, commit, mine)
    if (found !== undefined) code = found
    return found !== undefined
  })
  const failed = view.rollouts.find((rollout) => isOwn(rollout) && rollout.phase === "failed")
  if (failed)
    await printFailedStart(
      options,
      await client(options).get<RolloutView>(`/v1/apps/${app}/rollouts/${failed.number}`),
    )
  print(options, view, () => undefined)
  process.exitCode = code
}

function endOfCommit(view: AppView, commit: string, rollouts: readonly RolloutSummary[]): number | undefined {
  const { state, tone } = view.commits.find((known) => known.commit === commitIn(commit)) ?? {}
  if (state === "failed" || state === "refused" || (state === "waiting" && tone === "bad")) return exit.badEnd
  if (state === "superseded") return exit.undecided
  // An application has no regions before its first build.
  const { regions } = view
  if (
    regions.length > 0 &&
    regions.every((region) => isOf(commit, region.serving?.commit) && region.active === undefined)
  )
    return exit.ok
  // A configuration change replaces a release of the same commit, so only the latest rollout of a region counts.
  const latest = regions.flatMap(({ name }) => rollouts.find(({ region }) => region === name) ?? [])
  const codes = latest.map((rollout) => (isPostponed(view, rollout) ? undefined : ended(rollout, "deploy")))
  const end = [exit.badEnd, exit.undecided].find((code) => codes.includes(code))
  const isIdle = state === "built" && regions.every(({ active }) => active === undefined)
  if (end !== undefined || !isIdle) return end
  // Nothing else will follow: it was cancelled or overtaken, or its file does not name the other regions.
  const isLive =
    latest.length > 0 &&
    latest.every(({ number }) => regions.some(({ serving }) => serving?.rollout === number))
  return isLive ? exit.ok : exit.refused
}

/** It returns to the queue after the configuration change that its region is rolling out. */
const isPostponed = ({ regions }: AppView, { phase, region }: RolloutSummary): boolean =>
  phase === "superseded" &&
  regions.some(
    ({ name, active, serving }) =>
      name === region && active && serving && commitIn(active.commit) === commitIn(serving.commit),
  )

async function printFailedStart(options: Common, view: RolloutView): Promise<void> {
  process.stderr.write(await failedStartLog(view, options))
}

/** A rollback is not complete while the release command that it stops is still running. */
function codeOf({ summary, releaseCommand }: RolloutView, requested: string): number | undefined {
  const isStopping = releaseCommand?.stoppedBy !== undefined && releaseCommand.passed === undefined
  return isStopping ? undefined : ended(summary, requested)
}

/** The exit code for a rollout's phase; undefined while it is in progress. */
function ended({ phase, asks }: RolloutSummary, requested: string): number | undefined {
  switch (phase) {
    case "succeeded":
      return requested === "rollback" ? undefined : exit.ok
    case "rolled-back":
    case "failed":
      return requested === "rollback" ? exit.ok : exit.badEnd
    case "rollback-failed":
      return exit.badEnd
    case "cancelled":
      return requested === "halt" || requested === "rollback" ? exit.ok : exit.refused
    case "superseded":
      return requested === "rollback" ? exit.ok : exit.undecided
    case "not-proven":
      return exit.undecided
    case "holding":
      return requested === "halt" ? exit.ok : asks ? exit.undecided : undefined
    case "queued":
      return asks ? exit.undecided : undefined
    default:
      return undefined
  }
}

const lastReported = new Map<string, string>()

/** Prints one timestamped line per change; to stderr if the output is JSON. */
function report(
  options: Common,
  name: string,
  { phase, sentence }: { readonly phase: string; readonly sentence: string },
): void {
  if (lastReported.get(name) === phase) return
  lastReported.set(name, phase)
  const text = `${new Date().toISOString()} ${name} ${sentence}`
  if (options.json) process.stderr.write(safe(`${text}\n`))
  else line(text)
}

/** Polls until `done` returns true or `limit` has passed. A timeout does not cancel the operation. */
export async function until(limit: number, what: string, done: () => Promise<boolean>): Promise<void> {
  const deadline = Date.now() + limit
  while (!(await done())) {
    if (Date.now() >= deadline) {
      process.stderr.write(
        `Timed out waiting for ${what}, which is still in progress. Follow it with: immunity watch\n`,
      )
      return
    }
    await new Promise((resolve) => setTimeout(resolve, pollInterval))
  }
}
