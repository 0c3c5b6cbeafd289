import type { Instant } from "../model/time.ts"
import { isIrreversible } from "../releases/data-barrier.ts"
import { describeIrreversibleChange } from "../releases/irreversible-change.ts"
import { obstacleToReturn } from "../releases/return-rule.ts"
import { commandToUndoValues, previousCodeIn } from "../releases/rollback-target.ts"
import type { Application } from "../state/application.ts"
import type { Command } from "../state/input.ts"
import { productionRegions } from "../state/places.ts"
import type { Rollout } from "../state/rollout.ts"
import { joinSentences } from "./description.ts"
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
  const { number, phase } = rollout
  const isAccepted = (command: Command): boolean => acceptable(app, [command], at).length > 0
  const obstacle = phase.name === "succeeded" ? obstacleToReturn(app, "after-rollout", rollout) : undefined
  const hasCodeToUndo = productionRegions(app).some(
    (region) => region.stable === number && previousCodeIn(app, region),
  )
  if (obstacle?.kind === "secret" && hasCodeToUndo && isAccepted({ type: "rollback-app", reason: "WHY" })) {
    const undo = commandToUndoValues(app)
    return joinSentences([
      `To return to the previous code and keep the new secrets, run: immunity rollback ${app.app} --reason WHY`,
      undo && `If a new value is wrong, undo it with: ${undo}`,
    ])
  }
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
