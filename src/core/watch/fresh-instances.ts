import type { Draft } from "../evolve/draft.ts"
import { instancesOf } from "../instances/pool-sizes.ts"
import type { Duration, Instant } from "../model/time.ts"
import { whyUnsafeToStart } from "../releases/unsafe-start.ts"
import type { Application, Region } from "../state/application.ts"
import { processOf, web } from "../state/process-types.ts"
import type { Rollout } from "../state/rollout.ts"
import { processOfSymptom } from "../state/suspicion.ts"

/** After this time, instances that could not be replaced count as they are, so that the experiment can still decide. */
const replacementTime: Duration = 3 * 60_000

/**
 * Replaces a release's instances of one process type. The restart is the experiment's control: without it, one process's
 * broken connections would look like a fault of its release.
 */
export function restart(draft: Draft, rollout: Rollout, type: string = web): void {
  const region = draft.region(rollout.region)
  if (!region) return
  // A kept pool starts again too, so that neither side has the warmer cache. A baseline keeps its users' sessions.
  const previous = draft.rollout(rollout.from ?? 0)
  const mayRestart = type === web && whyUnsafeToStart(draft.state, previous) === undefined
  const kept = mayRestart && region.kept.includes(rollout.from ?? 0) && previous
  const because = "an experiment tests whether a fresh instance fails too"
  const control = type === web && { controlFor: rollout.number }
  for (const pool of kept ? [rollout, kept] : [rollout])
    for (const { id: instance, retired, condemned, state } of instancesOf(region, pool, type))
      if (!retired && !condemned && state !== "starting")
        draft.conclude(
          {
            type: "instance-condemned",
            region: region.name,
            instance,
            because,
            freshFirst: true,
            ...control,
          },
          because,
        )
}

/** When the newest of a pool's instances became ready; undefined while it has none, or they are being replaced. */
function freshSince(
  region: Region,
  pool: Rollout,
  type: string,
  waitsForReplacement = true,
): Instant | undefined {
  const live = instancesOf(region, pool, type).filter(({ retired }) => !retired)
  const times = live.flatMap(({ readyAt }) => readyAt ?? [])
  const isReplacing = waitsForReplacement && live.some(({ condemned }) => condemned)
  return times.length === 0 || isReplacing ? undefined : Math.max(...times)
}

/** The same for the web instances of a release, and only once those of its kept predecessor are fresh too. */
export function webFreshSince(
  app: Application,
  region: Region,
  rollout: Rollout,
  now: Instant,
): Instant | undefined {
  const waits = now < (rollout.restartedAt ?? 0) + replacementTime
  const previous = app.rollouts[rollout.from ?? 0]
  const isReplacing =
    previous && instancesOf(region, previous, web).some(({ condemned, retired }) => condemned && !retired)
  return waits && isReplacing ? undefined : freshSince(region, rollout, web, waits)
}

/** Since when the instances that the latest step of a suspicion tests have been running; undefined until they are. */
export function testedSince(app: Application, region: Region, rollout: Rollout): Instant | undefined {
  const { suspicion, from = 0 } = rollout
  if (!suspicion) return undefined
  const { step, since, symptom } = suspicion
  if (step !== "restart" && step !== "swap" && step !== "recheck") return since
  const pool = step === "swap" ? app.rollouts[from] : rollout
  const type = processOfSymptom(symptom)
  // The previous release may not have this worker.
  const readyAt = pool && freshSince(region, pool, processOf(pool.policy, type) ? type : web)
  return readyAt === undefined ? undefined : Math.max(since, readyAt)
}
