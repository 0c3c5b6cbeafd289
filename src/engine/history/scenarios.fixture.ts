import { chanceFrom } from "../../core/judge/fixtures.ts"
import type { Policy } from "../../core/model/policy.ts"
import type { Duration } from "../../core/model/time.ts"
import type { PhaseName, Rollout } from "../../core/state/rollout.ts"
import type { Experiment } from "../../core/state/suspicion.ts"
import { statusOf } from "../../core/status/status.ts"
import { WatchedService, watchedPolicy } from "./watched-service.fixture.ts"

export const minute: Duration = 60_000

/** A service whose first release a1 has served for half an hour. */
export function serviceWith(
  policy: Policy = watchedPolicy(),
  behaviour: WatchedService["behaviour"] = () => ({}),
): WatchedService {
  const service = new WatchedService(chanceFrom(1))
  service.behaviour = behaviour
  service.world.push("a1", policy)
  service.world.settle()
  service.run(30 * minute)
  return service
}

/** The latest rollout of a commit in the region prod. */
export function rolloutOf({ world }: WatchedService, commit = "b2"): Rollout {
  const found = Object.values(world.state.rollouts).findLast(
    ({ release, region }) => release.startsWith(commit) && region === "prod",
  )
  if (!found) throw new Error(`${commit} has no rollout`)
  return found
}

export const experimentsOf = ({ world }: WatchedService): readonly Experiment[] =>
  world.events.flatMap(({ event }) => (event.type === "experiment-started" ? [event.experiment] : []))

export function statusText({ world }: WatchedService): string {
  const { name, sentence, action } = statusOf({ app: world.state, conditions: [], at: world.now })
  return `${name}. ${sentence} ${action}`
}

/** The phase of b2, and the numbers of locks and quarantined releases. */
export const outcomeOf = (service: WatchedService): readonly [PhaseName, number, number] => [
  rolloutOf(service).phase.name,
  service.world.state.locks.length,
  Object.keys(service.world.state.quarantine).length,
]

export const [promoted, rolledBack] = [
  ["succeeded", 0, 0],
  ["rolled-back", 1, 1],
] as const
