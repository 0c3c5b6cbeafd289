import { blockerOf } from "../conditions/blockers.ts"
import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import { isLeaving } from "../instances/traffic.ts"
import { describeChecks, hasFailed } from "../model/commit-checks.ts"
import { builtRelease } from "../model/configuration.ts"
import { type ReleaseId, shortCommit } from "../model/ids.ts"
import { artifactGone } from "../releases/artifact-retention.ts"
import { dataBarrier } from "../releases/data-barrier.ts"
import { pendingRollback } from "../releases/rollback-target.ts"
import { select, withCurrentConfiguration } from "../releases/selection.ts"
import { rollBackDisplaced, sharesRoute } from "../rollout/displace.ts"
import { cannotRollBack, haltOf, holdRollout } from "../rollout/hold.ts"
import { closeOlderPools } from "../rollout/reachable-pools.ts"
import { fallbackPool } from "../rollout/rollback.ts"
import { keepAsStopgap, supersede } from "../rollout/supersede.ts"
import type { Application, Commit, Release } from "../state/application.ts"
import type { Command } from "../state/input.ts"
import { stableIn } from "../state/places.ts"
import { unpassedChecks } from "../state/required-checks.ts"
import type { Rollout } from "../state/rollout.ts"
import { blockOf, newestCommit, releaseOf } from "../state/soundness.ts"
import { queue } from "./promotion.ts"
import { rollback } from "./rollout-commands.ts"

export function deploy(
  draft: Draft,
  { commit: wanted, reason, hotfix = false, skipChecks = false }: Extract<Command, { type: "deploy" }>,
): Refusal | undefined {
  const { state } = draft
  const commit =
    wanted === undefined ? newestCommit(state) : state.commits.find((known) => known.id.startsWith(wanted))
  if (!commit)
    return refuse(
      "unknown",
      wanted === undefined
        ? `no commit has been read from ${state.source.branch} yet; push one, or check for repository errors: immunity status ${state.app}`
        : `${wanted} is not among the recent commits of ${state.source.branch}; push it first, or check for repository errors: immunity status ${state.app}`,
    )
  if (commit.withdrawn)
    return refuse(
      "not-allowed",
      `${shortCommit(commit.id)} is no longer on ${state.source.branch}, after a force push or a change of the source; push it again first`,
    )
  if (commit.state.name === "building" && commit.state.rebuilds !== undefined)
    return refuse("wrong-phase", `${shortCommit(commit.id)} is being rebuilt; wait for that build to finish`)
  const release = releaseOf(state, commit.id)
  const blockedRelease = release ? blockOf(state, release) : state.quarantine[builtRelease(commit.id)]
  if (blockedRelease) {
    const name = shortCommit(release?.id ?? commit.id)
    return refuse(
      "quarantined",
      `${name} is quarantined: ${blockedRelease.because}. To deploy it anyway, use immunity retry`,
    )
  }
  if (commit.state.name === "refused")
    return refuse("wrong-phase", `the commit's immunity.yaml is invalid: ${commit.state.problems[0] ?? ""}`)
  const gone = commit.state.name === "built" && release && artifactGone(state, release)
  if (gone) return refuse("not-allowed", gone)
  if ((hotfix || skipChecks) && reason.trim() === "")
    return refuse(
      "reason-missing",
      `${hotfix ? "a hotfix" : "skipping checks"} needs a reason for the audit log: add --reason`,
    )
  const unchecked = skipChecks ? undefined : refusalByChecks(state, commit, hotfix)
  if (unchecked) return unchecked
  // A hotfix may close a security hole, which an old tab must not get around.
  if (hotfix) closeOlderPools(draft, [commit.id], reason)
  if (commit.state.name === "built")
    return release
      ? deployBuilt(draft, release, reason, hotfix)
      : refuse("unknown", "that commit has no build artifact")
  if (hotfix) cancelForHotfix(draft, builtRelease(commit.id), reason)
  if (hotfix) cancelOlderBuild(draft, commit)
  if (commit.state.name === "building")
    return hotfix ? undefined : refuse("wrong-phase", "the commit is already being built")
  const image = skipChecks && commit.state.name === "waiting" ? commit.state.image : undefined
  if (commit.state.policy.build.by === "ci" && image === undefined)
    return refuse(
      "wrong-phase",
      `${shortCommit(commit.id)} is built by CI; supply its image with immunity release`,
    )
  const barrier = dataBarrier(state, builtRelease(commit.id), state.regions, draft.at)
  if (barrier) return barrier
  const chosen = { type: "commit-chosen", commit: commit.id, ...(image && { image }) } as const
  if (skipChecks)
    draft.add({ ...chosen, skipsChecks: true }, `selected without its required checks: ${reason}`)
  else draft.add(chosen, "selected by an operator")
  return undefined
}

/** A commit whose checks may still pass waits for them. A hotfix does not, because it cancels other rollouts at once. */
function refusalByChecks(app: Application, commit: Commit, hotfix: boolean): Refusal | undefined {
  const unpassed = unpassedChecks(app, commit)
  if (!unpassed.some((result) => hotfix || hasFailed(result))) return undefined
  const name = shortCommit(commit.id)
  return refuse(
    "wrong-phase",
    `${name} has not passed its required checks: ${describeChecks(unpassed)}. Retry when they have passed, or as an administrator run: immunity deploy ${app.app} ${name}${hotfix ? " --hotfix" : ""} --skip-checks --reason WHY`,
  )
}

/** Promotes an existing artifact through every region, with the current configuration. */
function deployBuilt(draft: Draft, built: Release, reason: string, hotfix: boolean): Refusal | undefined {
  const pending = pendingRollback(draft.state)
  if (pending) return pending
  if (!hotfix && serves(draft, built.id)) return stayWith(draft, built, reason)
  const release = withCurrentConfiguration(draft, built, reason)
  if (hotfix) cancelForHotfix(draft, release.id, reason)
  const { state } = draft
  const [first] = state.regions
  if (!first) return refuse("unknown", `${state.app} has no region`)
  const blocked = blockerOf(draft, "advance", { region: first.name, policy: release.policy })
  if (blocked) return refuse(blocked.why, blocked.because)
  if (!hotfix && first.active !== undefined)
    return refuse(
      "wrong-phase",
      `${first.name} is busy with rollout ${first.active}; wait for it to finish, or halt it`,
    )
  const barrier = dataBarrier(state, release.id, state.regions, draft.at)
  if (barrier) return barrier
  select(draft, release, reason)
  // Promotion skips regions that serve it. If all of them do, the command asks for fresh instances.
  const servesAll = state.regions.every((region) => stableIn(state, region)?.release === release.id)
  if (servesAll && first.active === undefined) queue(draft, first, release, 0)
  return undefined
}

/** Active rollouts of other releases that are not rolling back. */
const othersUnderWay = (draft: Draft, release: ReleaseId): readonly Rollout[] =>
  draft.state.regions.flatMap((region) => {
    const rollout = region.active === undefined ? undefined : draft.rollout(region.active)
    const leaving = rollout?.phase.name === "aborting" || rollout?.phase.name === "rolling-back"
    return rollout && !leaving && rollout.release !== release ? [rollout] : []
  })

/** Whether a region serves this release while another one is being rolled out there. */
const serves = (draft: Draft, release: ReleaseId): boolean =>
  othersUnderWay(draft, release).some((rollout) => servedIn(draft, rollout) === release)

const servedIn = (draft: Draft, { region }: Rollout): ReleaseId | undefined => {
  const stable = draft.region(region)?.stable
  return stable === undefined ? undefined : draft.rollout(stable)?.release
}

/**
 * A deploy of the release that serves means to keep it, so rollouts that would replace it are rolled back.
 */
function stayWith(draft: Draft, built: Release, reason: string): Refusal | undefined {
  const release = built.id
  for (const rollout of othersUnderWay(draft, release)) {
    if (servedIn(draft, rollout) !== release) continue
    const because = `the live release ${release.slice(0, 7)} was selected again`
    rollBackDisplaced(draft, rollout.region, because)
    const refused = rollback(draft, rollout, because)
    if (refused) return refused
  }
  select(draft, withCurrentConfiguration(draft, built, reason), reason)
  return undefined
}

/**
 * Cancels rollouts in progress without a lock, so that the hotfix is compared with the stable release. One that has no
 * way back keeps the users that it has until the hotfix takes them over.
 */
function cancelForHotfix(draft: Draft, release: ReleaseId, reason: string): void {
  const because = `superseded by the hotfix ${release.slice(0, 7)}: ${reason}`
  for (const rollout of othersUnderWay(draft, release)) {
    if (!mustKeepServing(draft, rollout)) supersede(draft, rollout, because)
    else if (cannotRollBack(draft, rollout) && sharesRoute(draft, rollout)) freeze(draft, rollout, because)
    else keepAsStopgap(draft, rollout, because)
  }
}

function mustKeepServing(draft: Draft, rollout: Rollout): boolean {
  if (!rollout.hadTraffic) return false
  const isIrreversible = cannotRollBack(draft, rollout)
  if (fallbackPool(draft.state, rollout) !== undefined) return isIrreversible && !isLeaving(rollout)
  const serves = (draft.region(rollout.region)?.weights[rollout.number] ?? 0) > 0
  return serves || isIrreversible || rollout.from !== undefined
}

const freeze = (draft: Draft, rollout: Rollout, because: string): void =>
  holdRollout(draft, rollout, haltOf(draft, rollout, because))

/** An application builds one commit at a time, and the hotfix contains the older one's changes. */
function cancelOlderBuild(draft: Draft, hotfix: Commit): void {
  const { commits } = draft.state
  for (const { id, state } of commits.slice(
    0,
    commits.findIndex(({ id }) => id === hotfix.id),
  ))
    if (state.name === "building" && !state.bisects)
      draft.add({ type: "commit-superseded", commit: id, supersededBy: hotfix.id }, "a hotfix goes first")
}
