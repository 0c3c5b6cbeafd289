import { shortCommit } from "../../core/model/ids.ts"
import type { Instant } from "../../core/model/time.ts"
import type { Application } from "../../core/state/application.ts"
import type { Rollout } from "../../core/state/rollout.ts"
import { stopCommand } from "../../core/status/release-command.ts"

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
