import type { AppView } from "../../api/contract/views.ts"
import { exit, Stop } from "../../lib/exit.ts"

/**
 * The rollout that the status names. Otherwise one that locks the application or waits for an operator, else the
 * newest release's.
 */
export function relevantRollout({ app, locks, rollout, rollouts, sentence, todo }: AppView): string {
  const [newest] = rollouts
  if (!newest) throw new Stop(exit.undecided, `${app} has no rollout yet. ${sentence} ${todo}`)
  const ofNewest = rollouts.filter(({ commit }) => commit === newest.commit)
  const number =
    rollout ??
    locks.findLast((lock) => lock.rollout !== undefined)?.rollout ??
    (rollouts.find(({ asks }) => asks) ?? ofNewest.find(({ tone }) => tone === "bad") ?? newest).number
  return `${app}#${number}`
}
