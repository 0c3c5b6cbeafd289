import { autonomyOf } from "../decision/autonomy.ts"
import { stopsRelease } from "../decision/decide-action.ts"
import type { Draft } from "../evolve/draft.ts"
import { historyName } from "../model/signal-table.ts"
import { isFailure } from "../model/usage.ts"
import { fallbackPool, rollBack, rollBackByRestore } from "../rollout/rollback.ts"
import { stop } from "../rollout/stop.ts"
import type { Rollout } from "../state/rollout.ts"
import type { AnySymptom } from "../state/suspicion.ts"
import { actionForHarm } from "./history-findings.ts"
import { obstacleToRollback } from "./obstacles.ts"
import { reportHarm } from "./suspicions.ts"

/** An experiment has shown that the release is the cause: it is stopped as far as the policy allows, or else reported. */
export function blame(draft: Draft, rollout: Rollout, symptom: AnySymptom, because: string): void {
  const report = (): void => reportHarm(draft, rollout, symptom, { cause: "release", because })
  const isChange = symptom.kind === "usage" && !isFailure(symptom)
  if (rollout.phase.name === "succeeded")
    return isChange ? report() : blameLate(draft, rollout, symptom, because)
  const action = actionForHarm(rollout, isChange ? "change" : "failure")
  const autonomy = autonomyOf(draft, rollout, action)
  if (action !== "rollback" || autonomy !== "auto" || draft.limits.noAutomaticRollback) report()
  if (stopsRelease(action) && autonomy !== "dry-run")
    stop(draft, rollout, { action, autonomy, because, rule: historyName })
}

/** The release is the cause: it is rolled back, or else an operator is asked to. */
export function blameLate(
  draft: Draft,
  rollout: Rollout,
  symptom: AnySymptom,
  finding: string,
  evidence?: string,
): void {
  const because = `a fault appeared after its rollout: ${finding}`
  const obstacle = obstacleToRollback(draft, rollout)
  if (obstacle !== undefined)
    return reportHarm(draft, rollout, symptom, {
      cause: "release",
      because: `${because}. It was not rolled back, because ${obstacle}`,
    })
  // A superseded rollout is queued again when the region is free.
  const queued = draft.region(rollout.region)?.active
  const supersededBy = draft.rollout(rollout.from ?? 0)?.release
  if (queued !== undefined && supersededBy !== undefined)
    draft.conclude(
      { type: "rollout-superseded", rollout: queued, supersededBy },
      "the region is rolled back first",
    )
  const retreat = fallbackPool(draft.state, rollout) === undefined ? rollBackByRestore : rollBack
  retreat(draft, rollout, { because, automatic: true, judged: true, evidence })
}
