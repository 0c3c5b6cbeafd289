// An image that migrates when it starts changes the data without a trial, a snapshot or a bridge. If a release
// command runs the same migrations first, they get all three, and the start finds nothing left to do.
import { copiedData } from "../copied-data.ts"
import type { Plan } from "../plan.ts"
import type { Project } from "../project.ts"
import { worksAlike } from "./reductions.ts"
import type { RunReport } from "./run-report.ts"
import type { Works } from "./trial-state.ts"

export const hasMigrations = ({ files }: Project): boolean =>
  files.some((path) => /(^|\/)(migrations?|migrate|alembic|drizzle)\/[^.]/i.test(path))

/** Whether the application created its tables without a release command, and they can be copied. */
export const migratesAtStart = ({ plan, tableCount }: Works): boolean =>
  Boolean(tableCount) && plan.release === undefined && "what" in copiedData(plan)

/**
 * Whether the release command of `plan` created the tables that the start had created by itself. Another tool's
 * history table, or a table that only the start creates, shows that the two migrate differently.
 */
export const migratesAlike = (plan: Plan, report: RunReport, before: Works): boolean =>
  worksAlike(plan, report, before) &&
  report.tableCountBeforeStart === before.tableCount &&
  report.tableCount === before.tableCount &&
  report.coexistence?.repeatFailed === undefined &&
  report.coexistence?.restartFailed === undefined

export const unprotectedMigrationNote =
  "it migrates when it starts, and the trial found no release command that does the same, so its migrations get no trial and no snapshot; set release.run to that command, and release.copy to { bridge: true }"
