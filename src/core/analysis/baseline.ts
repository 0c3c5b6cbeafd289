import type { Application, Region } from "../state/application.ts"
import { type Rollout, regionPolicy } from "../state/rollout.ts"

/**
 * The other region that `compare.to` names as the baseline of the traffic steps. Undefined means the region's own
 * previous release, which also applies while the named region serves nothing or this same release.
 */
export function baselineRegion(app: Application, rollout: Rollout): Region | undefined {
  const { compare, mirror } = regionPolicy(rollout)
  // A mirror's source is the baseline of the mirrored requests only.
  if (["previous", "peers", rollout.region, mirror?.from].includes(compare?.to)) return undefined
  const region = app.regions.find(({ name }) => name === compare?.to)
  if (region?.stable === undefined || !region.weights[region.stable]) return undefined
  return app.rollouts[region.stable]?.release === rollout.release ? undefined : region
}
