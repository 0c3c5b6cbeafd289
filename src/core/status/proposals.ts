import { lockedAnalysis } from "../external/rollback.ts"
import type { Instant } from "../model/time.ts"
import { obstacleToReturn } from "../releases/return-rule.ts"
import type { Application } from "../state/application.ts"
import type { Command } from "../state/input.ts"
import { type Proposal, proposalOf } from "../state/proposal.ts"
import type { Rollout } from "../state/rollout.ts"
import { type Description, joinSentences, stoppedRelease } from "./description.ts"
import { acceptable, decisionsAbout } from "./operator-actions.ts"
import { commandLine } from "./text.ts"

/** The proposal that an operator is shown. A return to a release that may not be safe is never proposed. */
export const openProposal = (app: Application, rollout: Rollout): Proposal | undefined =>
  rollout.phase.name === "succeeded" && obstacleToReturn(app, "after-rollout", rollout)
    ? undefined
    : proposalOf(rollout)

/** Each answer to the proposal of a held rollout that would be accepted now, with its effect. */
export function answersTo(app: Application, rollout: Rollout, { action }: Proposal, at: Instant): string {
  const purposeOf = ({ type }: Command): string => {
    if (type === "approve") return `To apply the proposed ${action}`
    if (type === "resume") return "To decline it and continue the rollout"
    return action === "advance" ? "To decline it and roll back" : "To roll back instead"
  }
  return joinSentences(
    acceptable(app, decisionsAbout(rollout), at).map(
      (command) => `${purposeOf(command)}, run: ${commandLine(app.app, command)}`,
    ),
  )
}

/** The rollback that a failed analysis of an external deployment is waiting with. Its lock's state has the command. */
export function externalProposal(app: Application): Partial<Description> | undefined {
  const failed = lockedAnalysis(app)
  const lock = app.locks.find(({ rollout }) => rollout === failed?.number)
  if (!failed || !lock || failed.rollback) return undefined
  const decline = `immunity lock release ${app.app} ${lock.id} --finding false-alarm --reason WHY`
  return {
    action: `To apply the proposed rollback, run: immunity analysis rollback ${app.app} --reason WHY. To decline it, run: ${decline}`,
    reminder: `To decline the proposed rollback as a false alarm, run: ${decline}`,
    announcement: { ...stoppedRelease, repeatsSince: lock.at },
  }
}
