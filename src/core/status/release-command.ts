import { type Condition, isProblem } from "../conditions/condition.ts"
import { formatDuration } from "../model/durations.ts"
import { shortCommit } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import { isInterruptible } from "../rollout/release-command.ts"
import type { Application } from "../state/application.ts"
import type { Rollout } from "../state/rollout.ts"
import { clause, type Description, type Situation } from "./description.ts"

/** The release command that is running, and how to stop it; undefined if there is none. */
export function runningReleaseCommand({ app, conditions, at }: Situation): Description | undefined {
  const { releaseJob } = app
  const rollout = releaseJob && app.rollouts[releaseJob.rollout]
  if (!rollout) return undefined
  const { job, server, startedAt } = releaseJob
  const running = {
    sentence: `The release command of ${shortCommit(rollout.release)} has been running in ${rollout.region} for ${formatDuration(at - startedAt)} (immunity logs ${job}).`,
    rollout: rollout.number,
    coversReleaseCommand: true,
  }
  const stoppedBy = rollout.releaseCommand?.stoppedBy
  if (stoppedBy === undefined)
    return { ...running, action: `To stop it, run: ${stopCommand(app, rollout, at)}` }
  const preventsStop = (condition: Condition): boolean =>
    (condition.kind === "stop-failed" && condition.target === job && isProblem(condition)) ||
    (condition.kind === "server-unreachable" && condition.server === server)
  const cause = conditions.find(preventsStop)
  const action = cause
    ? `It could not be stopped yet: ${clause(cause.message)}. Check that the agent on ${server} is running and up to date, or end the command on that server`
    : `It is being stopped at the request of ${stoppedBy}`
  return { ...running, action }
}

export function stopCommand(app: Application, rollout: Rollout, at: Instant): string {
  const rollback = `immunity rollback ${app.app}#${rollout.number} --reason WHY`
  return isInterruptible(app, rollout, at)
    ? rollback
    : `immunity override ${app.app} --for 15m --reason WHY, then ${rollback}`
}
