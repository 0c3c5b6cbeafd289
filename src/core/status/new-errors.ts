import { ofKind } from "../conditions/condition.ts"
import { shortCommit } from "../model/ids.ts"
import { acceptCommand } from "../releases/intended-changes.ts"
import { isExperimenting } from "../state/suspicion.ts"
import { type Description, joinSentences, type Situation, withReminder } from "./description.ts"
import { rollbackAdvice } from "./rollback-advice.ts"

/** The errors and crashes of a live release that no earlier release has had. */
export const newErrors = ({ app, conditions, at }: Situation): readonly Description[] =>
  ofKind(conditions, "new-errors").flatMap((condition) => {
    const { region, message, signatures = [] } = condition
    const rollout = app.rollouts[condition.rollout ?? 0]
    if (!rollout || !app.regions.some(({ stable }) => stable === rollout.number)) return []
    const entries = signatures.map((signature) => `log ${signature}`)
    const description = {
      sentence: `${shortCommit(rollout.release)} is live in ${region}, and has ${entries.length > 1 ? "errors" : "an error"} that no earlier release has had: ${message}.`,
      action: joinSentences([
        `A log alone causes no rollback${rollout.crashes ? ", unlike crashes that recur" : ""}, so read it and decide: immunity logs ${app.app}`,
        `If this is harmless, run: ${acceptCommand(app, rollout, entries)}`,
        rollbackAdvice(app, rollout, at, "To roll it back"),
      ]),
      rollout: rollout.number,
      explains: condition,
    }
    // During an experiment, Immunity decides, so the operator is not asked to.
    return isExperimenting(rollout) ? description : withReminder(description)
  })
