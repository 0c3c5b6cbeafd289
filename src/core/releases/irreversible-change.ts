import { shortCommit } from "../model/ids.ts"
import type { Application } from "../state/application.ts"
import { hasCutOver } from "../state/pause.ts"
import type { Rollout } from "../state/rollout.ts"
import { commitsSince, isDeclaredIrreversible } from "./data-barrier.ts"
import { whyNoWayBack } from "./unsafe-start.ts"

/** What makes a rollout irreversible, as a clause. */
export function describeIrreversibleChange(app: Application, rollout: Rollout): string {
  if (hasCutOver(app, rollout)) return "its migration has run, and breaks the previous release"
  const unsafe = isDeclaredIrreversible(app, rollout) ? undefined : whyNoWayBack(app, rollout)
  if (unsafe !== undefined) return unsafe
  const since = commitsSince(app, app.rollouts[rollout.from ?? 0]?.release ?? "", rollout.release)
  const commit = since.findLast(({ irreversible, withdrawn }) => irreversible && !withdrawn)
  const file = commit?.irreversibleFile ?? "a file"
  return `${shortCommit(commit?.id ?? rollout.release)} changes ${file}, which rollback.irreversible marks as irreversible`
}
