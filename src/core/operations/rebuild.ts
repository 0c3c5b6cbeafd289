import { blockerOf } from "../conditions/blockers.ts"
import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import { buildOf, commitOf } from "../model/configuration.ts"
import { type ReleaseId, shortCommit } from "../model/ids.ts"
import { dataBarrier } from "../releases/data-barrier.ts"
import { pendingRollback } from "../releases/rollback-target.ts"
import type { Application, Release } from "../state/application.ts"
import type { Command, JobOutcome } from "../state/input.ts"
import { newestRelease } from "../state/newest-release.ts"
import { activeRollouts, productionRegions, servedIn } from "../state/places.ts"
import { isOpen } from "../state/rollout.ts"
import { blockOf } from "../state/soundness.ts"
import { nextBuild } from "./promotion.ts"

type Request = Extract<Command, { type: "deploy" }>

/** Builds the live commit again without caches. The result is a new release, and the live one keeps its artifact. */
export function rebuild(draft: Draft, request: Request): Refusal | undefined {
  const { state } = draft
  const live = liveRelease(state)
  if (!live)
    return refuse(
      "wrong-phase",
      `${state.app} has no live release to rebuild; deploy one first, or see: immunity status ${state.app}`,
    )
  const refused =
    refusalByOptions(state, live, request) ??
    refusalByRelease(state, live) ??
    refusalByActivity(draft, live) ??
    dataBarrier(state, live.id, state.regions, draft.at)
  if (refused) return refused
  draft.add({ ...nextBuild(state, commitOf(live.id)), rebuilds: live.id }, request.reason)
  return undefined
}

/** Why the artifact of a rebuild of `original` must not become a release; undefined if it may. */
export function objectionToRebuilt(
  app: Application,
  original: ReleaseId,
  outcome: Extract<JobOutcome, { kind: "built" }>,
): string | undefined {
  if (!outcome.fresh)
    return "the agent that built it is too old to pull base images again; upgrade it (see immunity servers), and repeat the rebuild"
  const live = liveRelease(app)
  const isLive = live && buildOf(live.id) === buildOf(original) && !blockOf(app, live)
  const isLeaving =
    pendingRollback(app) ||
    activeRollouts(app).some((one) => isOpen(one) && buildOf(one.release) !== buildOf(original))
  return isLive && !isLeaving
    ? undefined
    : `${shortCommit(original)} was replaced or rolled back during the rebuild, so the result was discarded`
}

/** Where production regions differ, that of the one which is furthest ahead. */
function liveRelease(app: Application): Release | undefined {
  const served = productionRegions(app).map((region) => servedIn(app, region))
  return newestRelease(app, (release) => served.includes(release))
}

function refusalByOptions(
  { app }: Application,
  live: Release,
  { commit, hotfix, skipChecks }: Request,
): Refusal | undefined {
  if (commit !== undefined && !live.id.startsWith(commit))
    return refuse(
      "bad-request",
      `commit is ${commit}, but --rebuild builds the live commit ${shortCommit(commitOf(live.id))}; leave it out, or deploy it first: immunity deploy ${app} ${commit}`,
    )
  const other = hotfix ? "--hotfix" : skipChecks ? "--skip-checks" : undefined
  return other && refuse("bad-request", `--rebuild cannot be combined with ${other}; leave out one of them`)
}

function refusalByRelease(app: Application, live: Release): Refusal | undefined {
  const name = shortCommit(commitOf(live.id))
  const notAllowed = (because: string, fix = "push a commit instead"): Refusal =>
    refuse("not-allowed", `${name} cannot be rebuilt, because ${because}; ${fix}`)
  const commit = app.commits.find(({ id }) => id === commitOf(live.id))
  const origin = commit?.state.name === "built" ? commit.state.origin : undefined
  const block = blockOf(app, live)
  if (block) return notAllowed(`it is quarantined (${block.because})`, "push a fix")
  if (live.policy.build.by === "ci" || origin === "ci")
    return notAllowed(
      "CI built its image",
      "push a commit, which may be empty, and let CI build it with docker build --pull --no-cache",
    )
  if (!commit || commit.withdrawn)
    return notAllowed(`it is not among the recent commits of ${app.source.branch}`)
  if (origin === "former-folder") return notAllowed("the application's folder has changed since its build")
  return undefined
}

/** The rebuild would outrank a newer commit that is on its way, and so keep it from being deployed. */
function refusalByActivity(draft: Draft, live: Release): Refusal | undefined {
  const { state } = draft
  const blocked =
    blockerOf(draft, "advance", { region: state.regions[0]?.name ?? "", policy: live.policy }) ??
    blockerOf(draft, "build")
  if (blocked?.why === "kill-switch") return refuse("wrong-phase", blocked.because)
  if (blocked) return refuse(blocked.why === "disk-full" ? "no-room" : blocked.why, blocked.because)
  const building = state.commits.find((commit) => commit.state.name === "building")
  if (building)
    return refuse(
      "wrong-phase",
      `${shortCommit(building.id)} is being built; wait until it has been deployed, and then rebuild`,
    )
  const [active] = activeRollouts(state)
  if (active)
    return refuse(
      "wrong-phase",
      `${active.region} is busy with rollout ${active.number} of ${shortCommit(active.release)}; wait for it to finish, or end it with: immunity rollback ${state.app}#${active.number} --reason WHY`,
    )
  return pendingRollback(state)
}
