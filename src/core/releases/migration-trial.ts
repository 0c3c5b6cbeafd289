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
import type { Rollout } from "../state/rollout.ts"
import { isIrreversible } from "./data-barrier.ts"
import { acceptedChanges } from "./intended-changes.ts"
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
  return [...found, ...unchecked]
}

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
  if (isIrreversible(app, rollout)) return ["data", "breaks", "replay"]
  return rollout.migrations?.contract.length ? ["data", "breaks"] : []
}

/** The trial's result and the snapshot, as a clause that continues "Its migration was". Undefined without a result. */
export function migrationClause({ migrationTrial, snapshot }: Rollout): string | undefined {
  const saved =
    snapshot?.taken === undefined ? "" : `; snapshot ${snapshot.taken} has the data from before it`
  return migrationTrial?.result && `${describeTrial(migrationTrial.result)}${saved}`
}

/** The parts of a migration's protection that were missing. */
export function migrationGaps({ migrationTrial, snapshot }: Rollout): readonly string[] {
  const result = migrationTrial?.result
  return [
    ...(result?.kind === "skipped" ? [describeTrial(result)] : (result?.gaps ?? [])),
    ...(snapshot?.failure === undefined
      ? []
      : [`no complete snapshot was taken, because ${snapshot.failure}`]),
  ]
}

const remedies: Readonly<Record<MigrationRule, string>> = {
  failure: "Repair the rows or the migration, and push a commit.",
  data: "Push a fix.",
  lock: "Make the change in batches or concurrently.",
  breaks:
    "Split the change: give a new column a default in the database or allow NULL, and remove or rename something only after a release that no longer uses it.",
  replay: "Split the change, so that the previous release works on the new schema.",
  snapshot: "Remove the cause, then halt and retry the rollout.",
  unprotected: "Remove the cause, then halt and retry the rollout.",
}

export function migrationRemedy(app: Application, rollout: Rollout): string {
  const open = findingsWithRules(app, rollout).filter((finding) => !isAcceptedIn(app, rollout, finding))
  const isEarlier = unrefutedFindings(app, rollout).some(({ entry }) =>
    open.some((one) => one.entry === entry),
  )
  const retry = isEarlier ? ["If this commit has the fix, halt and retry the rollout to try it again."] : []
  const steps = [...new Set(open.map(({ rule }) => remedies[rule])), ...retry].join(" ")
  return `The data in ${rollout.region} is unchanged. ${steps}`
}
