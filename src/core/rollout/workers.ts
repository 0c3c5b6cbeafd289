import type { Draft } from "../evolve/draft.ts"
import { readyCount } from "../instances/pool-sizes.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Instant } from "../model/time.ts"
import type { Region } from "../state/application.ts"
import { crashesOf, stableAfter } from "../state/crashes.ts"
import { sizeOf } from "../state/process-types.ts"
import { restartAt } from "../state/restarts.ts"
import type { Rollout } from "../state/rollout.ts"

/** A first release and a rollback have nothing better to return to, so their workers are only restarted. */
const judgesWorkers = ({ from, purpose, dismissed }: Rollout): boolean =>
  from !== undefined && purpose !== "restore" && !dismissed?.includes("crashes")

export const workersAreReady = (rollout: Rollout, region: Region): boolean =>
  !judgesWorkers(rollout) ||
  (rollout.policy.processes ?? []).every(
    ({ name }) => readyCount(region, rollout, name) >= sizeOf(rollout, name),
  )

/** Whether a worker that crashed repeatedly has yet to run stably. It looks healthy between two crashes of a loop. */
export const hasUnsteadyWorker = (rollout: Rollout, now: Instant): boolean =>
  judgesWorkers(rollout) &&
  (rollout.policy.processes ?? []).some(({ name }) => {
    const { series, latest } = crashesOf(rollout, name) ?? {}
    if (!series?.hasRelapsed || !latest || sizeOf(rollout, name) === 0) return false
    return now < (restartAt(rollout, name) ?? latest.at) + stableAfter
  })

/** Whether a worker has been watched too briefly since it finished starting. It counts as healthy long before that. */
export function hasUnwatchedWorker({ at, limits }: Draft, rollout: Rollout, region: Region): boolean {
  const { phase } = rollout
  if (phase.name !== "baking" || !judgesWorkers(rollout)) return false
  const { withWorkers, workerStart } = thresholds.earlyEnd
  // A worker that keeps restarting itself on purpose must not hold the rollout for ever.
  if (at >= phase.since + workerStart + withWorkers) return false
  const needed = Math.min(withWorkers, phase.window.needed)
  return Object.values(region.instances).some(
    ({ id, pool, retired }) =>
      pool === rollout.number && !retired && (limits.workingFor?.(id) ?? needed) < needed,
  )
}
