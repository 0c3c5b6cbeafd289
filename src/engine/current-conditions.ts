import { type Condition, ofKind } from "../core/conditions/condition.ts"
import type { AppName } from "../core/model/ids.ts"
import type { Instant } from "../core/model/time.ts"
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
  // Each access unpacks the view of an idle application.
  const { cluster } = loop
  const recorded = withoutConsequences(loop.conditions.all)
  const routers = ofKind(recorded, "router-degraded", "routes-unknown")
  return [
    ...recorded,
    ...controlPlane,
    ...errorConditions(app, loop, userErrors),
    ...(routers.length > 0 ? unreachableRegions(loop.ledger.peek(), cluster, routers) : []),
    ...certificateConditions(app, cluster, now),
    ...queueConditions(app, cluster),
    ...probeConditions(app, cluster, () => loop.ledger.peek(), now),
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
  return [...userErrors.of(app)].flatMap(([region, message]): readonly Condition[] => {
    const errors: Condition = { kind: "requests-failing", region, message }
    const { releaseJob } = loop.ledger.peek()
    if (!releaseJob || !userErrors.beganAfter(app, region, releaseJob.startedAt)) return [errors]
    const suspicion = `requests began to fail after ${releaseJob.job} started`
    return [errors, { kind: "release-command-suspected", region, message: suspicion }]
  })
}
