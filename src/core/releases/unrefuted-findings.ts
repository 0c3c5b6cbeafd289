import type { MigrationFinding } from "../model/migration-trial.ts"
import type { Application } from "../state/application.ts"
import { builtAtOf } from "../state/newest-release.ts"
import type { Rollout } from "../state/rollout.ts"
import { trialsOn } from "../state/tried-databases.ts"

/** A finding of an earlier trial, with the rollout that had that trial. */
export type EarlierFinding = MigrationFinding & { readonly foundIn: Rollout }

/**
 * The findings of earlier trials in a rollout's region that its own trial could not look for, because it failed or
 * covered less. Its commit may still have their migration, so a failed job must not be a way around a halt.
 */
export function unrefutedFindings(app: Application, rollout: Rollout): readonly EarlierFinding[] {
  const includes = (later: Rollout, earlier: Rollout): boolean =>
    later.number >= earlier.number && builtAtOf(app, later.release) >= builtAtOf(app, earlier.release)
  const included = Object.values(app.rollouts).filter((one) => includes(rollout, one))
  const rollouts = included.filter(({ region }) => region === rollout.region)
  const trials = included.flatMap((of) => trialsOn(rollout.region, of).map((result) => ({ of, result })))
  return trials.flatMap(({ of, result }, at) => {
    const isRefuted = trials
      .slice(at + 1)
      .some((later) => includes(later.of, of) && (later.result.gaps.length === 0 || result.gaps.length > 0))
    const hasRun = rollouts.some((one) => one !== rollout && includes(one, of) && one.releaseCommand?.passed)
    return isRefuted || hasRun || result === rollout.migrationTrial?.result
      ? []
      : result.findings.map((finding) => ({ ...finding, foundIn: of }))
  })
}
