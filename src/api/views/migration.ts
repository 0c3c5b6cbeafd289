import { commitOf } from "../../core/model/configuration.ts"
import { formatDuration } from "../../core/model/durations.ts"
import { shortCommit } from "../../core/model/ids.ts"
import { migrationClause } from "../../core/releases/migration-trial.ts"
import { contractWait, rollbackBarrier } from "../../core/releases/migrations.ts"
import type { Application } from "../../core/state/application.ts"
import { stableIn } from "../../core/state/places.ts"
import { type Rollout, terminal } from "../../core/state/rollout.ts"
import type { MigrationView, RolloutSummary, RolloutView } from "../contract/views.ts"

export const kindOf = ({ migrations }: Rollout): MigrationView["kind"] | undefined =>
  migrations && (migrations.contract.length > 0 ? "contract" : "expand")

/** A rollout's changes to shared data, and how long both releases must be compatible. */
export function migrationOf(app: Application, rollout: Rollout): MigrationView | undefined {
  const kind = kindOf(rollout)
  if (!rollout.migrations || kind === undefined) return undefined
  const back = rollbackBarrier(app, rollout, 0)
  return {
    kind,
    paths: [...rollout.migrations.contract, ...rollout.migrations.expand],
    shared: [...(rollout.policy.migrations?.shared ?? [])],
    window: windowOf(app, rollout),
    ...(back === undefined || app.override ? {} : { noWayBack: back }),
    waitsForKept: rollout.phase.name === "queued" ? [...(contractWait(app, rollout)?.kept ?? [])] : [],
  }
}

function windowOf(app: Application, rollout: Rollout): string {
  const own = shortCommit(rollout.release)
  const before = rollout.from === undefined ? undefined : app.rollouts[rollout.from]?.release
  const old = before === undefined ? "the previous release" : shortCommit(before)
  const region = app.regions.find(({ name }) => name === rollout.region)
  const hasEnded = terminal(rollout.phase)
  if (!hasEnded && rollout.pause?.purpose === "cutover") return `${old} stops before the migration of ${own}`
  if (rollout.phase.name === "queued") return `${own} and ${old} will both run during the rollout`
  if (!hasEnded) return `${own} and ${old} both run until the rollout succeeds or is rolled back`
  // After a rollback, it may serve from another pool or with another configuration.
  const serving = region && stableIn(app, region)?.release
  if (serving !== undefined && before !== undefined && commitOf(serving) === commitOf(before))
    return `${shortCommit(serving)} serves here: shared data must stay compatible with it`
  const kept = rollout.from !== undefined && region?.kept.includes(rollout.from)
  const { window } = rollout.policy.migrations ?? {}
  if (kept)
    return window === undefined || rollout.phase.name !== "succeeded"
      ? `${old} is on standby for instant rollback: shared data must stay compatible with both releases until that pool is released`
      : `${old} is on standby for instant rollback: shared data must stay compatible with both releases for ${formatDuration(window)} after the rollout`
  return `${old} no longer runs here`
}

export function migrationTrialView(rollout: Rollout): RolloutView["migrationTrial"] {
  const { job, result } = rollout.migrationTrial ?? {}
  const sentence = migrationClause(rollout)
  if (sentence === undefined) return undefined
  const compatibility = result?.kind === "tried" ? result.compatibility : undefined
  return { sentence, job: job?.id, compatibility, snapshot: rollout.snapshot?.taken }
}

/** The wait of a queued rollout whose contract step would break releases that may still serve. */
export function contractWaitOf(app: Application, rollout: Rollout): RolloutSummary["wait"] {
  const { phase } = rollout
  const wait = phase.name === "queued" ? contractWait(app, rollout) : undefined
  if (!wait || phase.name !== "queued") return undefined
  return { for: wait.because, since: phase.since, until: wait.until, then: wait.then }
}
