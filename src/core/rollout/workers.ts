import type { Draft } from "../evolve/draft.ts"
import { readyCount } from "../instances/pool-sizes.ts"
import { latestServing } from "../instances/traffic.ts"
import type { Region } from "../state/application.ts"
import { sizeOf } from "../state/process-types.ts"
import { crashingWorker } from "../state/restarts.ts"
import type { Rollout } from "../state/rollout.ts"
import { rollBack } from "./rollback.ts"

/** A first release and a rollback have nothing better to return to, so their workers are only restarted. */
const judgesWorkers = ({ from, purpose, workersWaived }: Rollout): boolean =>
  from !== undefined && purpose !== "restore" && !workersWaived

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
