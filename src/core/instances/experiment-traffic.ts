import type { RolloutNumber } from "../model/ids.ts"
import type { ClientId } from "../model/usage.ts"
import type { Application, Region } from "../state/application.ts"
import { activeIn, stableIn, webInstances } from "../state/places.ts"
import { usageSuspicionOf } from "../state/suspicion.ts"
import { swappedIn } from "./swap.ts"

/** The kept release's share of the traffic, in percent. */
const slice = 25

/** The kept pool that is compared with the region's stable one now. */
export function comparedPool(app: Application, region: Region): RolloutNumber | undefined {
  const stable = stableIn(app, region)
  const from = stable?.suspicion?.step === "comparison" ? stable.from : undefined
  return from !== undefined && region.kept.includes(from) ? from : undefined
}

/** The weights of a comparison or a swap after the rollout; undefined if there is none, or the kept pool cannot serve. */
export function comparisonWeights(
  app: Application,
  region: Region,
): Readonly<Record<RolloutNumber, number>> | undefined {
  const { stable } = region
  const swapped = swappedIn(app, region)?.number
  const kept = swapped ?? comparedPool(app, region)
  if (kept === undefined || stable === undefined) return undefined
  if (!isReady(region, kept)) return undefined
  const share = swapped === undefined && isReady(region, stable) ? slice : 100
  return { [stable]: 100 - share, [kept]: share }
}

export const isReady = (region: Region, number: RolloutNumber | undefined): boolean =>
  webInstances(region).some(({ pool, state, retired }) => pool === number && state === "ready" && !retired)

/** The previous release's pool while it gets diverted clients or repeats, for which it must be in the route. */
export function examinedPool(app: Application, region: Region): RolloutNumber | undefined {
  const repeating = [activeIn(app, region), stableIn(app, region)].find((one) => one?.repeat?.on === "both")
  return diversionIn(app, region)?.pool ?? (isReady(region, repeating?.from) ? repeating?.from : undefined)
}

export type Diversion = {
  readonly pool: RolloutNumber
  readonly clients: readonly ClientId[]
  readonly hasWitness: boolean
}

/** The clients that are sent to the previous release now; undefined if there are none, or it cannot serve. */
export function diversionIn(app: Application, region: Region): Diversion | undefined {
  for (const rollout of [activeIn(app, region), stableIn(app, region)]) {
    const suspicion = rollout && usageSuspicionOf(rollout)
    if (suspicion?.step !== "diversion" || rollout?.from === undefined || !isReady(region, rollout.from))
      continue
    const { clients, witness } = suspicion.symptom
    return {
      pool: rollout.from,
      clients: clients.filter((client) => client !== witness),
      hasWitness: witness !== undefined,
    }
  }
  return undefined
}
