import type { RegionName } from "../model/ids.ts"
import type { MigrationFinding, MigrationSummary } from "../model/migration-trial.ts"
import type { Application } from "../state/application.ts"
import { builtAtOf } from "../state/newest-release.ts"
import type { Rollout } from "../state/rollout.ts"

/** A finding of an earlier trial, with the rollout that had that trial. */
export type EarlierFinding = MigrationFinding & { readonly foundIn: Rollout }

type EarlierTrial = { readonly of: Rollout; readonly result: MigrationSummary }

/**
 * The findings of earlier trials in a rollout's region that its own trial could not look for, because it failed or
 * covered less. Its commit may still have their migration, so a failed job must not be a way around a halt.
 */
export function unrefutedFindings(app: Application, rollout: Rollout): readonly EarlierFinding[] {
  const includes = (later: Rollout, earlier: Rollout): boolean =>
    later.number >= earlier.number && builtAtOf(app, later.release) >= builtAtOf(app, earlier.release)
  const included = Object.values(app.rollouts).filter((one) => includes(rollout, one))
  const rollouts = included.filter(({ region }) => region === rollout.region)
  const trials = included.flatMap((one) => trialsOn(rollout.region, one))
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

/** The trials that a rollout has made on the data of a region, oldest first. */
const trialsOn = (region: RegionName, of: Rollout): readonly EarlierTrial[] =>
  (of.region === region
    ? [...(of.discardedTrials ?? []), of.migrationTrial]
    : [of.trialsAhead?.[region]]
  ).flatMap((trial) => (trial?.result?.kind === "tried" ? { of, result: trial.result } : []))
