import { ofKind } from "../conditions/condition.ts"
import { describeChecks, hasFailed } from "../model/commit-checks.ts"
import { formatDuration } from "../model/durations.ts"
import { shortCommit } from "../model/ids.ts"
import { shellPath } from "../model/shell.ts"
import { type Duration, formatTime } from "../model/time.ts"
import { skipReasons } from "../operations/follow-source.ts"
import type { Application } from "../state/application.ts"
import { unpassedChecks } from "../state/required-checks.ts"
import { newestCommit } from "../state/soundness.ts"
import { notDeployed, titleOf, unaffected } from "./commits.ts"
import { clause, type Description, type Situation, type StateName } from "./description.ts"
import { inProduction } from "./text.ts"

export const sourceUnreadable = ({ app, conditions }: Situation): readonly Description[] =>
  ofKind(conditions, "source-unreadable").map((condition) => {
    const repair = repairOf(app, condition.successor)
    return {
      explains: condition,
      sentence: `The repository cannot be read: ${clause(condition.message)}. Currently, ${inProduction(app)}.`,
      action: app.commits.length > 0 ? `${unaffected} ${repair}` : repair,
      reminder: `Also, the repository cannot be read: ${clause(condition.message)}. ${repair}`,
    }
  })

function repairOf({ app, source, commits }: Application, successor: string | undefined): string {
  const change = (option: string): string => `immunity app source ${app} ${option} --reason WHY`
  if (source.preview)
    return `If the branch was deleted, remove the preview: immunity app remove ${app} --reason WHY`
  if (successor !== undefined)
    return `Push the branch ${source.branch}, or if it was renamed, run: ${change(`--branch ${shellPath(successor)}`)}`
  return commits.length > 0
    ? `Deployments resume automatically once it can be read. If it has moved, run: ${change("--url URL")}`
    : `Fix this problem, or correct the URL: ${change("--url URL")}`
}

export function otherHistory({ app }: Situation): Description | undefined {
  const commit = newestCommit(app)
  if (commit?.state.name !== "skipped" || commit.state.cause !== "other-history") return undefined
  return notDeployed(
    app,
    `${titleOf(commit)} is the head of ${app.source.branch}, but ${skipReasons["other-history"]}`,
    `If this is the wrong source, change it again before the next push, which is deployed as usual. To deploy this commit: immunity deploy ${app.app}`,
  )
}

export function skippedCommit(app: Application): readonly string[] {
  const commit = newestCommit(app)
  if (commit?.state.name !== "skipped" || commit.state.cause !== "message") return []
  return [
    `The newest commit ${shortCommit(commit.id)} is not being deployed, because ${skipReasons.message}. To deploy it: immunity deploy ${app.app}`,
  ]
}

/** How long a report may stay the same before an operator is asked to look. */
const patience = {
  /** No check is running, so nothing suggests that the missing one will start. */
  missing: 5 * 60_000,
  pending: 2 * 3_600_000,
} satisfies Record<string, Duration>

/** The newest commit that waits for its required checks. */
export function awaitingChecks({ app, conditions, at }: Situation): readonly (StateName & Description)[] {
  const commit = app.commits.findLast(({ state, withdrawn }) => state.name === "waiting" && !withdrawn)
  const unpassed = commit ? unpassedChecks(app, commit) : []
  if (commit?.state.name !== "waiting" || unpassed.length === 0) return []
  const { checks, since = commit.foundAt } = commit.state
  const [title, results] = [titleOf(commit), describeChecks(unpassed)]
  const bypass = `To deploy it without its checks: immunity deploy ${app.app} ${shortCommit(commit.id)} --skip-checks --reason WHY`
  const stuck = (name: StateName["name"], cause: string, action: string): StateName & Description => ({
    name,
    tone: "wait",
    ...notDeployed(app, cause, `${action} ${bypass}`),
  })
  const [unreadable] = ofKind(conditions, "checks-unreadable")
  if (unreadable) {
    const cause = `the required checks of ${title} cannot be read: ${unreadable.message}`
    const { resumesAt } = unreadable
    const retry =
      resumesAt === undefined
        ? "It is retried automatically."
        : `Polling is paused until ${formatTime(resumesAt)}, and then continues automatically.`
    return [{ ...stuck("Stalled", cause, retry), explains: unreadable }]
  }
  if (unpassed.some(hasFailed))
    return [
      stuck(
        "Checks failed",
        `${title} has not passed its required checks: ${results}`,
        "Push a fix, or run the check again: the commit is deployed when it passes.",
      ),
    ]
  const isRunning = checks?.others?.isRunning || unpassed.some(({ state }) => state === "pending")
  const waiting = `${title} is waiting for its required checks: ${results}`
  if (at - since < (isRunning ? patience.pending : patience.missing))
    return [
      {
        name: "Waiting for CI",
        tone: "busy",
        sentence: `${waiting}; ${inProduction(app)}.`,
        reminder: `Also, ${waiting}.`,
      },
    ]
  const others = checks?.others?.names.map((name) => `"${name}"`).join(", ")
  const action = unpassed.every(({ state }) => state === "pending")
    ? "Check that your CI is running."
    : `The Git host reports ${others || "no other check"} for this commit. Check that your CI runs for it, or if a name is wrong, set all names again: immunity app source ${app.app} --check NAME --reason WHY.`
  return [stuck("Stalled", `${waiting}, and nothing has changed for ${formatDuration(at - since)}`, action)]
}
