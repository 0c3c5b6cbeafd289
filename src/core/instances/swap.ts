import type { Application, Region } from "../state/application.ts"
import { stableIn } from "../state/places.ts"
import { isSingleton, web } from "../state/process-types.ts"
import { type Rollout, regionPolicy } from "../state/rollout.ts"
import { isSwapped } from "../state/suspicion.ts"

/** The previous release, while an experiment runs it in the place of the live one. */
export function swappedIn(app: Application, region: Region): Rollout | undefined {
  const stable = stableIn(app, region)
  return stable && isSwapped(stable) ? app.rollouts[stable.from ?? 0] : undefined
}

/** Whether the web instances of a release and of its predecessor must never run at the same time. */
export const runsAlone = ({ rollouts }: Application, rollout: Rollout): boolean =>
  [rollout, rollouts[rollout.from ?? 0]].some(
    (one) => one !== undefined && (isSingleton(one, web) || Boolean(one.policy.run.health.runs)),
  )

/** Whether a release and its predecessor can only be compared one after the other. */
export const servesInTurn = (app: Application, rollout: Rollout): boolean =>
  runsAlone(app, rollout) || Boolean(regionPolicy(rollout).holdRequests)
