import { setTimeout } from "node:timers/promises"
import { runIn } from "../../core/instances/instance-spec.ts"
import type { DatabaseChange } from "../../core/migration/observation.ts"
import type { UnsafeStart } from "../../core/model/migration-trial.ts"
import type { Duration } from "../../core/model/time.ts"
import type { DatabaseCopy } from "../../data/engines/database.ts"
import type { Launch, Runner } from "../throwaway/runner/runner.ts"

/** `change`: the copy's state after the migration. */
type Migrated = { readonly copy: DatabaseCopy; readonly change: DatabaseChange }

const groupTimeout: Duration = 300_000
/** Some applications listen first, and set up their schema in the background. */
const quietFor: Duration = 2_000
const maxSettling: Duration = 20_000

/**
 * Starts the previous release on the migrated copies, as a rollback would. Knex then refuses to run, because it lacks
 * a migration's file, and TypeORM's `synchronize` drops the columns that it does not know.
 */
export async function startPrevious(
  runner: Runner,
  previous: Launch,
  migrated: readonly Migrated[],
  signal: AbortSignal,
): Promise<UnsafeStart | undefined> {
  const hasStarted = await start(runner, previous, migrated, signal).catch(() => false)
  signal.throwIfAborted()
  await runner.stop(previous.id, 0)
  for (const { copy, change } of migrated)
    if ((await copy.compare()).after.digest !== change.after.digest) return "changes-schema"
  return hasStarted ? undefined : "fails"
}

async function start(
  runner: Runner,
  launch: Launch,
  migrated: readonly Migrated[],
  signal: AbortSignal,
): Promise<boolean> {
  const member = launch.run.compose?.containers.find(({ role }) => role === "instance")
  if (member) {
    const run = { ...runIn(launch.run, member.name), start: "" }
    return (await runner.task({ ...launch, run }, { timeout: groupTimeout })) === undefined
  }
  if ((await runner.start(launch, { failsFast: true })).kind !== "ready") return false
  const readyAt = performance.now()
  let activeAt = readyAt
  while (performance.now() < Math.min(activeAt + quietFor, readyAt + maxSettling)) {
    await setTimeout(100, undefined, { signal })
    for (const { copy } of migrated) if ((await copy.activity()).isActive) activeAt = performance.now()
  }
  return (await runner.describe(launch.id)).state !== "ended"
}
