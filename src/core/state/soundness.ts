import { buildOf, builtRelease, commitOf } from "../model/configuration.ts"
import type { CommitId, ReleaseId } from "../model/ids.ts"
import type { Application, Commit, Quarantine, Release } from "./application.ts"
import { newestRelease } from "./newest-release.ts"
import { activeIn, productionRegions, stableIn } from "./places.ts"
import { type Rollout, terminal } from "./rollout.ts"

/** Whether a release may be rolled out automatically: not quarantined, withdrawn or reverted. */
export const isSound = (app: Application, release: Release): boolean =>
  !release.withdrawn && !release.reverted && blockOf(app, release) === undefined

/**
 * A release is quarantined if it failed, or its build failed on live traffic with another configuration. A
 * build that is live in production is not the cause.
 */
export function blockOf(app: Application, { id }: Pick<Release, "id">): Quarantine | undefined {
  const own = app.quarantine[id]
  if (own || servesProduction(app, id)) return own
  return blockedTwins(app, id)
    .map((twin) => app.quarantine[twin])
    .find((block) => block && receivedTraffic(app, block))
}

/** The blocked releases that another configuration made of the same build. */
export const blockedTwins = (app: Application, id: ReleaseId): readonly ReleaseId[] =>
  Object.keys(app.quarantine).filter((other) => other !== id && buildOf(other) === buildOf(id))

export const receivedTraffic = (app: Application, { rollout }: Quarantine): boolean =>
  rollout === undefined || app.rollouts[rollout]?.hadTraffic !== false

const servesProduction = (app: Application, id: ReleaseId): boolean =>
  app.regions.some(({ policy, stable }) => {
    const release = stable === undefined ? undefined : app.rollouts[stable]?.release
    return policy.production && release !== undefined && buildOf(release) === buildOf(id)
  })

/**
 * The release that a configuration change applies to: the one that serves production, or a newer one that is still
 * being promoted. A commit that was rejected, replaced or rolled back never returns this way.
 */
export function configurationBase(app: Application): Release | undefined {
  const serving = productionRegions(app).map((region) => stableIn(app, region)?.release)
  const moving = [newestRelease(app)?.id, ...app.regions.map((region) => activeIn(app, region)?.release)]
  const isBase = (release: Release): boolean =>
    serving.includes(release.id) ||
    (moving.includes(release.id) && isSound(app, release) && !wasStopped(app, release))
  return (
    newestRelease(app, (release) => isBase(release) && isSound(app, release)) ??
    newestRelease(app, (release) => isBase(release) && !release.withdrawn) ??
    reconfigurable(app)
  )
}

/** Whether a rollout has ended without success for this release, or for the one whose order it shares. */
export function hasStopped({ releases }: Application, rollout: Rollout, { id, order }: Release): boolean {
  const { phase, release } = rollout
  const isSame = releases[release]?.order === order && commitOf(release) === commitOf(id)
  return isSame && terminal(phase) && phase.name !== "succeeded" && phase.name !== "superseded"
}

/** Whether a rollout has left the queue for a configuration change, and is queued again after that. */
export const isPostponed = ({ releases }: Application, { phase, release }: Rollout): boolean =>
  phase.name === "superseded" && (releases[phase.by]?.order ?? Infinity) < (releases[release]?.order ?? 0)

/** Whether its latest rollout was cancelled or ran out of evidence. */
function wasStopped({ rollouts }: Application, { id }: Release): boolean {
  const last = Object.values(rollouts).findLast(({ release, repeatable }) => release === id && !repeatable)
  if (!last) return false
  return (
    last.purpose === "bisect" ||
    ["cancelled", "not-proven", "aborting", "rolling-back"].includes(last.phase.name)
  )
}

/**
 * The base while nothing serves: the newest sound release, or else one that failed before it received traffic,
 * because the new value may be what it lacked.
 */
export const reconfigurable = (app: Application): Release | undefined =>
  newestRelease(app, (release) => isSound(app, release)) ??
  newestRelease(app, ({ id, withdrawn }) => {
    const block = app.quarantine[id]
    return !withdrawn && block !== undefined && !receivedTraffic(app, block)
  })

/** The newest commit that its branch still has. */
export const newestCommit = ({ commits }: Pick<Application, "commits">) =>
  commits.findLast(({ withdrawn }) => !withdrawn)

/** The newest commit that is meant to be deployed, so that a skipped one does not hide its failure. */
export const newestUnskipped = ({ commits }: Pick<Application, "commits">): Commit | undefined =>
  commits.findLast(({ withdrawn, state }) => !withdrawn && state.name !== "skipped")

/** The newest release of a commit. A rebuild that has failed does not speak against the build that it was to replace. */
export function releaseOf(app: Application, commit: CommitId): Release | undefined {
  const newest = newestRelease(app, ({ id }) => commitOf(id) === commit)
  if (!newest || buildOf(newest.id) === builtRelease(commit) || !blockOf(app, newest)) return newest
  const isGood = (one: Release): boolean => commitOf(one.id) === commit && !blockOf(app, one)
  return newestRelease(app, isGood) ?? newest
}

/** Whether an operator named this very commit as a hotfix, or closed the releases before it. */
export const isHotfix = ({ closures = [] }: Application, commit: CommitId): boolean =>
  closures.some((closure) => closure.commit === commit)

/** The application was added before its immunity.yaml was committed, which is no failure. */
export const awaitsFirstFile = ({ commits, regions }: Application): boolean =>
  regions.length === 0 &&
  commits.length > 0 &&
  commits.every(({ state }) => state.name === "refused" && state.lacksFile)
