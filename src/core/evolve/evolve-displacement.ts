import type { RolloutNumber } from "../model/ids.ts"
import type { Application, Region } from "../state/application.ts"
import { inPool, inRegion } from "./update.ts"

/** Call it before the rollout ends, because its hold is kept for the case that its successor fails. */
export function displaced(app: Application, pool: RolloutNumber, weight: number | undefined): Application {
  const rollout = app.rollouts[pool]
  if (weight === undefined || rollout?.phase.name !== "holding") return app
  const { phase } = rollout
  return inRegion(app, rollout.region, (region) => ({ ...region, displaced: { pool, weight, phase } }))
}

export function reinstated(app: Application, pool: RolloutNumber): Application {
  const region = app.regions.find((known) => known.displaced?.pool === pool)
  if (!region?.displaced) return app
  const { phase } = region.displaced
  return inPool(
    inRegion(app, region.name, (known) => ({ ...withoutDisplaced(known), active: pool })),
    pool,
    (rollout) => ({ ...rollout, phase, endedAt: undefined }),
  )
}

/** The routers have confirmed a step of this rollout, so it has the users of a displaced one. */
export function tookOver(app: Application, number: RolloutNumber): Application {
  const region = app.regions.find(({ active, displaced }) => active === number && displaced)
  return region ? inRegion(app, region.name, withoutDisplaced) : app
}

export const withoutDisplaced = ({ displaced: _, ...region }: Region): Region => region
