import { readyCount } from "../instances/pool-sizes.ts"
import { sizeOf } from "../instances/process-types.ts"
import { crashingWorker } from "../instances/restarts.ts"
import type { Region } from "../state/application.ts"
import type { Draft } from "../state/draft.ts"
import { rollBack } from "./rollback.ts"
import type { Rollout } from "./rollout.ts"
import { latestServing } from "./traffic.ts"

/** A first release and a rollback have nothing better to return to, so their workers are only restarted. */
const judgesWorkers = ({ from, restores, workersWaived }: Rollout): boolean =>
  from !== undefined && !restores && !workersWaived

/** Rolls back the whole release when one of its background processes keeps crashing. */
export function watchWorkers(draft: Draft, rollout: Rollout, region: Region): void {
  const crashing = judgesWorkers(rollout) && crashingWorker(rollout)
  if (!crashing || latestServing(draft.state, region) !== rollout) return
  const { phase } = rollout
  if (phase.name === "holding" && (phase.hold.why === "halted" || phase.hold.proposal === "rollback")) return
  const because = `process ${crashing.type} crashed ${crashing.total} times: ${crashing.because}`
  rollBack(draft, rollout, { because, automatic: true, judged: true })
}

export const workersAreReady = (rollout: Rollout, region: Region): boolean =>
  !judgesWorkers(rollout) ||
  (rollout.policy.processes ?? []).every(
    ({ name }) => readyCount(region, rollout, name) >= sizeOf(rollout, name),
  )
