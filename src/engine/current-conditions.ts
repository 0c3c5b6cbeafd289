import { type Condition, ofKind } from "../core/conditions/condition.ts"
import { isLeaving } from "../core/instances/traffic.ts"
import type { AppName, RegionName } from "../core/model/ids.ts"
import type { Instant } from "../core/model/time.ts"
import type { Application } from "../core/state/application.ts"
import { unhealthySince } from "../core/state/places.ts"
import type { Rollout } from "../core/state/rollout.ts"
import type { UserErrors } from "./analysis/user-errors.ts"
import { certificateConditions, probeConditions, queueConditions } from "./cluster/cluster-conditions.ts"
import { unreachableRegions } from "./cluster/unreachable-regions.ts"
import { killSwitchSet } from "./journal/ledger.ts"
import type { ApplicationLoop, Shared } from "./loop.ts"

/**
 * The conditions that the application's loop has recorded, and those that follow from shared or observed state.
 * Lists call this for every application, so the state is unpacked only where a condition needs it.
 */
export function currentConditions(
  app: AppName,
  loop: ApplicationLoop | undefined,
  shared: Shared,
  userErrors: UserErrors,
): readonly Condition[] {
  const now = shared.parts.clock.now()
  const controlPlane = controlPlaneConditions(shared, loop, now)
  if (!loop) return controlPlane
  const recorded = withoutConsequences(loop.conditions.all)
  const routers = ofKind(recorded, "router-degraded", "routes-unknown")
  const known = [
    ...recorded,
    ...controlPlane,
    ...errorConditions(app, loop, userErrors),
    ...userErrors.interventions(app),
  ]
  if (routers.length === 0 && loop.isClusterUneventful) return known
  // Each access unpacks the view of an idle application.
  const { cluster } = loop
  const probes = probeConditions(app, cluster, () => loop.ledger.peek(), now)
  return [
    ...known,
    ...(routers.length > 0 ? unreachableRegions(loop.ledger.peek(), cluster, routers) : []),
    ...certificateConditions(app, cluster, now),
    ...queueConditions(app, cluster),
    ...probes,
    ...(probes.length > 0 ? successConditions(loop.ledger.peek(), userErrors) : []),
  ]
}

/** Drops failed commands whose only cause is the kill switch, or a server that the application does not need. */
export function withoutConsequences(conditions: readonly Condition[]): readonly Condition[] {
  const unused = ofKind(conditions, "server-unreachable").filter(({ isUsed }) => !isUsed)
  const isSentToUnused = (condition: Condition): boolean =>
    (condition.kind === "fence-failed" || condition.kind === "routes-unknown") &&
    unused.some(({ server }) => server === condition.server)
  return conditions.filter((condition) => !condition.suspended && !isSentToUnused(condition))
}

function controlPlaneConditions(
  { parts, leases, budget }: Shared,
  loop: ApplicationLoop | undefined,
  now: Instant,
): readonly Condition[] {
  const slowdown = budget.slower(now)
  const conditions: Condition[] = []
  if (parts.killed()) conditions.push({ kind: "kill-switch", message: killSwitchSet })
  if (leases.problem !== undefined) conditions.push({ kind: "lease-uncertain", message: leases.problem })
  if (slowdown !== undefined && loop?.isActive)
    conditions.push({ kind: "analysis-slowed", message: slowdown })
  return conditions
}

function errorConditions(app: AppName, loop: ApplicationLoop, userErrors: UserErrors): readonly Condition[] {
  return [...userErrors.of(app)].flatMap(([region, found]): readonly Condition[] => {
    const { message, isIsolated, isCurrent, lastFailedAfter } = found
    const state = loop.ledger.peek()
    if (!isCurrent && hasChangedRelease(state, region, lastFailedAfter)) return []
    const errors: Condition = { kind: "requests-failing", region, message, ...(isIsolated && { isIsolated }) }
    const { releaseJob } = state
    if (!releaseJob || !userErrors.beganAfter(app, region, releaseJob.startedAt)) return [errors]
    const suspicion = `requests began to fail after ${releaseJob.job} started`
    return [errors, { kind: "release-command-suspected", region, message: suspicion }]
  })
}

/** Earlier failures say nothing about the release that serves after a rollback or a fix. */
const hasChangedRelease = ({ rollouts }: Application, name: RegionName, since: Instant): boolean =>
  Object.values(rollouts).some(
    (rollout) => rollout.region === name && rollout.hadTraffic && trafficChangedAt(rollout) > since,
  )

const trafficChangedAt = (rollout: Rollout): Instant =>
  isLeaving(rollout) && "since" in rollout.phase ? rollout.phase.since : (rollout.endedAt ?? 0)

/** The regions that serve their requests although all instances fail their health check. */
const successConditions = ({ app, regions }: Application, userErrors: UserErrors): readonly Condition[] =>
  regions.flatMap((region): readonly Condition[] => {
    const since = unhealthySince(region, region.stable)
    const message = since === undefined ? undefined : userErrors.successSince(app, region.name, since)
    return message === undefined ? [] : [{ kind: "requests-succeeding", region: region.name, message }]
  })
