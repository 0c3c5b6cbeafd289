import { autonomyOf } from "../decision/autonomy.ts"
import { stopsRelease } from "../decision/decide-action.ts"
import type { Draft } from "../evolve/draft.ts"
import { formatDuration } from "../model/durations.ts"
import { crashesEntry } from "../model/history.ts"
import type { Symptom } from "../model/symptom.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Instant } from "../model/time.ts"
import { type Recurrence, recurrenceOf, type UsualCrashes } from "../releases/crash-recurrence.ts"
import { acceptedChanges } from "../releases/intended-changes.ts"
import { usualCrashes } from "../releases/usual-crashes.ts"
import { stop } from "../rollout/stop.ts"
import type { Application, Region } from "../state/application.ts"
import { isReplacingData } from "../state/data-jobs.ts"
import { activeIn, stableIn } from "../state/places.ts"
import { web } from "../state/process-types.ts"
import { isHeldForOutage, isOpen, isStopped, type Rollout } from "../state/rollout.ts"
import { isAboutFailures } from "../state/suspicion.ts"
import { actionForHarm } from "./history-findings.ts"
import { blameLate, obstacleToRollback } from "./late-faults.ts"
import { endSuspicion, reportHarm } from "./suspicions.ts"
import { watchedIn } from "./watch.ts"

/**
 * Stops a release whose crashes recur, during its rollout or its watch, or reports why it cannot. The record of earlier
 * releases is the evidence, so this needs neither users nor an experiment.
 */
export function watchCrashes(draft: Draft, region: Region): void {
  const { state, at } = draft
  const rollout = watchedIn(state, region, at)
  if (!rollout?.crashRecords || region.maintenance || isReplacingData(state)) return
  const { suspicion } = rollout
  const found = recurringCrashes(state, rollout).find(({ endsAt }) => at < endsAt)
  if (!found && suspicion?.symptom.kind === "crashes")
    endSuspicion(draft, rollout, "it no longer keeps crashing")
  // An experiment has shown that the previous release fails in the same way.
  const isShared =
    suspicion?.step === "reported" && suspicion.cause === "external" && isAboutFailures(suspicion.symptom)
  if (!found || isShared) return
  if (isOpen(rollout)) return stopRollout(draft, rollout, found.symptom)
  if (mayReport(rollout) || obstacleToRollback(draft, rollout, found.symptom) === undefined)
    blameLate(draft, rollout, found.symptom, found.symptom.because)
}

/** A rollout has one suspicion at a time, so a report replaces only one about a milder problem. */
const mayReport = ({ suspicion }: Rollout): boolean =>
  !suspicion ||
  (suspicion.step === "reported" &&
    suspicion.symptom.kind !== "crashes" &&
    !isAboutFailures(suspicion.symptom))

function stopRollout(draft: Draft, rollout: Rollout, symptom: Symptom): void {
  if (isStopped(rollout) || isHeldForOutage(rollout)) return
  const { because } = symptom
  const action = actionForHarm(rollout)
  const autonomy = autonomyOf(draft, rollout, action)
  if (stopsRelease(action) && autonomy !== "dry-run")
    stop(draft, rollout, { action, autonomy, because, rule: crashesEntry })
  else if (!rollout.suspicion) reportHarm(draft, rollout, symptom, { cause: "release", because })
}

/** When a report ends unless there is another crash. */
export const crashTimes = (app: Application, region: Region): readonly Instant[] =>
  [stableIn(app, region), activeIn(app, region)].flatMap((rollout) =>
    rollout?.suspicion?.symptom.kind === "crashes"
      ? recurringCrashes(app, rollout).map(({ endsAt }) => endsAt)
      : [],
  )

type Finding = { readonly symptom: Symptom; readonly endsAt: Instant }

function recurringCrashes(app: Application, rollout: Rollout): readonly Finding[] {
  if (rollout.dismissed?.includes("crashes") || acceptedChanges(app, rollout).includes(crashesEntry))
    return []
  return Object.entries(rollout.crashRecords ?? {}).flatMap(([process, { rounds, example }]) => {
    if (rounds.length < thresholds.crashes.rounds || !example) return []
    const usual = usualCrashes(app, rollout, process)
    const recurrence = recurrenceOf(rounds, usual)
    if (!recurrence) return []
    const subject = process === web ? "its instances have" : `its process ${process} has`
    const because = `${subject} ${compare(recurrence, usual)}. The latest crash (immunity logs ${example.instance}): ${example.because}`
    return {
      symptom: { kind: "crashes", process, since: recurrence.since, because },
      endsAt: endOf(recurrence),
    }
  })
}

function compare({ rounds, since, latest }: Recurrence, usual: UsualCrashes): string {
  const own = `crashed in ${rounds} rounds within ${formatDuration(latest - since)}`
  if (usual.observed === 0) return `${own}, and earlier releases have no record of it`
  return `${own}, and earlier releases had ${usual.rounds === 0 ? "none" : usual.rounds} in ${formatDuration(usual.observed)}`
}

/** Crashes have stopped once three rounds have stayed away. */
const endOf = ({ rounds, since, latest }: Recurrence): Instant =>
  latest + Math.max(thresholds.crashes.interval, (3 * (latest - since)) / (rounds - 1))
