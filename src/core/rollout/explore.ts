import { blockerOf } from "../conditions/blockers.ts"
import { autonomyFor } from "../decision/autonomy.ts"
import type { Draft } from "../evolve/draft.ts"
import { describeExploration, showsNoChange } from "../exploration/describe.ts"
import { explorationSpec, recordingTime } from "../exploration/spec.ts"
import { isLeft } from "../instances/servers.ts"
import { buildOf, commitOf } from "../model/configuration.ts"
import { formatDuration } from "../model/durations.ts"
import type { ExplorationResult } from "../model/exploration.ts"
import type { JobId } from "../model/ids.ts"
import { shortCommit } from "../model/ids.ts"
import type { ExplorePolicy } from "../model/policy.ts"
import { openFindings } from "../model/queued-checks.ts"
import { explorationFindings, explorationGaps } from "../releases/exploration.ts"
import { gateIn } from "../releases/gate.ts"
import type { Application, Region, Release } from "../state/application.ts"
import type { Effect } from "../state/effects.ts"
import type { Exploration, ExplorationJob } from "../state/exploration.ts"
import type { JobOutcome } from "../state/input.ts"
import { headRelease } from "../state/newest-release.ts"
import { activeIn, keepsCommit, productionRegions, stableIn, unhealthySince } from "../state/places.ts"
import type { Rollout } from "../state/rollout.ts"
import { isHotfix } from "../state/soundness.ts"
import { haltInQueue } from "./queue-halt.ts"
import type { QueuedCheck } from "./queued-check.ts"

const timeLimitOf = (explore: ExplorePolicy): number => 5 * recordingTime(explore)

/** Explores a release beside the one in production, before anyone is asked to approve it. */
export const explorationCheck: QueuedCheck = {
  title: "exploration",
  stage: "exploring",
  step: { label: "Explore", event: "exploration-started" },
  follow: awaitsExploration,
  jobs: (app) => runningExplorations(app).map(({ job }) => job),
  effects: explorationEffects,
  endJob: endExploration,
  progress: ({ phase, region }) =>
    phase.name === "queued" && phase.explores && !phase.halt
      ? {
          state: "Exploring",
          clause: `being explored in a browser, beside the previous release, before it is deployed to ${region}`,
        }
      : undefined,
  findings: explorationFindings,
  gaps: explorationGaps,
  remedy: () => "Push a fix; the rollout's page has the steps and screenshots.",
  bypass: ({ app }, { release }) =>
    `waiting for its exploration. If it is the fix, run: immunity deploy ${app} ${shortCommit(commitOf(release))} --hotfix --reason WHY`,
}

function awaitsExploration(draft: Draft, queued: Rollout, region: Region): boolean {
  if (queued.phase.name !== "queued" || !queued.phase.explores) return false
  const { number, policy } = queued
  const isDue = policy.explore && !queued.phase.halt
  if (isDue && !advanceExploration(draft, queued, region, policy.explore)) return true
  const rollout = draft.rollout(number)
  const result = draft.state.releases[queued.release]?.exploration?.result
  if (!result || rollout?.phase.name !== "queued") return true
  const open = openFindings(explorationFindings(draft.state, rollout))
  if (open[0] && !isHotfix(draft.state, commitOf(rollout.release))) {
    const more = open.length > 1 ? `; and ${open.length - 1} more` : ""
    const because = `exploration: ${open[0].because}${more}`
    if (haltInQueue(draft, rollout, { check: "exploration", because })) return true
  }
  const { gate } = rollout.phase
  const needsApproval = gate !== undefined && !rollout.approval
  const isWaived = needsApproval && gate.because === undefined && waivesGate(draft.state, rollout, result)
  draft.conclude(
    {
      type: "exploration-passed",
      rollout: number,
      ...(needsApproval && { gate: isWaived ? "waived" : "opened" }),
    },
    `${describeExploration(result)}${isWaived ? ", so no approval is needed" : ""}`,
  )
  return true
}

/** A new configuration for the commit that a region serves does not wait while that commit is explored again. */
export function needsExploration(app: Application, region: Region, { id, policy }: Release): boolean {
  const isServedIn = ({ stable }: Region): boolean => keepsCommit(app, { release: id, from: stable })
  return policy.explore !== undefined && (!isServedIn(region) || isServedIn(referenceOf(app, region)))
}

/** The region whose release is the baseline: production, because its users would meet the difference. */
function referenceOf(app: Application, region: Region): Region {
  const production = region.policy.production ? region : productionRegions(app)[0]
  return production?.stable === undefined ? region : production
}

/** Starts or skips the exploration, and returns whether the release has a result for its present baseline. */
function advanceExploration(draft: Draft, rollout: Rollout, region: Region, explore: ExplorePolicy): boolean {
  const { state } = draft
  const reference = referenceOf(state, region)
  const baseline = state.releases[stableIn(state, reference)?.release ?? ""]
  const known = state.releases[rollout.release]?.exploration
  const about = { rollout: rollout.number, release: rollout.release }
  const skip = (because: string, against = baseline?.id): true => {
    end(draft, rollout, against, { kind: "skipped", because })
    return true
  }
  const hurry = reasonToHurry(state, rollout, reference)
  if (known?.job && !known.result && state.rollouts[known.job.rollout]?.phase.name === "queued") {
    if (hurry !== undefined) return skip(hurry, known.baseline)
    // Production has been rolled back to this commit meanwhile, and the rollout may carry a rotated secret.
    if (known.job.rollout === rollout.number && buildOf(baseline?.id ?? "") === buildOf(rollout.release))
      return skip("production already serves this commit")
    const isLate = draft.at >= known.job.deadline
    return isLate && skip(`it did not finish within ${formatDuration(timeLimitOf(explore))}`, known.baseline)
  }
  if (known?.result && (isAbout(known, baseline) || baseline?.id === rollout.release)) return true
  const server = rollout.policy.regions[0]?.servers.find((name) => !isLeft(state, name))
  if (!baseline) return skip("there is no previous release to compare it with")
  if (buildOf(baseline.id) === buildOf(rollout.release)) return skip("only its configuration has changed")
  if (hurry !== undefined || server === undefined) return skip(hurry ?? "no server is available")
  if (blockerOf(draft, "build")) return false
  const job = {
    rollout: rollout.number,
    id: `${state.app}-explore-r${rollout.number}-${baseline.id.slice(0, 7)}`,
    server,
    deadline: draft.at + timeLimitOf(explore),
  }
  draft.conclude(
    { type: "exploration-started", ...about, baseline: baseline.id, job },
    "it is compared with the release in production",
  )
  return false
}

const isAbout = (exploration: Exploration, baseline: Release | undefined): boolean =>
  commitOf(exploration.baseline ?? "") === commitOf(baseline?.id ?? "")

export function reasonToHurry(app: Application, { release }: Rollout, reference: Region): string | undefined {
  if (isHotfix(app, commitOf(release))) return "it is a hotfix"
  return unhealthySince(reference, reference.stable) === undefined ? undefined : `${reference.name} is down`
}

function end(
  draft: Draft,
  { number, release }: Rollout,
  baseline: Exploration["baseline"],
  result: ExplorationResult,
): void {
  draft.conclude(
    { type: "exploration-ended", rollout: number, release, baseline, result },
    describeExploration(result),
  )
}

/** An older commit that has been put ahead of the newest must not escape a gate that the newest has tightened. */
function waivesGate(app: Application, { policy, region }: Rollout, result: ExplorationResult): boolean {
  const policies = [headRelease(app)?.policy ?? policy, policy]
  const asksOnlyIfChanged = policies.every(
    (one) =>
      (gateIn([one], region) ?? { when: "changed" }).when === "changed" &&
      autonomyFor(one, region, "advance", app.earned) !== "manual",
  )
  return asksOnlyIfChanged && result.kind === "explored" && showsNoChange(result)
}

/** The queued rollouts whose exploration is running, with its job. */
function runningExplorations(app: Application): readonly {
  readonly rollout: Rollout
  readonly exploration: Exploration
  readonly job: ExplorationJob
}[] {
  return app.regions.flatMap((region) => {
    const rollout = activeIn(app, region)
    if (rollout?.phase.name !== "queued" || !rollout.phase.explores) return []
    const exploration = app.releases[rollout.release]?.exploration
    return exploration?.job?.rollout === rollout.number && !exploration.result
      ? [{ rollout, exploration, job: exploration.job }]
      : []
  })
}

function explorationEffects(app: Application): readonly Effect[] {
  return runningExplorations(app).flatMap(
    ({ rollout, exploration, job: { id, server } }): readonly Effect[] => {
      const [candidate, baseline] = [app.releases[rollout.release], app.releases[exploration.baseline ?? ""]]
      const { explore } = rollout.policy
      if (!candidate || !baseline || !explore) return []
      const spec = explorationSpec(candidate, baseline, explore)
      const job = {
        kind: "explore",
        id,
        server,
        timeout: timeLimitOf(explore),
        release: candidate.id,
        ...spec,
      } as const
      return [{ kind: "run-job", job }]
    },
  )
}

/** A job that failed says nothing about the release, which continues without an exploration. */
function endExploration(draft: Draft, id: JobId, outcome: JobOutcome): void {
  const running = runningExplorations(draft.state).find(({ job }) => job.id === id)
  if (!running) return
  const because = outcome.kind === "failed" ? outcome.because : "its job had no result"
  end(
    draft,
    running.rollout,
    running.exploration.baseline,
    outcome.kind === "explored" ? outcome : { kind: "skipped", because },
  )
}
