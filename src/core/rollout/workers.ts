import { readyCount } from "../instances/pool-sizes.ts"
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
