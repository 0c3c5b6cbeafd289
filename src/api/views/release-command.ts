import { shortCommit } from "../../core/model/ids.ts"
import type { Instant } from "../../core/model/time.ts"
import { isInterruptible } from "../../core/rollout/release-command.ts"
import type { Rollout } from "../../core/rollout/rollout.ts"
import type { Application } from "../../core/state/application.ts"
import type { AppSummary } from "../contract/views.ts"
import { formatDuration } from "./words.ts"

/** The release command that is running, and how to stop it; undefined if there is none. */
export function runningReleaseCommand(
  app: Application,
  problems: ReadonlyMap<string, string>,
  at: Instant,
): Pick<AppSummary, "sentence" | "todo"> | undefined {
  const { releaseJob } = app
  const rollout = releaseJob && app.rollouts[releaseJob.rollout]
  if (!rollout) return undefined
  const { job, server, startedAt } = releaseJob
  const sentence = `The release command of ${shortCommit(rollout.release)} has been running in ${rollout.region} for ${formatDuration(at - startedAt)} (immunity logs ${job}).`
  const stoppedBy = rollout.releaseCommand?.stoppedBy
  if (stoppedBy === undefined) return { sentence, todo: `To stop it, run: ${stopCommand(app, rollout, at)}` }
  const problem = problems.get(`stop ${job}`) ?? problems.get(`server ${server}`)
  const todo =
    problem === undefined
      ? `It is being stopped at the request of ${stoppedBy}`
      : `It could not be stopped yet: ${problem.replace(/\.$/, "")}. Check that the agent on ${server} is running and up to date, or end the command on that server`
  return { sentence, todo }
}

/** The effect of a halt or a rollback on this rollout's release command, shown for confirmation. */
export function releaseCommandConsequences(
  app: Application,
  rollout: Rollout,
  isStopped: boolean,
  at: Instant,
): readonly string[] {
  if (app.releaseJob?.rollout !== rollout.number) return []
  const command = `the release command of ${shortCommit(rollout.release)}`
  return isStopped
    ? [`CAREFUL: ${command} is stopped before it has finished, and its changes so far are not undone`]
    : [`${command} keeps running; to stop it, run: ${stopCommand(app, rollout, at)}`]
}

function stopCommand(app: Application, rollout: Rollout, at: Instant): string {
  const rollback = `immunity rollback ${app.app}#${rollout.number} --reason WHY`
  return isInterruptible(app, rollout, at)
    ? rollback
    : `immunity override ${app.app} --for 15m --reason WHY, then ${rollback}`
}
