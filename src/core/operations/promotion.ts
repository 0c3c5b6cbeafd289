import { blockerOf } from "../conditions/blockers.ts"
import type { Draft } from "../evolve/draft.ts"
import { hooksPass } from "../hooks/hooks.ts"
import { tooCostly } from "../instances/cost-budget.ts"
import { scheduleFor } from "../instances/schedule.ts"
import { sameValues } from "../model/configuration.ts"
import type { AppName, CommitId, JobId, RolloutNumber } from "../model/ids.ts"
import { openFindings } from "../model/queued-checks.ts"
import { artifactGone } from "../releases/artifact-retention.ts"
import { lastingChange } from "../releases/data-barrier.ts"
import { switchesDatabase } from "../releases/database-switch.ts"
import { gateIn, needsApproval } from "../releases/gate.ts"
import { majorReasons } from "../releases/major.ts"
import { migrationsBetween } from "../releases/migrations.ts"
import { obstacleToReturn } from "../releases/return-rule.ts"
import { stepsAfter } from "../rollout/displace.ts"
import { needsExploration, reasonToHurry } from "../rollout/explore.ts"
import { pendingCheck, queuedChecks } from "../rollout/queued-checks.ts"
import { yieldToNewer } from "../rollout/supersede.ts"
import type { Application, Commit, Region, Release } from "../state/application.ts"
import { dataJobs } from "../state/data-jobs.ts"
import type { Event } from "../state/events.ts"
import { headRelease, newestRelease } from "../state/newest-release.ts"
import { hasCutOver } from "../state/pause.ts"
import { activeIn, keepsCommit, productionRegions, servedIn, stableIn } from "../state/places.ts"
import { inheritedScale } from "../state/process-types.ts"
import { unpassedChecks } from "../state/required-checks.ts"
import { allTraffic, type Rollout } from "../state/rollout.ts"
import { hasStopped, isPostponed, isSound } from "../state/soundness.ts"
import { type ConfigurationFirst, configurationFirst, hasGivenWay } from "./configuration-first.ts"

/** Builds the newest waiting commit and supersedes the others; one build at a time, one per commit. */
export function chooseCommit(draft: Draft): void {
  const waiting = draft.state.commits.filter(({ state, withdrawn }) => state.name === "waiting" && !withdrawn)
  const checked = waiting.filter((commit) => unpassedChecks(draft.state, commit).length === 0)
  const newest = checked.findLast(canBeBuilt)
  if (!newest || blockerOf(draft, "build")) return
  for (const commit of waiting.slice(0, waiting.indexOf(newest))) {
    draft.conclude(
      { type: "commit-superseded", commit: commit.id, supersededBy: newest.id },
      "a newer commit was waiting",
    )
  }
  // A build that cannot even start must not keep out the commit that corrects it.
  const { commits } = draft.state
  for (const { id, state } of commits.slice(
    0,
    commits.findIndex((one) => one.id === newest.id),
  ))
    if (state.name === "building" && !state.bisects && draft.limits.blockedJobs?.includes(state.job))
      draft.conclude(
        { type: "commit-superseded", commit: id, supersededBy: newest.id },
        "its build could not start, and a newer commit was waiting",
      )
  if (draft.state.commits.some((commit) => commit.state.name === "building")) return
  if (
    newest.state.name === "waiting" &&
    !hooksPass(draft, { commit: newest.id, policy: newest.state.policy }, "before-build")
  )
    return
  startBuild(draft, newest.id, "the newest waiting commit")
}

/** A commit that CI builds waits until its image is named. */
const canBeBuilt = ({ state }: Commit): boolean =>
  state.name === "waiting" && (state.policy.build.by !== "ci" || state.image !== undefined)

export function startBuild(draft: Draft, commit: CommitId, because: string, bisects?: "bisects"): void {
  const event = nextBuild(draft.state, commit)
  draft.conclude(bisects ? { ...event, bisects: true } : event, because)
}

export function nextBuild(app: Application, commit: CommitId): Extract<Event, { type: "build-started" }> {
  const attempt = (app.buildAttempts[commit] ?? 0) + 1
  return { type: "build-started", commit, job: `${buildsOf(app.app, commit)}${attempt}`, attempt }
}

/** The beginning of the names of a commit's builds; their number follows. */
export const buildsOf = (app: AppName, commit: CommitId): JobId => `${app}-build-${commit.slice(0, 12)}-`

/**
 * Queues rollouts: a success in one region makes a candidate for the next, where the newest one wins. A queued rollout
 * whose checks have begun gives way only once it is stuck, or else frequent commits would keep every release from
 * shipping. `isSettled`: no other rule has anything left to do, so a rollout without a job is stuck.
 */
export function queueRollouts(draft: Draft, isSettled = false): void {
  for (let i = 0; i < draft.state.regions.length; i++) {
    const region = draft.state.regions[i]
    if (!region || region.restore) continue
    const active = activeIn(draft.state, region)
    if (isSettled && active?.phase.name !== "queued") continue
    const next = nextFor(draft.state, region, i)
    const release = next ?? lastGood(draft.state, region)
    // The previous commit must not take over the users of a displaced release.
    const first =
      (next || active || !release) && !region.displaced
        ? configurationFirst(draft.state, region, next, draft.at)
        : undefined
    if (first && (!active || active.phase.name === "queued")) {
      if (active?.release !== first.id) queueFirst(draft, region, first, i)
      continue
    }
    // A commit that has left the queue for this rollout is no fix for it.
    if (first && first.id === active?.release && (!next || hasGivenWay(draft.state, region, next, first.id)))
      continue
    if (first && active && !next) yieldToNewer(draft, active)
    if (!release) continue
    if (active) {
      if (active.release === release.id || (active.purpose === "restore" && active.phase.name === "queued"))
        continue
      if ((draft.state.releases[active.release]?.order ?? 0) > release.order) continue
      if (active.phase.name !== "queued") {
        yieldToNewer(draft, active, release.id)
        continue
      }
      if (isWorthFinishing(draft.state, active, release, isSettled)) continue
      draft.conclude(
        { type: "rollout-superseded", rollout: active.number, supersededBy: release.id },
        "a newer release reached this region",
      )
    }
    queue(draft, region, release, i)
  }
}

/** A hotfix, an operator's choice and a new configuration do not wait, and neither does a fix for an outage. */
function isWorthFinishing(app: Application, queued: Rollout, newer: Release, isSettled: boolean): boolean {
  const own = app.releases[queued.release]
  const hasBegun =
    queued.migrationTrial?.job !== undefined || own?.exploration?.job?.rollout === queued.number
  if (!own || !hasBegun || !isSound(app, own)) return false
  // Nobody should be asked about a release whose successor is already waiting.
  const isGated = queued.phase.name === "queued" && queued.phase.gate !== undefined && !queued.approval
  if (isGated || queuedChecks.some(({ findings }) => openFindings(findings(app, queued)).length > 0))
    return false
  const isUrgent =
    newer.selected ||
    newer.configuration.version !== own.configuration.version ||
    productionRegions(app).some((region) => reasonToHurry(app, { ...queued, release: newer.id }, region))
  const isOtherJobRunning = app.releaseJob !== undefined || dataJobs(app).length > 0
  return !isUrgent && (!isSettled || pendingCheck(queued) !== undefined || isOtherJobRunning)
}

/** The rollout that it supersedes is queued again afterwards, with the new values and all its checks. */
function queueFirst(draft: Draft, region: Region, { id, base }: ConfigurationFirst, index: number): void {
  const { configuration, nextRelease: order, releases } = draft.state
  const because = "a configuration change does not wait for another commit"
  const applied = {
    version: configuration.version,
    release: { of: base.id, order },
    keepsOrder: true,
  } as const
  if (!releases[id]) draft.conclude({ type: "configuration-applied", ...applied }, because)
  if (region.active !== undefined)
    draft.conclude({ type: "rollout-superseded", rollout: region.active, supersededBy: id }, because)
  const release = draft.state.releases[id]
  if (release) queue(draft, region, release, index, "deploy", because)
}

/** Queues a rollout of a release into a region, with a gate if the policy has one. */
export function queue(
  draft: Draft,
  region: Region,
  release: Release,
  index: number,
  purpose: "deploy" | "bisect" = "deploy",
  because = index === 0 ? "a new release was built" : `succeeded in ${draft.state.regions[index - 1]?.name}`,
): void {
  const bisects = purpose === "bisect"
  const policy = release.policy.regions.find((wanted) => wanted.name === region.name)
  if (!policy) return
  const below = index > 0 ? draft.state.regions[index - 1]?.stable : undefined
  const evidence =
    (below === undefined ? undefined : draft.rollout(below)?.lastEvaluation?.evidence) ?? "tests"
  const costly = tooCostly(draft.state, release.id, draft.at)
  // An older commit that has been put ahead of the newest must not escape the approvals added since.
  const head = headRelease(draft.state)
  const change = { release: release.id, from: region.stable }
  const isAhead = head && (head.order < release.order || keepsCommit(draft.state, change))
  const policies = isAhead ? [head.policy, release.policy] : [release.policy]
  const gate = gateIn(policies, region.name)
  // A bisection test gets no live traffic, but it runs with the region's secrets and data.
  const hasGate = bisects
    ? gate !== undefined
    : costly !== undefined || needsApproval(draft.state, policies, region.name)
  const serving = stableIn(draft.state, region)
  const running = serving?.release
  const previous =
    serving ?? Object.values(draft.state.rollouts).findLast((known) => known.region === region.name)
  const scale = inheritedScale(previous, release.policy)
  const size = scale?.web?.size ?? policy.size
  const migrations = migrationsBetween(draft.state, running, release.id)
  // An administrator confirms such a rollout before it starts.
  const isSwitch = switchesDatabase(draft.state.releases[running ?? ""], release, region.name)
  const major = majorReasons(draft.state, running, release.id)
  draft.conclude(
    {
      type: "rollout-queued",
      rollout: draft.state.nextRollout,
      region: region.name,
      release: release.id,
      attempt: nextAttempt(draft.state, region, release),
      strategy: policy.strategy,
      schedule: isSwitch
        ? [allTraffic]
        : stepsAfter(region, scheduleFor({ ...policy, size }, region.stable !== undefined, major.length > 0)),
      gate: hasGate
        ? {
            openedAt: draft.at,
            expiresAt: draft.at + (gate?.expires ?? 24 * 3_600_000),
            evidence,
            notAuthor: gate?.notAuthor ?? false,
            ...(costly === undefined ? {} : { because: costly }),
          }
        : undefined,
      ...(scale ? { scale } : {}),
      ...(major.length > 0 ? { major } : {}),
      ...(migrations ? { migrations } : {}),
      ...(bisects ? { bisects: true } : needsExploration(draft.state, region, release) && { explores: true }),
    },
    bisects ? "selected for bisection" : (costly ?? because),
  )
}

/** Counted from the highest attempt, because older rollouts may be forgotten. */
export function nextAttempt({ rollouts }: Application, { name }: Region, { id }: Release): number {
  const earlier = Object.values(rollouts).filter(({ release, region }) => release === id && region === name)
  return Math.max(0, ...earlier.map(({ attempt }) => attempt)) + 1
}

function nextFor(app: Application, region: Region, index: number): Release | undefined {
  const below = app.regions[index - 1]
  if (below?.stable !== undefined && app.rollouts[below.stable]?.stopgap) return undefined
  const release = below ? servedIn(app, below) : newestRelease(app, ({ withdrawn }) => !withdrawn)
  if (!release || !isSound(app, release)) return undefined
  if (!release.policy.regions.some((wanted) => wanted.name === region.name)) return undefined
  // An operator has chosen another release since this one was promoted.
  if (newestRelease(app, ({ selected, order }) => selected === true && order > release.order))
    return undefined
  const serving = servedIn(app, region)
  if (serving && (serving.order >= release.order || hasOlderValues(release, serving))) return undefined
  return triedAfter(app, region, release, 0) ? undefined : release
}

/** Only an operator may bring back values that a region has replaced. */
const hasOlderValues = ({ configuration, selected }: Release, serving: Release): boolean =>
  !selected &&
  configuration.version < serving.configuration.version &&
  !sameValues(configuration, serving.configuration)

/** Outside production, a quarantined or withdrawn release is replaced by the last good one. */
function lastGood(app: Application, region: Region): Release | undefined {
  const [{ stable }, serving] = [region, servedIn(app, region)]
  if (stable === undefined || !serving || region.policy.production || isSound(app, serving)) return undefined
  const successes = Object.values(app.rollouts).filter(
    ({ region: name, phase }) => name === region.name && phase.name === "succeeded",
  )
  const successOf = ({ id }: Release): Rollout | undefined => successes.findLast((one) => one.release === id)
  const release = newestRelease(app, (known) => successOf(known) !== undefined && isSound(app, known))
  if (!release || artifactGone(app, release) || triedAfter(app, region, release, stable)) return undefined
  if (
    Object.values(app.rollouts).some(
      (one) => one.region === region.name && hasCutOver(app, one) && lastingChange(app, release.id, one),
    )
  )
    return undefined
  // Where production keeps the release for its secret or its hotfix, the older one is no safer here.
  const isClosed = app.regions.some((other) => {
    const live = other.policy.production ? stableIn(app, other) : undefined
    return live?.release === serving.id && obstacleToReturn(app, "failed-elsewhere", live, successOf(release))
  })
  return isClosed ? undefined : release
}

/** Whether a release was tried here since rollout `after`; another attempt needs a manual retry. */
const triedAfter = (
  app: Application,
  region: Pick<Region, "name">,
  release: Release,
  after: RolloutNumber,
): boolean =>
  Object.values(app.rollouts).some(
    (rollout) =>
      rollout.number > after &&
      !rollout.repeatable &&
      rollout.region === region.name &&
      (rollout.phase.name !== "superseded" || wasHaltedAndReplaced(app, rollout)) &&
      (rollout.release === release.id || hasStopped(app, rollout, release)),
  )

/** The findings that halted it still stand when the commit that replaced it has failed too. */
const wasHaltedAndReplaced = (app: Application, rollout: Rollout): boolean =>
  rollout.phase.name === "superseded" && rollout.phase.wasHalted === true && !isPostponed(app, rollout)
