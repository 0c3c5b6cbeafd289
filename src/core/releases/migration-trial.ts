import { migrationFinding } from "../migration/effects-on-data.ts"
import { describeTrial } from "../migration/summarize.ts"
import {
  type MigrationFinding,
  type MigrationRule,
  type MigrationTrialResult,
  untriedEntry,
} from "../model/migration-trial.ts"
import { type QueuedFinding, queuedFinding } from "../model/queued-checks.ts"
import type { Application } from "../state/application.ts"
import { activeIn } from "../state/places.ts"
import type { Rollout } from "../state/rollout.ts"
import { isDeclaredIrreversible } from "./data-barrier.ts"
import { acceptedChanges } from "./intended-changes.ts"
import { describeCutover, neededPause, pauseFindings } from "./needed-pause.ts"
import { adviceOnRegionAhead, resultsAhead } from "./regions-ahead.ts"
import { unrefutedFindings } from "./unrefuted-findings.ts"

/** A finding counts as accepted if the release declares that kind of change. */
export const migrationFindings = (app: Application, rollout: Rollout): readonly QueuedFinding[] =>
  findingsWithRules(app, rollout).map((finding) =>
    queuedFinding(finding.entry, `its migration ${finding.because}`, isAcceptedIn(app, rollout, finding)),
  )

function findingsWithRules(app: Application, rollout: Rollout): readonly MigrationFinding[] {
  const result = rollout.migrationTrial?.result
  if (!result) return []
  const found = result.kind === "tried" ? result.findings : []
  const earlier = unrefutedFindings(app, rollout)
    .filter((one) => !isAcceptedIn(app, one.foundIn, one) && !found.some(({ entry }) => entry === one.entry))
    .map(({ foundIn, ...finding }) => ({
      ...finding,
      because: `was not fully tried, and in rollout ${foundIn.number} it ${finding.because}`,
    }))
  const isWaived = acceptedChanges(app, rollout).includes(untriedEntry)
  // Unlike other obstacles, a lack of memory comes and goes, so nobody has been told that trials are impossible.
  const missing =
    result.kind === "skipped" && result.lacksMemory
      ? [migrationFinding("unprotected", "", `was not tried, because ${result.because}`)]
      : missingSnapshot(result, rollout.snapshot?.failure)
  const unchecked = isWaived ? [] : [...earlier, ...missing]
  const own = [...found, ...pauseFindings(app, rollout, result), ...unchecked]
  const ahead = new Map(findingsAhead(app, rollout).map((finding) => [finding.entry, finding]))
  for (const { entry } of own) ahead.delete(entry)
  return [...own, ...ahead.values()]
}

/** A later region may be about to run an earlier commit's migration, whose findings were accepted for that commit. */
const findingsAhead = (app: Application, rollout: Rollout): readonly MigrationFinding[] =>
  resultsAhead(app, rollout).flatMap(({ there, result }) => {
    const region = app.regions.find(({ name }) => name === there.region)
    const earlier = region && activeIn(app, region)
    const found = (result.kind === "tried" ? result.findings : []).map((finding) => ({
      ...finding,
      because: `${finding.because} in ${there.region}`,
    }))
    return [...found, ...pauseFindings(app, there, result)].filter(
      (finding) => !earlier || !isAcceptedIn(app, earlier, finding),
    )
  })

const isAcceptedIn = (app: Application, rollout: Rollout, { entry, rule }: MigrationFinding): boolean =>
  acceptedChanges(app, rollout).includes(entry) || declaredRules(app, rollout).includes(rule)

/** Only a migration that was fully tried, and that destroys nothing, may run without a snapshot. */
function missingSnapshot(
  result: MigrationTrialResult,
  failure: string | undefined,
): readonly MigrationFinding[] {
  if (failure === undefined) return []
  const unsaved = `no complete snapshot was taken, because ${failure}`
  if (result.kind === "skipped") {
    const because =
      result.because === failure
        ? `could be neither tried nor preceded by a snapshot, because ${failure}`
        : `was not tried, because ${result.because}, and ${unsaved}`
    return [migrationFinding("unprotected", "", because)]
  }
  if (result.findings.some(({ rule }) => rule === "data"))
    return [migrationFinding("snapshot", "", `destroys data, and ${unsaved}`)]
  return result.gaps.length > 0
    ? [migrationFinding("unprotected", "", `was not fully tried, and ${unsaved}`)]
    : []
}

/** A contract step promises that the serving release no longer needs what it removes, which a replay can refute. */
function declaredRules(app: Application, rollout: Rollout): readonly MigrationRule[] {
  if (rollout.policy.releaseCommand?.copy?.pinned) return []
  if (isDeclaredIrreversible(app, rollout)) return ["data", "breaks", "replay"]
  return rollout.migrations?.contract.length ? ["data", "breaks"] : []
}

/** The trial's result and the snapshot, as a clause that continues "Its migration was". Undefined without a result. */
export function migrationClause({ migrationTrial, snapshot, pause }: Rollout): string | undefined {
  const result = migrationTrial?.result
  if (!result) return undefined
  const isCutover = pause?.purpose === "cutover"
  return [
    describeTrial(isCutover && result.kind === "tried" ? { ...result, bridges: [] } : result),
    ...(isCutover ? ["the region is cut over, without a canary or a rollback"] : []),
    ...(snapshot?.taken === undefined ? [] : [`snapshot ${snapshot.taken} has the data from before it`]),
  ].join("; ")
}

/** The parts of a migration's protection that were missing. */
export function migrationGaps({ migrationTrial, snapshot, bridgeFailure }: Rollout): readonly string[] {
  const result = migrationTrial?.result
  return [
    ...(result?.kind === "skipped" ? [describeTrial(result)] : (result?.gaps ?? [])),
    ...(snapshot?.failure === undefined
      ? []
      : [`no complete snapshot was taken, because ${snapshot.failure}`]),
    ...(bridgeFailure === undefined
      ? []
      : [`the defaults of its bridges were not set, because ${bridgeFailure}`]),
  ]
}

const remedies: Readonly<Record<MigrationRule, string>> = {
  failure: "Repair the rows or the migration, and push a commit.",
  data: "Push a fix.",
  lock: "Make the change in batches or concurrently.",
  breaks:
    "Split the change: give a new column a default in the database or allow NULL, and remove or rename something only after a release that no longer uses it.",
  replay: "Split the change, so that the previous release works on the new schema.",
  pause: "Accept the pause at a quiet time.",
  snapshot: "Remove the cause, then halt and retry the rollout.",
  unprotected: "Remove the cause, then halt and retry the rollout.",
}

export function migrationRemedy(app: Application, rollout: Rollout): string {
  const open = findingsWithRules(app, rollout).filter((finding) => !isAcceptedIn(app, rollout, finding))
  const isEarlier = unrefutedFindings(app, rollout).some(({ entry }) =>
    open.some((one) => one.entry === entry),
  )
  const retry = isEarlier ? ["If this commit has the fix, halt and retry the rollout to try it again."] : []
  // A change that is found by its definition explains the steps of the replay that it breaks.
  const explained = open.filter(({ rule }) => rule !== "replay" || !open.some((one) => one.rule === "breaks"))
  const steps = new Set(
    explained.map(
      ({ rule, edit }) =>
        (rule === "failure" && adviceOnRegionAhead(app, rollout)) || (edit ?? remedies[rule]),
    ),
  )
  const trials = [{ there: rollout, result: rollout.migrationTrial?.result }, ...resultsAhead(app, rollout)]
  const cutover = trials
    .map(({ there, result }) => describeCutover(there, neededPause(app, there, result)))
    .findLast(Boolean)
  const unchanged = `The data in ${trials.map(({ there }) => there.region).join(" and ")} is unchanged.`
  return [unchanged, ...steps, ...retry, ...(cutover ? [cutover] : [])].join(" ")
}
