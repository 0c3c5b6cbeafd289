import { commitOf } from "../model/configuration.ts"
import { hasNothingToMigrate, type UnsafeStart } from "../model/migration-trial.ts"
import type { Application } from "./application.ts"
import { awaitsReleaseCommand } from "./places.ts"
import type { Rollout } from "./rollout.ts"

/** `after`: the rollout whose migration has made it so. */
export type StartHazard = { readonly kind: UnsafeStart; readonly after: Rollout }

/** Whether the start would change a schema that may hold the only copy of a value: saved by a user, or moved there. */
export function mayLoseValues({ rollouts }: Application, { kind, after }: StartHazard): boolean {
  const result = after.migrationTrial?.result
  const mayHaveMoved = result?.kind === "tried" && result.findings.some(({ rule }) => rule === "data")
  const wasUsed = Object.values(rollouts).some(
    ({ number, region, hadTraffic }) => hadTraffic && region === after.region && number >= after.number,
  )
  return kind === "changes-schema" && (wasUsed || mayHaveMoved)
}

/** What trials have shown a release to do if it is started on the present data of its region; undefined if no harm. */
export function startHazardOf(app: Application, older: Rollout | undefined): StartHazard | undefined {
  if (!older) return undefined
  const hazards = Object.values(app.rollouts).flatMap((after): StartHazard | readonly [] => {
    const { number, region, release, releaseCommand } = after
    if (number <= older.number || region !== older.region || !releaseCommand) return []
    // The restore of a snapshot undoes a migration, which then awaits its command again.
    const isUndone = releaseCommand.passed === true && awaitsReleaseCommand(app, after)
    const kind = !isUndone && commitOf(release) !== commitOf(older.release) && unsafeStartAfter(app, after)
    return kind ? { kind, after } : []
  })
  return hazards.find(({ kind }) => kind === "changes-schema") ?? hazards[0]
}

/** Nothing is left to migrate if another region with the same database has done it, so that region's trial counts. */
function unsafeStartAfter({ rollouts }: Application, rollout: Rollout): UnsafeStart | undefined {
  const tried = hasNothingToMigrate(rollout.migrationTrial?.result)
    ? Object.values(rollouts).filter((one) => one.release === rollout.release && one.releaseCommand)
    : [rollout]
  return tried
    .map(({ migrationTrial }) => migrationTrial?.result)
    .flatMap((result) => (result?.kind === "tried" && result.unsafeStart) || [])[0]
}
