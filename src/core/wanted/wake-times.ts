import { drillDeadline } from "../drills/drill.ts"
import { hookTimes } from "../hooks/hooks.ts"
import { spentAt } from "../instances/cost-budget.ts"
import { membersDueAt } from "../instances/groups.ts"
import { replacementTimes } from "../instances/hung-instances.ts"
import { replacementPause } from "../instances/instances.ts"
import { keptPoolRestartsAt, keptUntil } from "../instances/kept-pools.ts"
import { freezeChanges } from "../model/freeze.ts"
import type { Instant } from "../model/time.ts"
import { previewEnd } from "../operations/preview.ts"
import { scheduleTimes } from "../operations/scheduled-commands.ts"
import { contractWait } from "../releases/migrations.ts"
import { queuedChecks } from "../rollout/queued-checks.ts"
import type { Application } from "../state/application.ts"
import { moveDeadline } from "../state/data-jobs.ts"
import { switchingService, switchJobOf } from "../state/data-switch.ts"
import { activeRollouts, groupsIn, wantedPools } from "../state/places.ts"
import { restartAt } from "../state/restarts.ts"
import { regionPolicy, terminal } from "../state/rollout.ts"
import { suspicionTimes } from "../watch/follow-watch.ts"
import { crashTimes } from "../watch/recurring-crashes.ts"

/** The instants at which time alone may change a decision, including past ones. */
export function wakeTimes(app: Application, now: Instant): readonly Instant[] {
  const times: Instant[] = [...hookTimes(app), ...scheduleTimes(app, now)]
  times.push(...queuedChecks.flatMap(({ jobs }) => jobs(app)).map(({ deadline }) => deadline))
  if (app.snapshotRestore && app.snapshotRestore.step !== "ended")
    times.push(app.snapshotRestore.job.deadline)
  const switching = switchingService(app)
  if (switching) times.push(switchJobOf(app, switching).deadline)
  if (app.lostArtifacts?.recovery) times.push(app.lostArtifacts.recovery.deadline)
  if (app.regionMove) times.push(moveDeadline(app, app.regionMove))
  const end = previewEnd(app)
  if (end !== undefined) times.push(end)
  if (app.drill && !app.drill.result) times.push(drillDeadline(app, app.drill))
  for (const rollout of activeRollouts(app)) {
    const { phase } = rollout
    if (terminal(phase)) continue
    if (phase.name === "queued" && phase.gate) times.push(phase.gate.expiresAt)
    const contract = phase.name === "queued" ? contractWait(app, rollout) : undefined
    if (contract?.until !== undefined) times.push(contract.until)
    if (phase.name === "provisioning") times.push(phase.deadline)
    if (phase.name === "holding" && phase.hold.until !== undefined) times.push(phase.hold.until)
    if (phase.name === "aborting") times.push(phase.since + regionPolicy(rollout).deadline)
    if (phase.name === "shifting" && phase.reachedAt !== undefined)
      times.push(phase.reachedAt + regionPolicy(rollout).pause)
    for (const window of rollout.policy.freeze) times.push(...freezeChanges(window, now))
  }
  for (const region of app.regions) {
    const pools = wantedPools(region).flatMap((pool) => app.rollouts[pool] ?? [])
    const restarts = pools.flatMap((pool) => [
      ...Object.keys(pool.crashes ?? {}).map((type) => restartAt(pool, type)),
      keptPoolRestartsAt(app, region, pool),
    ])
    times.push(
      ...[spentAt(app, region, now), keptUntil(app, region), ...restarts].filter((at) => at !== undefined),
    )
    times.push(...suspicionTimes(app, region), ...crashTimes(app, region), ...replacementTimes(app, region))
    times.push(...groupsIn(region).flatMap((group) => membersDueAt(region, group) ?? []))
    for (const instance of Object.values(region.instances)) {
      if (instance.retired || instance.condemned) times.push(instance.requestedAt + replacementPause)
      else if (instance.state === "starting") times.push(instance.requestedAt + region.policy.deadline)
    }
  }
  return times
}
