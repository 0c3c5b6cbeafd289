import { errorsIn, type LoggedError } from "../../core/learning/log-errors.ts"
import type { RolloutNumber } from "../../core/model/ids.ts"
import type { Recorded } from "../../core/state/events.ts"
import type { Api } from "../api.ts"
import { reads } from "../contract/reads.ts"
import type { ApiParts } from "../parts.ts"
import { endOfLog, instancesOf } from "./log-end.ts"
import { stateOf } from "./reads.ts"
import { routeOf } from "./route.ts"

/** The logs of a few instances are enough, for all run the same code. */
const maxInstances = 3
const patience = 3_000

export function errorsRoute(api: Api, parts: ApiParts): void {
  api.route({
    ...routeOf(reads.errors),
    handler: async ({ params }) => readErrors(parts, params.app, Number(params.n)),
  })
}

/** Errors that a rollout's newest instances logged, compared with those of the release that served before. */
export async function readErrors(
  parts: ApiParts,
  app: string,
  rollout: number,
  read?: readonly Recorded[],
): Promise<readonly LoggedError[]> {
  const from = stateOf(parts, app).rollouts[rollout]?.from
  const events = read ?? (await parts.journal.read(app, 0))
  const signal = AbortSignal.timeout(patience)
  const logOf = async (pool: RolloutNumber | undefined) => {
    const instances = instancesOf(events, pool).slice(-maxInstances)
    return (await Promise.all(instances.map((instance) => endOfLog(parts, { instance }, signal)))).join("\n")
  }
  const [log, before] = await Promise.all([logOf(rollout), logOf(from)])
  return errorsIn(log, before)
}
