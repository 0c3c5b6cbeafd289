import type { RolloutNumber } from "../model/ids.ts"
import type { Application, Region } from "../state/application.ts"
import { stableIn, webInstances } from "../state/places.ts"

/** The kept release's share of the traffic, in percent. */
const slice = 25

/** The kept pool that is compared with the region's stable one now. */
export function comparedPool(app: Application, region: Region): RolloutNumber | undefined {
  const stable = stableIn(app, region)
  const from = stable?.suspicion?.step === "comparison" ? stable.from : undefined
  return from !== undefined && region.kept.includes(from) ? from : undefined
}

/** The weights of a comparison after the rollout; undefined if there is none, or the kept pool cannot serve. */
export function comparisonWeights(
  app: Application,
  region: Region,
): Readonly<Record<RolloutNumber, number>> | undefined {
  const [kept, stable] = [comparedPool(app, region), region.stable]
  if (kept === undefined || stable === undefined) return undefined
  const isReady = (number: RolloutNumber): boolean =>
    webInstances(region).some(({ pool, state, retired }) => pool === number && state === "ready" && !retired)
  if (!isReady(kept)) return undefined
  const share = isReady(stable) ? slice : 100
  return { [stable]: 100 - share, [kept]: share }
}
