import { canonicalJson } from "../model/canonical-json.ts"
import { type RegionName, shortCommit } from "../model/ids.ts"
import { hasNothingToMigrate, type MigrationTrialResult } from "../model/migration-trial.ts"
import type { Application, Region } from "../state/application.ts"
import { mustNotWrite } from "../state/data-jobs.ts"
import { headRelease } from "../state/newest-release.ts"
import { awaitsReleaseCommand, productionRegions, servedIn } from "../state/places.ts"
import { type Rollout, regionPolicy } from "../state/rollout.ts"
import { servicesOf } from "../state/service-usage.ts"
import { needsApproval } from "./gate.ts"

/**
 * The later regions on whose data a rollout's migration can be tried before its own region migrates. A trial runs the
 * commit with a region's data and secrets, so it passes no gate.
 */
export function regionsAhead(app: Application, rollout: Rollout): readonly Region[] {
  const release = app.releases[rollout.release]
  const later = app.regions.slice(app.regions.findIndex(({ name }) => name === rollout.region) + 1)
  const gated = later.findIndex((region) => {
    const policies = [headRelease(app), release, servedIn(app, region)].flatMap((one) => one?.policy ?? [])
    return needsApproval(app, policies, region.name)
  })
  return later.slice(0, gated < 0 ? undefined : gated).filter((region) => {
    const [{ name }, serving] = [region, servedIn(app, region)]
    return (
      serving !== undefined &&
      rollout.policy.regions.some((one) => one.name === name) &&
      awaitsReleaseCommand(app, { ...rollout, region: name }) &&
      !region.maintenance &&
      !mustNotWrite(app, name) &&
      // A region starts or changes its services only for its own rollout.
      canonicalJson(servicesOf(serving, name)) === canonicalJson(servicesOf(release, name))
    )
  })
}

/** The rollout as it would be queued in a later region. */
export const projectedTo = (app: Application, rollout: Rollout, region: RegionName): Rollout => ({
  ...rollout,
  region,
  from: app.regions.find(({ name }) => name === region)?.stable,
})

/** The results of a rollout's trials on the data of later regions. Its own replay stands for theirs. */
export function resultsAhead(
  app: Application,
  rollout: Rollout,
): readonly { readonly there: Rollout; readonly result: MigrationTrialResult }[] {
  const own = rollout.migrationTrial?.result
  const replayed = own?.kind === "tried" ? own.findings.filter(({ rule }) => rule === "replay") : []
  return Object.entries(rollout.trialsAhead ?? {}).flatMap(([region, { result }]) => {
    if (!result) return []
    const there = projectedTo(app, rollout, region)
    return {
      there,
      result: result.kind === "tried" ? { ...result, findings: [...result.findings, ...replayed] } : result,
    }
  })
}

/**
 * How to repair a region whose data has a migration that production never ran, if that may be why the release command
 * fails there. Many tools refuse a history with a migration whose file is gone or has changed.
 */
export function adviceOnRegionAhead(app: Application, rollout: Rollout): string | undefined {
  const fails = (result: MigrationTrialResult | undefined): boolean =>
    result?.kind === "tried" && result.findings.some(({ rule }) => rule === "failure")
  const failsElsewhere = resultsAhead(app, rollout).some(({ result }) => fails(result))
  if (regionPolicy(rollout).production || !fails(rollout.migrationTrial?.result) || failsElsewhere)
    return undefined
  const { region } = rollout
  const production = productionRegions(app).map(({ name }) => name)
  const inProduction = Object.values(app.releases).filter(({ migratedIn }) =>
    migratedIn?.some((name) => production.includes(name)),
  )
  const reached = Math.max(0, ...inProduction.map(({ builtAt }) => builtAt))
  const first = Object.values(app.rollouts).find(({ release, migrationTrial, ...one }) => {
    const { builtAt = 0, migratedIn = [] } = app.releases[release] ?? {}
    return (
      one.region === region &&
      one.releaseCommand &&
      migratedIn.includes(region) &&
      builtAt > reached &&
      !hasNothingToMigrate(migrationTrial?.result)
    )
  })
  if (!first || inProduction.length === 0) return undefined
  const ahead = `The database of ${region} is ahead: it has the migration of ${shortCommit(first.release)}, which production never ran.`
  return first.snapshot?.taken === undefined
    ? `${ahead} If this commit removes or edits that migration, undo it there with immunity run, and then halt and retry the rollout.`
    : `${ahead} If this commit removes or edits that migration, run "immunity snapshot restore ${app.app} ${first.snapshot.taken} --in-place" to return ${region} to the data from before it; the commit then continues by itself.`
}
