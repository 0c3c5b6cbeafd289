import type { RolloutNumber } from "../model/ids.ts"
import { underPresentName } from "../state/names.ts"
import { failingBackup } from "./backups.ts"
import * as commits from "./commits.ts"
import { movingData, switchingData, unfitData, waitingStorage } from "./data-changes.ts"
import {
  type Announcement,
  type Description,
  joinSentences,
  type Situation,
  type StateName,
  stoppedRelease,
  type Tone,
} from "./description.ts"
import * as idle from "./idle.ts"
import { lostWork, refusedUsers } from "./interventions.ts"
import { lostArtifact, rollbackAwaitingArtifact } from "./lost-artifacts.ts"
import { newErrors } from "./new-errors.ts"
import { notesOn } from "./notes.ts"
import { failingProbes, outage } from "./outage.ts"
import * as problems from "./problems.ts"
import { missingProtection } from "./protection.ts"
import * as restrictions from "./restrictions.ts"
import * as rollouts from "./rollouts.ts"
import { failedSchedules } from "./schedules.ts"
import { exhaustedDisks, withoutReminderDuringFault } from "./server-faults.ts"
import { heldByService, otherServicesDown, productionServicesDown } from "./services.ts"
import { checkingRestore, replacingData, uncertainData } from "./snapshots.ts"
import * as source from "./source.ts"
import { suspicions } from "./suspicions.ts"
import * as traffic from "./traffic.ts"
import { unkeptFiles } from "./unkept-files.ts"

/** The state of an application, as the CLI, the dashboard and notifications show it. */
export type Status = StateName & {
  readonly sentence: string
  /** The suggested action, followed by reminders of less urgent states. */
  readonly action: string
  /** The rollout that explains the state. */
  readonly rollout: RolloutNumber | undefined
}

export const noActionNeeded = "No action is needed."

type Matches<T> = T | readonly T[] | undefined
export type State = StateName & Description
type Rule = (situation: Situation) => readonly State[]

/** The journal of such an application does not describe what runs, so no other state applies. */
const exclusive: readonly Rule[] = [
  named("Held", "wait", restrictions.staleJournal),
  named("Being removed", "busy", restrictions.beingRemoved),
  named("Removed", "none", restrictions.removed),
]

/** All other states, most urgent first. The last one always applies. */
const ranking: readonly Rule[] = [
  named("Restoring data", "wait", replacingData, "none"),
  named("Restoring data", "wait", switchingData, "none"),
  named("Moving data", "wait", movingData, "none"),
  named("Restore failed", "bad", uncertainData, "total-outage"),
  named("Restore failed", "bad", unfitData, "total-outage"),
  named("Disk full", "bad", exhaustedDisks, "outage"),
  named("Down", "bad", outage, "total-outage"),
  named("Service down", "bad", productionServicesDown, "outage"),
  named("Rolling back", "wait", rollbackAwaitingArtifact),
  rollouts.restoring,
  named("Crash loop", "bad", traffic.productionCrashLoop, "outage"),
  named("Errors", "bad", traffic.productionErrors, "outage"),
  named("Errors", "bad", traffic.unreachableRegion),
  named("Errors", "bad", traffic.missingCertificate, { topic: "hold", subject: "certificate" }),
  named("Errors", "bad", refusedUsers),
  named("Errors", "bad", traffic.otherErrors, "symptom"),
  named("Restoring data", "busy", checkingRestore, "none"),
  named("Maintenance", "wait", restrictions.maintenance, "none"),
  named("Locked", "bad", restrictions.locked, { topic: "lock" }),
  named("Suspended", "wait", restrictions.suspended),
  named("Paused", "wait", restrictions.paused),
  rollouts.awaitingDecision,
  withoutReminderDuringFault(suspicions),
  named("Routing failed", "bad", rollouts.routingFailed),
  named("Disk full", "wait", restrictions.diskFull),
  named("Stalled", "wait", rollouts.stalled),
  named("Held", "wait", heldByService, "symptom"),
  named("Held", "wait", waitingStorage, "none"),
  rollouts.held,
  rollouts.inProgress,
  named("Service down", "wait", otherServicesDown, "symptom"),
  named("Crash loop", "wait", traffic.otherCrashLoop, "symptom"),
  named("Drill failed", "bad", idle.failedDrill, { topic: "hold" }),
  named("Stalled", "wait", commits.buildBlocked),
  named("Building", "busy", commits.building),
  named("Held", "wait", commits.heldByHook),
  source.awaitingChecks,
  named("Held", "wait", source.otherHistory),
  named("Refused", "wait", commits.refused, stoppedRelease),
  named("Build failed", "wait", commits.buildFailed, stoppedRelease),
  named("Inconclusive", "wait", commits.inconclusive, stoppedRelease),
  named("Blocked", "wait", commits.quarantined, stoppedRelease),
  named("Schedule failed", "wait", failedSchedules, { topic: "hold" }),
  named("Data at risk", "wait", unkeptFiles),
  named("Degraded", "wait", withoutReminderDuringFault(newErrors), "none"),
  named("Degraded", "wait", failingProbes, "prolongs-outage"),
  named("Degraded", "wait", source.sourceUnreadable),
  named("Degraded", "wait", problems.remaining),
  named("Degraded", "wait", lostWork),
  named("Degraded", "wait", traffic.isolatedErrors, "symptom"),
  idle.externalAnalysis,
  named("Backup failed", "wait", failingBackup),
  named("Withdrawn", "wait", idle.withdrawnInProduction),
  named("Unused region", "wait", idle.unusedRegion),
  named("Unprotected", "wait", lostArtifact),
  named("Unprotected", "wait", missingProtection, "symptom"),
  named("Live", "ok", idle.awaitingUse),
  named("Healthy", "ok", idle.healthy),
  named("No release", "none", idle.noRelease),
]

/**
 * The most urgent state. For the page of the rollout `focus`, a state in which that rollout needs attention
 * comes first, unless something is failing.
 */
export function statusOf(given: Situation, focus?: RolloutNumber): Status {
  const situation = presented(given)
  const [alone] = exclusive.flatMap((rule) => rule(situation))
  if (alone) return compose(alone, [], [])
  const states = ranking.flatMap((rule) => rule(situation))
  const [first] = states
  if (!first) throw new Error(`${situation.app.app}: no state applies`)
  const own = states.find(
    ({ rollout, tone }) => focus !== undefined && rollout === focus && needsAttention(tone),
  )
  const headline = first.tone === "bad" ? first : (own ?? first)
  const outranked = states.filter(
    (state) =>
      state !== headline &&
      state.reminder !== undefined &&
      state.reminder !== headline.reminder &&
      (!state.explains || state.explains !== headline.explains),
  )
  return compose(headline, outranked, notesOn(situation, headline))
}

/** Every state that applies, most urgent first; undefined if the journal does not describe what runs. */
export function statesOf(given: Situation): readonly State[] | undefined {
  const situation = presented(given)
  return exclusive.some((rule) => rule(situation).length > 0)
    ? undefined
    : ranking.flatMap((rule) => rule(situation))
}

const presented = (situation: Situation): Situation => ({
  ...situation,
  app: underPresentName(situation.app),
})

export const needsAttention = (tone: Tone): boolean => tone === "bad" || tone === "wait"

/** A less urgent state must not be hidden by a calm colour. */
export const mostUrgent = (tone: Tone, others: readonly Tone[]): Tone =>
  (["bad", "wait"] as const).find((urgent) => urgent === tone || others.includes(urgent)) ?? tone

function compose(headline: State, outranked: readonly State[], notes: readonly string[]): Status {
  const reminders = [...new Set([...outranked.map(({ reminder }) => reminder), ...notes])]
  const action = headline.action ?? (reminders.length === 0 ? noActionNeeded : undefined)
  const tones = outranked.map(({ tone }) => tone)
  return {
    name: headline.name,
    tone: mostUrgent(headline.tone, tones),
    sentence: headline.sentence,
    action: joinSentences([action, headline.hint, ...reminders]),
    rollout: headline.rollout,
  }
}

function named(
  name: StateName["name"],
  tone: Tone,
  find: (situation: Situation) => Matches<Description>,
  announcement?: Announcement,
): Rule {
  return (situation) =>
    [find(situation) ?? []].flat().map((description) => ({ announcement, ...description, name, tone }))
}
