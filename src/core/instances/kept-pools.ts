import type { Draft } from "../evolve/draft.ts"
import type { Duration, Instant } from "../model/time.ts"
import { artifactGone } from "../releases/artifact-retention.ts"
import { wayBackFor, whyUnsafeToStart } from "../releases/unsafe-start.ts"
import type { Application, Instance, Region } from "../state/application.ts"
import { crashesOf } from "../state/crashes.ts"
import { activeIn, stableIn, webInstances } from "../state/places.ts"
import { isSingleton, web } from "../state/process-types.ts"
import { cannotStart } from "../state/restarts.ts"
import type { Rollout } from "../state/rollout.ts"
import { isExperimenting } from "../state/suspicion.ts"
import { shortageFor } from "./capacity.ts"
import { waitsForItsServer } from "./servers.ts"
import { runsAlone } from "./swap.ts"
import { isLeaving } from "./traffic.ts"

/** When `run.keepFor` ends for the region's previous pools, which also hold back contract steps; undefined: never. */
export function keptUntil(app: Application, region: Region): Instant | undefined {
  const { endedAt, policy } = stableIn(app, region) ?? {}
  if (region.kept.length === 0 || endedAt === undefined || !policy) return undefined
  const isOnlyWayBack = whyUnsafeToStart(app, app.rollouts[region.kept[0] ?? 0]) !== undefined
  const keepFor = isOnlyWayBack && policy.run.keep === 0 ? 0 : policy.keepFor
  if (keepFor === undefined) return undefined
  return endedAt + Math.max(keepFor, policy.migrations?.window ?? 0, isOnlyWayBack ? wayBackFor : 0)
}

const sharedFailureDelay: Duration = 5 * 60_000

/** A kept pool that cannot start, like the stable one, tries rarely: both probably lack a dependency. */
export function keptPoolRestartsAt(app: Application, region: Region, rollout: Rollout): Instant | undefined {
  const stable = stableIn(app, region)
  const isWaiting =
    region.kept.includes(rollout.number) &&
    stable?.phase.name === "succeeded" &&
    cannotStart(stable, web) &&
    cannotStart(rollout, web)
  return isWaiting ? (crashesOf(rollout)?.latest.at ?? 0) + sharedFailureDelay : undefined
}

export function expireKeptPools(draft: Draft, region: Region): void {
  for (const pool of region.kept) {
    const isEmpty = webInstances(region).every((one) => one.pool !== pool || one.retired)
    const unsafe = isEmpty ? whyUnsafeToStart(draft.state, draft.rollout(pool)) : undefined
    if (unsafe !== undefined)
      return draft.conclude(
        { type: "pools-released", region: region.name, only: pool },
        `its last instance has ended, and is not replaced, because ${unsafe}`,
      )
  }
  const stable = stableIn(draft.state, region)
  if (!stable || region.kept.length === 0 || isExperimenting(stable) || stable.repeat) return
  if (stable.hasRestartedPrevious)
    draft.conclude(
      { type: "pools-released", region: region.name },
      "the experiment for which the previous release was started has ended",
    )
  else if (draft.at >= (keptUntil(draft.state, region) ?? Number.POSITIVE_INFINITY))
    draft.conclude(
      { type: "pools-released", region: region.name },
      "run.keepFor has passed; a rollback now starts from the stored artifact",
    )
}

/** Why a release's predecessor cannot be started from its artifact, beside it or in its place; undefined if it can. */
export function whyPreviousCannotStart(draft: Draft, rollout: Rollout): string | undefined {
  const { state, limits } = draft
  const [region, previous] = [draft.region(rollout.region), draft.rollout(rollout.from ?? 0)]
  const release = previous && state.releases[previous.release]
  const isReplaced = region?.stable === rollout.number || isSingleton(rollout, web)
  if (!region || !previous || !isReplaced) return "the previous release is not running"
  if (!release || artifactGone(state, release)) return "the previous release is no longer retained"
  if (state.quarantine[release.id]) return "the previous release is quarantined"
  const unsafe = whyUnsafeToStart(state, previous)
  if (unsafe !== undefined || runsAlone(state, rollout)) return unsafe
  const shortage = limits.capacity && shortageFor(state, limits.capacity, region, previous)
  return shortage && "there is no capacity to start the previous release"
}

/**
 * Stops the oldest kept pool for a new instance that got no database connection, and retires that instance without
 * counting a crash. Returns false if no kept pool can be the cause.
 */
export function freeConnectionsFor(draft: Draft, name: Region["name"], instance: Instance): boolean {
  const region = draft.region(name)
  const rollout = region && activeIn(draft.state, region)
  if (!region || rollout?.number !== instance.pool || isLeaving(rollout)) return false
  if (instance.state !== "starting" || instance.retired || instance.group) return false
  if (!awaitsKeptPool(draft.state, region, rollout)) {
    const only = region.kept.findLast((pool) => pool !== rollout.number)
    if (only === undefined) return false
    draft.conclude(
      { type: "pools-released", region: name, only },
      `${instance.id} got no database connection, so the oldest kept pool is stopped and the start is tried again`,
    )
  }
  const because = "it got no database connection while a kept pool held some"
  draft.conclude({ type: "instance-retired", region: name, instance: instance.id, because }, because)
  return true
}

/** Whether the kept pool that was stopped for this rollout may still hold its connections. */
export const awaitsKeptPool = (app: Application, region: Region, { awaitsPool }: Rollout): boolean =>
  awaitsPool !== undefined &&
  Object.values(region.instances).some((one) => one.pool === awaitsPool && !waitsForItsServer(app, one))
