import { Draft } from "../evolve/draft.ts"
import { keptUntil } from "../instances/kept-pools.ts"
import { shortCommit } from "../model/ids.ts"
import type { Policy, RegionPolicy } from "../model/policy.ts"
import { formatTime, type Instant } from "../model/time.ts"
import { describeIrreversibleChange } from "../releases/irreversible-change.ts"
import { declaresMigrations, obstacleToReturn, type ReturnObstacle } from "../releases/return-rule.ts"
import { whyUnsafeToStart } from "../releases/unsafe-start.ts"
import { cannotRollBack } from "../rollout/hold.ts"
import { fallbackPool, obstacleToRestore } from "../rollout/rollback.ts"
import type { Application, Region } from "../state/application.ts"
import { emptyApplication } from "../state/empty-application.ts"
import { activeIn, productionRegions, stableIn } from "../state/places.ts"
import { obstacleToLateAction } from "../watch/obstacles.ts"
import { verifiedIn } from "../watch/verification.ts"
import { watchedIn } from "../watch/watch.ts"

/** Whether Immunity would roll back a bad release automatically. If not, `sentence` says why, and how to change that. */
export type RollbackOutlook = { readonly isAutomatic: boolean; readonly sentence: string }

const no = (sentence: string): RollbackOutlook => ({ isAutomatic: false, sentence })
const yes = (sentence: string): RollbackOutlook => ({ isAutomatic: true, sentence })

/** The outlook of the production region that is protected least; undefined before the first rollout. */
export function rollbackOutlook(app: Application, at: Instant): RollbackOutlook | undefined {
  // A running release command only delays a rollback.
  const { releaseJob: _, ...lasting } = app
  const draft = new Draft(lasting, at, "immunity")
  return weakestOf(productionRegions(app).flatMap((region) => outlookIn(draft, region) ?? []))
}

/** The outlook for the releases of a file, whatever is live now. */
export function rollbackOutlookOf(policy: Policy): RollbackOutlook | undefined {
  const draft = new Draft(emptyApplication(policy.app), 0, "immunity")
  const production = policy.regions.filter((region) => region.production)
  const regions = production.length > 0 ? production : policy.regions
  return weakestOf(regions.map((region) => obstacleInFile(draft, policy, region) ?? usualOutlook(policy)))
}

const weakestOf = (outlooks: readonly RollbackOutlook[]): RollbackOutlook | undefined =>
  outlooks.find(({ isAutomatic }) => !isAutomatic) ?? outlooks[0]

function outlookIn(draft: Draft, region: Region): RollbackOutlook | undefined {
  const { state, at } = draft
  const active = activeIn(state, region)
  const latest = active && active.phase.name !== "queued" ? active : stableIn(state, region)
  const regionPolicy = latest?.policy.regions.find(({ name }) => name === region.name)
  if (!latest || !regionPolicy) return undefined
  const inFile = obstacleInFile(draft, latest.policy, regionPolicy)
  if (inFile) return inFile
  const commit = shortCommit(latest.release)
  if (latest.from === undefined)
    return no(`${commit} would not be rolled back, because it is the first release. Later releases will be`)
  if (latest === active)
    return cannotRollBack(draft, active)
      ? no(
          `${commit} would not be rolled back, because ${describeIrreversibleChange(state, active)}. ${fixForward}`,
        )
      : usualOutlook(latest.policy)
  if (!watchedIn(state, region, at) && !verifiedIn(state, region, at)) return usualOutlook(latest.policy)

  const obstacle = obstacleToReturn(state, "after-rollout", latest)
  if (obstacle)
    return no(`${commit} would not be rolled back, because ${obstacle.because}. ${remedies[obstacle.kind]}`)
  const isRunning = fallbackPool(state, latest) !== undefined
  const unstartable = isRunning
    ? whyUnsafeToStart(state, draft.rollout(latest.from))
    : obstacleToRestore(draft, latest)
  if (unstartable === undefined) return yes(`${commit} would be rolled back automatically if it failed`)
  const remedy = whyUnsafeToStart(state, draft.rollout(latest.from)) ? migrateApart : fixForward
  if (!isRunning) return no(`${commit} would not be rolled back, because ${unstartable}. ${remedy}`)
  const until = keptUntil(state, region)
  return yes(
    `${commit} would be rolled back automatically only while the previous release keeps running${until === undefined ? "" : `, until ${formatTime(until)}`}, because ${unstartable}. ${remedy}`,
  )
}

function obstacleInFile(draft: Draft, policy: Policy, region: RegionPolicy): RollbackOutlook | undefined {
  const action = obstacleToLateAction(draft, { policy, region: region.name, purpose: "deploy" })
  if (action !== undefined)
    return no(`a bad release would not be rolled back, because ${action}. Change that in immunity.yaml`)
  const late = "a release that fails after its rollout would not be rolled back, because"
  if (!policy.signals?.history) return no(`${late} signals.history is off. Set it to true`)
  if (region.watch === undefined)
    return no(`${late} ${region.name} has no watch. Give that region watch: 12h`)
  if (policy.releaseCommand && !policy.releaseCommand.copy && !declaresMigrations(policy))
    return no(
      `${late} its release command may have changed the data. Set release.copy for PostgreSQL or SQLite, or else list the migrations' files in migrations.paths`,
    )
  return undefined
}

function usualOutlook(policy: Policy): RollbackOutlook {
  const exception = declaresMigrations(policy)
    ? ", unless it has a change that is marked as irreversible"
    : policy.releaseCommand
      ? ", unless it has a migration that the previous release may not work with"
      : ""
  return yes(`a bad release would be rolled back automatically${exception}`)
}

const fixForward = "If it fails, push a fix"
const migrateApart = "If the application migrates when it starts, leave that to a release command instead"
const nextIsCovered = "That does not apply to the next release"
const declareMigrations =
  "To vouch for your migrations yourself, list them in migrations.paths, and the breaking ones in rollback.irreversible"

const remedies: Readonly<Record<ReturnObstacle["kind"], string>> = {
  secret: nextIsCovered,
  hotfix: nextIsCovered,
  "other-database": nextIsCovered,
  irreversible: fixForward,
  "unknown-data": declareMigrations,
  "doubted-data": declareMigrations,
}
