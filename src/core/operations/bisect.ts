import { blockerOf } from "../conditions/blockers.ts"
import { commitsBetween, suspectsOf } from "../evolve/bisection.ts"
import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import { commitOf } from "../model/configuration.ts"
import type { CommitId } from "../model/ids.ts"
import { artifactGone } from "../releases/artifact-retention.ts"
import { endBisectionTest } from "../rollout/end-bisection-test.ts"
import type { Application, Bisection, Commit } from "../state/application.ts"
import { type Hold, type Rollout, regionPolicy, terminal } from "../state/rollout.ts"
import { blockOf, releaseOf } from "../state/soundness.ts"
import { queue, startBuild } from "./promotion.ts"

/** Starts bisecting the commits of a failed release. */
export function requestBisection(draft: Draft, rollout: Rollout, reason: string): Refusal | undefined {
  const { state } = draft
  const from = rollout.from === undefined ? undefined : state.rollouts[rollout.from]?.release
  const refused = whyNotBisect(state, rollout)
  if (refused !== undefined || from === undefined)
    return refuse("not-allowed", refused ?? "there is no previous release to bisect from")
  const { number, region, release } = rollout
  draft.add({ type: "bisection-started", rollout: number, region, good: from, bad: release }, reason)
  return undefined
}

/** Why the commit at fault cannot be searched; undefined: it can. */
export function whyNotBisect(state: Application, rollout: Rollout): string | undefined {
  const { region, phase, from } = rollout
  if (state.bisection) return `rollout ${state.bisection.rollout} is already being bisected`
  if (!["rolled-back", "failed"].includes(phase.name))
    return `rollout ${rollout.number} did not fail, so there is nothing to bisect`
  if (!regionPolicy(rollout).mirror)
    return `${region} receives no mirrored requests; bisection needs them to test commits without live traffic`
  const good = from === undefined ? undefined : state.rollouts[from]?.release
  if (good === undefined) return "there is no known good release to bisect from"
  const between = commitsBetween(state, commitOf(good), commitOf(rollout.release))
  if (between.length === 0) return "the release contains a single commit, so that commit is the faulty one"
  const shared = between.find(({ irreversible, migrations }) => irreversible || migrations)
  return shared && `${shared.id.slice(0, 7)} changes shared data, so testing it could affect production`
}

/** Builds and tries the commit in the middle, where no user is, until one commit is left. */
export function bisect(draft: Draft): void {
  const { state } = draft
  const { bisection } = state
  if (!bisection || blockerOf(draft, "build")) return
  if (isOvertaken(state, bisection))
    return end(draft, bisection, undefined, "a newer release is live in the region")
  const suspects = suspectsOf(state, bisection)
  const middle = suspects[Math.floor((suspects.length - 1) / 2)]
  if (!middle) return end(draft, bisection, bisection.bad, foundBecause(state, bisection))
  const skip = (because: string) =>
    draft.conclude({ type: "bisection-narrowed", commit: middle.id, was: "skipped" }, because)
  const release = releaseOf(state, middle.id)
  if (!release) return build(draft, middle, skip)
  const test = testOf(state, bisection, middle.id)
  if (test) return follow(draft, test, skip)
  if (blockOf(state, release)) return skip("its release is already quarantined")
  const gone = artifactGone(state, release)
  if (gone) return skip(gone)
  const region = draft.region(bisection.region)
  if (!region || region.active !== undefined) return
  if (!release.policy.regions.some(({ name, mirror }) => name === region.name && mirror))
    return skip(`its immunity.yaml mirrors no requests to ${region.name}`)
  queue(draft, region, release, state.regions.indexOf(region), "bisect")
}

function build(draft: Draft, { id, state }: Commit, skip: (because: string) => void): void {
  if (state.name === "failed") return skip("it could not be built")
  if ("policy" in state && state.policy.build.by === "ci") return skip("CI did not supply its image")
  // A newer commit may be the fix, so it is built first.
  const isBusy = draft.state.commits.some(({ state: { name } }) => name === "building" || name === "waiting")
  if (!isBusy) startBuild(draft, id, "selected for bisection", "bisects")
}

/** A bisection test that is waiting for an operator is inconclusive. */
function follow(draft: Draft, test: Rollout, skip: (because: string) => void): void {
  const { phase } = test
  if (terminal(phase)) return skip("its bisection test ended without a verdict")
  const passes: readonly Hold["why"][] = [
    "no-capacity",
    "paused",
    "frozen",
    "locked",
    "no-data",
    "baseline-unhealthy",
    "maintenance",
  ]
  if (phase.name === "holding" && (!passes.includes(phase.hold.why) || phase.hold.weight === "zero"))
    endBisectionTest(draft, test, "skipped", `its bisection test was inconclusive: ${phase.hold.because}`)
}

const testOf = (state: Application, { rollout: failed }: Bisection, commit: CommitId): Rollout | undefined =>
  Object.values(state.rollouts).findLast(
    ({ number, purpose, release }) => purpose === "bisect" && number > failed && commitOf(release) === commit,
  )

function isOvertaken(app: Application, { region, bad }: Bisection): boolean {
  const { regions, rollouts, releases } = app
  const stable = regions.find(({ name }) => name === region)?.stable
  const serving = stable === undefined ? undefined : rollouts[stable]?.release
  return serving !== undefined && (releases[serving]?.order ?? 0) > (releaseOf(app, bad)?.order ?? 0)
}

function foundBecause(state: Application, { good, bad }: Bisection): string {
  const skipped = commitsBetween(state, good, bad).length
  const doubt = skipped === 0 ? "" : `, or by one of the ${skipped} earlier commits that could not be tested`
  const { subject, author } = state.commits.find(({ id }) => id === bad) ?? {}
  return `The regression was introduced by ${bad.slice(0, 7)}${subject === undefined ? "" : ` "${subject}" by ${author}`}${doubt}`
}

function end(draft: Draft, { rollout }: Bisection, fault: CommitId | undefined, because: string): void {
  draft.conclude({ type: "bisection-ended", rollout, ...(fault ? { fault } : {}) }, because)
}
