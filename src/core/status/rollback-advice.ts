import { buildOf } from "../model/configuration.ts"
import type { Instant } from "../model/time.ts"
import { isIrreversible } from "../releases/data-barrier.ts"
import { describeIrreversibleChange } from "../releases/irreversible-change.ts"
import { obstacleToReturn } from "../releases/return-rule.ts"
import type { Application } from "../state/application.ts"
import type { Command } from "../state/input.ts"
import type { Rollout } from "../state/rollout.ts"
import { acceptable } from "./operator-actions.ts"

/**
 * The command that rolls a release back, after the reason for which Immunity would not do so by itself; undefined if
 * no command would be accepted. `lead` begins the advice where there is no such reason, or it `isExplained`.
 */
export function rollbackAdvice(
  app: Application,
  rollout: Rollout,
  at: Instant,
  lead: string,
  isExplained = false,
): string | undefined {
  const { number, phase, release, from = 0 } = rollout
  const isAccepted = (command: Command): boolean => acceptable(app, [command], at).length > 0
  const obstacle = phase.name === "succeeded" ? obstacleToReturn(app, "after-rollout", rollout) : undefined
  const hasNewCode = buildOf(app.rollouts[from]?.release ?? release) !== buildOf(release)
  if (
    obstacle?.kind === "secret" &&
    hasNewCode &&
    isAccepted({ type: "rollback-app", keepConfig: true, reason: "WHY" })
  )
    return `To roll back the code and keep the new secrets, run: immunity rollback ${app.app} --keep-config --reason WHY`
  const isSingle = isAccepted({ type: "rollback", rollout: number, reason: "WHY" })
  // A rollback of the application also cancels a rollout that is queued in the region.
  if (!isSingle && !isAccepted({ type: "rollback-app", reason: "WHY" })) return undefined
  const command = `immunity rollback ${app.app}${isSingle ? `#${number}` : ""} --reason WHY`
  const risk =
    phase.name !== "succeeded" && rollout.hadTraffic && isIrreversible(app, rollout)
      ? describeIrreversibleChange(app, rollout)
      : obstacle?.because
  return risk && !isExplained
    ? `A rollback needs your decision, because ${risk}. To roll back anyway, run: ${command}`
    : `${lead}, run: ${command}`
}
