import { thresholds } from "../model/thresholds.ts"
import type { Application } from "../state/application.ts"
import { keptRounds } from "../state/crashes.ts"
import { ofType, typesOf, web } from "../state/process-types.ts"
import type { Rollout } from "../state/rollout.ts"
import { isClean, type UsualCrashes } from "./crash-recurrence.ts"

/**
 * The record of a process type in the day before a rollout, across the releases that it follows. Crashes of their kept
 * pools count too, but not their time, because a pool without traffic has fewer reasons to crash.
 */
export function usualCrashes(
  { rollouts, quarantine }: Application,
  rollout: Rollout,
  type: string,
): UsualCrashes {
  let end = rollout.startedAt ?? rollout.queuedAt
  const earliest = end - thresholds.crashes.record
  let [rounds, observed] = [0, 0]
  for (let older = rollouts[rollout.from ?? 0]; older && end > earliest; older = rollouts[older.from ?? 0]) {
    if (!typesOf(older.policy).includes(type)) break
    const own = ofType(older.crashRecords, type)?.rounds ?? []
    const start = Math.max(earliest, older.startedAt ?? end)
    // A release that was rolled back says nothing about what is usual.
    if (!quarantine[older.release]) {
      rounds += own.filter((at) => at >= earliest).length
      // A full list has lost its oldest rounds.
      observed += Math.max(0, end - Math.max(start, own.at(-keptRounds) ?? 0))
    }
    end = start
  }
  return { rounds, observed }
}

/** Whether web instances have crashed on two occasions, or on three if earlier releases have crashed too. */
export const hasCrashedRepeatedly = (app: Application, rollout: Rollout): boolean =>
  (rollout.crashRecords?.[web]?.recent.length ?? 0) >= (isClean(usualCrashes(app, rollout, web)) ? 2 : 3)
