import { commitOf, replacedSecrets } from "../model/configuration.ts"
import { type ReleaseId, shortCommit } from "../model/ids.ts"
import type { Compatibility } from "../model/migration-trial.ts"
import type { Policy } from "../model/policy.ts"
import type { Application, Closure } from "../state/application.ts"
import { builtAtOf } from "../state/newest-release.ts"
import type { Rollout } from "../state/rollout.ts"
import { isIrreversible, lastingChange } from "./data-barrier.ts"
import { usesOtherDatabase } from "./database-switch.ts"

/** The ways in which Immunity gives requests to an older release by itself, and the obstacles that prevent each. */
const obstaclesOf = {
  /** An experiment, a takeover or a rollback after the rollout has succeeded. */
  "after-rollout": ["secret", "hotfix", "irreversible", "other-database", "unknown-data"],
  /** An experiment during the rollout. A rotation has not succeeded yet, and its new value may be the fault. */
  withdrawal: ["hotfix", "irreversible", "other-database", "unknown-data"],
  /** The release has failed its analysis in another region, beside the older one and after the same migration. */
  "failed-elsewhere": ["secret", "hotfix", "irreversible", "other-database", "doubted-data"],
  /** These tabs have used the older release all through the rollout, and may break without it. */
  "open-tabs": ["secret", "hotfix", "irreversible", "other-database", "doubted-data"],
} as const

export type ReturnPath = keyof typeof obstaclesOf
type ObstacleKind = (typeof obstaclesOf)[ReturnPath][number]

/** `because` completes a sentence about the newer release, such as "It was not rolled back, because". */
export type ReturnObstacle = { readonly kind: ObstacleKind; readonly because: string }

/** The one place that decides whether an older release may serve again without an operator's command. */
export function obstacleToReturn(
  app: Application,
  path: ReturnPath,
  newer: Rollout,
  older: Rollout | undefined = app.rollouts[newer.from ?? 0],
): ReturnObstacle | undefined {
  for (const kind of obstaclesOf[path]) {
    const because = older && checks[kind](app, newer, older)
    if (because !== undefined) return { kind, because }
  }
  return undefined
}

type Check = (app: Application, newer: Rollout, older: Rollout) => string | undefined

const checks: Readonly<Record<ObstacleKind, Check>> = {
  secret({ releases }, newer, older) {
    const [before, after] = [releases[older.release], releases[newer.release]]
    const keys =
      before && after ? replacedSecrets(before.configuration, after.configuration, newer.region) : []
    return keys.length > 0
      ? `${shortCommit(older.release)} has the replaced value of ${keys.join(", ")}`
      : undefined
  },
  hotfix(app, newer, older) {
    const closure = app.closures?.findLast(
      (one) =>
        one.commit === commitOf(newer.release) ||
        (contains(app, newer.release, one) && !contains(app, older.release, one)),
    )
    return (
      closure && `releases before ${shortCommit(closure.commit)} were closed by a hotfix or by pools close`
    )
  },
  irreversible(app, newer, older) {
    const isLasting =
      isIrreversible(app, newer) ||
      Boolean(newer.migrations?.contract.length) ||
      rolloutsSince(app, older).some((rollout) => lastingChange(app, older.release, rollout, "unjudged"))
    return isLasting ? "its changes are irreversible" : undefined
  },
  "other-database"({ releases }, { release, region }, older) {
    return usesOtherDatabase(releases[older.release], releases[release], region)
      ? `${shortCommit(older.release)} uses another database`
      : undefined
  },
  "unknown-data": (app, newer, older) => whyDataMayNotFit(app, older, [newer, ...rolloutsSince(app, older)]),
  /** The same, but only for the release commands that `release.copy` applies to. */
  "doubted-data": (app, newer, older) =>
    whyDataMayNotFit(
      app,
      older,
      [newer, ...rolloutsSince(app, older)].filter(({ migrationTrial }) => migrationTrial),
    ),
}

/** Whether the owner marks the migrations that break older releases, so that no trial has to vouch for the others. */
export const declaresMigrations = ({ migrations, rollback }: Policy): boolean =>
  migrations !== undefined || rollback.irreversible.length > 0

function whyDataMayNotFit(app: Application, older: Rollout, later: readonly Rollout[]): string | undefined {
  // A baseline that still has its share of a rollout is writing to the data anyway.
  if (app.regions.some(({ stable, weights }) => stable === older.number && weights[stable])) return undefined
  const migration = later.find(
    (rollout) =>
      rollout.releaseCommand !== undefined &&
      commitOf(rollout.release) !== commitOf(older.release) &&
      !declaresMigrations(rollout.policy) &&
      !isShownToFit(app, rollout, older),
  )
  const evidence = migration?.migrationTrial
    ? "its trial has not shown that it does"
    : "immunity.yaml declares no migrations"
  return (
    migration &&
    `${shortCommit(older.release)} may not fit the data after the release command of ${shortCommit(migration.release)} (${evidence})`
  )
}

/** Whether the trial of a rollout's migration has shown that an older release works with its data. */
function isShownToFit(app: Application, rollout: Rollout, older: Rollout): boolean {
  const compatibilityOf = ({ migrationTrial }: Rollout): Compatibility =>
    migrationTrial?.result?.kind === "tried" ? migrationTrial.result.compatibility : "unknown"
  // A trial speaks only for the release that was serving at the time.
  const fits = (one: Rollout): boolean =>
    compatibilityOf(one) === "unchanged" ||
    (compatibilityOf(one) === "compatible" &&
      one.releaseCommand?.passed === true &&
      commitOf(app.rollouts[one.from ?? 0]?.release ?? "") === commitOf(older.release))
  if (compatibilityOf(rollout) !== "unchanged") return fits(rollout)
  // Nothing is left to migrate if another region with the same database has done it.
  return Object.values(app.rollouts)
    .filter((one) => one.region !== rollout.region && one.releaseCommand && one.number < rollout.number)
    .filter((one) => builtAtOf(app, one.release) > builtAtOf(app, older.release))
    .filter((one) => commitOf(one.release) !== commitOf(older.release))
    .every(fits)
}

/** The state keeps only the newest commits, so the time decides between two that it has forgotten. */
function contains({ commits, releases }: Application, release: ReleaseId, closure: Closure): boolean {
  if (commitOf(release) === closure.commit) return true
  const own = commits.findIndex(({ id }) => id === commitOf(release))
  const closing = commits.findIndex(({ id }) => id === closure.commit)
  return own < 0 && closing < 0 ? builtAtOf({ releases }, release) > closure.at : own > closing
}

/** The later rollouts of its region that may have changed the data, including failed ones. */
const rolloutsSince = ({ rollouts }: Application, older: Rollout): readonly Rollout[] =>
  Object.values(rollouts).filter(
    ({ number, region, hadTraffic, releaseCommand }) =>
      number > older.number && region === older.region && (hadTraffic || releaseCommand !== undefined),
  )
