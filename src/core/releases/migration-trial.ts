import { migrationFinding } from "../migration/effects-on-data.ts"
import { describeTrial } from "../migration/summarize.ts"
import type { MigrationFinding, MigrationRule } from "../model/migration-trial.ts"
import { shellQuoted } from "../model/shell.ts"
import type { Application } from "../state/application.ts"
import type { Rollout } from "../state/rollout.ts"
import { isIrreversible } from "./data-barrier.ts"
import { acceptedChanges } from "./intended-changes.ts"

/** A finding counts as accepted if the release declares that kind of change. */
export function migrationFindings(
  app: Application,
  rollout: Rollout,
): readonly (MigrationFinding & { readonly isAccepted: boolean })[] {
  const result = rollout.migrationTrial?.result
  if (result?.kind !== "tried") return []
  const failure = result.findings.some(({ rule }) => rule === "data") ? rollout.snapshot?.failure : undefined
  const unsaved = migrationFinding(
    "snapshot",
    "",
    `destroys data, and no complete snapshot was taken, because ${failure}`,
  )
  const [accepted, declared] = [acceptedChanges(app, rollout), declaredRules(app, rollout)]
  return [...result.findings, ...(failure === undefined ? [] : [unsaved])].map((finding) => ({
    ...finding,
    isAccepted: accepted.includes(finding.entry) || declared.includes(finding.rule),
  }))
}

/** A contract step promises that the serving release no longer needs what it removes, which a replay can refute. */
function declaredRules(app: Application, rollout: Rollout): readonly MigrationRule[] {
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
}

/** The next steps for a rollout that its migration trial has halted. */
export function migrationAdvice(app: Application, rollout: Rollout): string {
  const open = migrationFindings(app, rollout).filter(({ isAccepted }) => !isAccepted)
  const entries = [...new Set(open.map(({ entry }) => shellQuoted(entry)))].join(" ")
  const steps = [...new Set(open.map(({ rule }) => remedies[rule]))].join(" ")
  return `The data in ${rollout.region} is unchanged. ${steps} If this is intended, run: immunity responses accept ${app.app}#${rollout.number} ${entries} --reason WHY`
}
