import { shortCommit } from "../../core/model/ids.ts"
import type { Instant } from "../../core/model/time.ts"
import type { Application } from "../../core/state/application.ts"
import type { Rollout } from "../../core/state/rollout.ts"
import type { ReleaseRow } from "../contract/dashboard.ts"
import { rollbackPlan } from "../views/rollback-plan.ts"
import { summaryOf } from "../views/rollout-view.ts"

/** The known rollouts, newest first. A rollback is offered only where the command would be accepted. */
export function releaseHistory(app: Application, at: Instant): readonly ReleaseRow[] {
  const plans = new Map<string, ReturnType<typeof rollbackPlan>>()
  const restoreOf = ({ release, region, phase }: Rollout): ReleaseRow["restore"] => {
    if (phase.name !== "succeeded") return undefined
    const plan =
      plans.get(release) ??
      rollbackPlan(app, { type: "rollback-app", to: shortCommit(release), reason: "plan" }, at)
    plans.set(release, plan)
    return "code" in plan || !plan.regions.includes(region) ? undefined : plan.consequences
  }
  return Object.values(app.rollouts)
    .sort((a, b) => b.number - a.number)
    .map((rollout) => {
      const isLive = app.regions.some(({ stable }) => stable === rollout.number)
      return { ...summaryOf(app, rollout), isLive, restore: isLive ? undefined : restoreOf(rollout) }
    })
}
