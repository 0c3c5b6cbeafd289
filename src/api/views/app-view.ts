import { type Condition, isProblem, labelOf, ofKind } from "../../core/conditions/condition.ts"
import { nextDrillAt } from "../../core/drills/drill.ts"
import { keptUntil } from "../../core/instances/kept-pools.ts"
import { describeChecks, hasFailed } from "../../core/model/commit-checks.ts"
import { shortCommit } from "../../core/model/ids.ts"
import type { Policy } from "../../core/model/policy.ts"
import type { Instant } from "../../core/model/time.ts"
import { skipReasons } from "../../core/operations/follow-source.ts"
import { whyBehind } from "../../core/operations/stale-journal.ts"
import { treatmentOf } from "../../core/rollout/treatment.ts"
import type { Application, Commit, Rebuild, Region } from "../../core/state/application.ts"
import { nameOf } from "../../core/state/names.ts"
import { newestRelease } from "../../core/state/newest-release.ts"
import { webInstances } from "../../core/state/places.ts"
import { addressesOf } from "../../core/state/region-addresses.ts"
import { unpassedChecks } from "../../core/state/required-checks.ts"
import { terminal } from "../../core/state/rollout.ts"
import { blockOf, releaseOf } from "../../core/state/soundness.ts"
import { crashLoopOf, webSize } from "../../core/status/crash-loops.ts"
import { lastDrill } from "../../core/status/idle.ts"
import { rollbackOutlook } from "../../core/status/rollback-outlook.ts"
import { regionRoute } from "../../core/wanted/routes.ts"
import type { AppSummary, AppView, CommitView, LockView, RegionView, Tone } from "../contract/views.ts"
import { costNow } from "./cost.ts"
import { drillView, drillViews, resultView } from "./drills.ts"
import { externalView } from "./external.ts"
import { pipelineView } from "./pipeline.ts"
import { processViews } from "./processes.ts"
import { removalView, removedView } from "./removal.ts"
import { pausedBecause, resumeView } from "./resume.ts"
import { summaryOf } from "./rollout-view.ts"
import { scheduleViews } from "./schedules.ts"
import { serviceViews } from "./services.ts"
import { statusView } from "./status-view.ts"
import { strengthView } from "./strength.ts"

/** One application on one page: the sentence first, then where everything is. */
export function appView(
  app: Application,
  version: number,
  conditions: readonly Condition[],
  at: Instant,
): AppView {
  const summary = appSummary(app, conditions, at)
  const services = serviceViews({ app, conditions, at })
  const schedules = scheduleViews(app, at)
  // The status itself then says that nothing is rolled back.
  const isSuspended = ofKind(conditions, "kill-switch").length > 0
  return {
    ...summary,
    ...(services.length > 0 && { services }),
    ...(schedules.length > 0 && { schedules }),
    version,
    source: app.source.url,
    branch: app.source.branch,
    folder: app.source.folder,
    checks: app.source.checks && [...app.source.checks],
    names: app.names && [...app.names],
    ...(app.external && { external: externalView(app, app.external, at) }),
    preview: app.source.preview && { of: app.source.preview.of, until: app.source.preview.until },
    paused: pausedBecause(app),
    behind: app.ahead && whyBehind(app.ahead),
    resume: resumeView(app),
    rollback: isSuspended || app.removed || app.source.preview ? undefined : rollbackOutlook(app, at),
    cost: costNow(app),
    drill: drillView(app),
    drills: drillViews(app),
    locks: app.locks.map((lock) => lockView(app, lock)),
    regions: app.regions.map((region) => regionView(app, region, conditions, at)),
    rebuild: app.rebuild && rebuildView(app.rebuild),
    commits: app.commits
      .slice(-20)
      .reverse()
      .map((commit) => commitView(app, commit)),
    rollouts: Object.values(app.rollouts)
      .sort((a, b) => b.number - a.number)
      .slice(0, 20)
      .map((rollout) => summaryOf(app, rollout, conditions)),
    quarantined: Object.entries(app.quarantine).map(([commit, { because }]) => ({
      commit: shortCommit(commit),
      because,
    })),
    // The status has the progress of verification.
    problems: conditions.filter(({ kind }) => kind !== "awaiting-use").map(conditionView),
    removal: removalView(app, conditions),
    removed: removedView(app),
  }
}

export const appSummary = (app: Application, conditions: readonly Condition[], at: Instant): AppSummary => ({
  app: nameOf(app),
  ...statusView({ app, conditions, at }),
  pipeline: [...pipelineView(app, conditions)],
})

const conditionView = (condition: Condition): AppView["problems"][number] => ({
  part: labelOf(condition),
  problem: condition.message,
  code: condition.timedOut && "timeout",
  kind: condition.kind,
  informational: isProblem(condition) ? undefined : true,
})

function regionView(
  app: Application,
  region: Region,
  conditions: readonly Condition[],
  at: Instant,
): RegionView {
  const stable = region.stable === undefined ? undefined : app.rollouts[region.stable]
  const newest = newestRelease(app)
  const drilled = lastDrill(app, region)
  const running = region.active === undefined ? undefined : app.rollouts[region.active]
  const returning =
    running?.phase.name === "aborting" ? stable : running?.purpose === "restore" ? running : undefined
  const restoring = (region.restore ?? returning)?.release
  const last = Object.values(app.rollouts)
    .filter((rollout) => rollout.region === region.name && terminal(rollout.phase))
    .sort((a, b) => (b.endedAt ?? 0) - (a.endedAt ?? 0))[0]
  const { listen, hosts, redirects, paths } = addressesOf(app, region)
  const unverified = ofKind(conditions, "awaiting-use").find((one) => one.region === region.name)?.unverified
  return {
    name: region.name,
    production: region.policy.production,
    treatment: newest && treatmentOf(newest.policy, region.policy),
    listen: listen.endsWith(":0") ? unnamed(app) : listen,
    hosts: hosts && [...hosts],
    redirects: redirects && [...redirects],
    paths: paths?.map(({ prefix, app, region }) => ({ prefix, app, region })),
    serving: stable && {
      commit: shortCommit(stable.release),
      subject: app.releases[stable.release]?.subject ?? "",
      rollout: stable.number,
      node: usesNode(stable.policy) ? app.releases[stable.release]?.node : undefined,
      blocked: blockedIn(app, stable.release),
    },
    reachable: reachableReleases(app, region, at),
    ready: webInstances(region).filter(
      (instance) => instance.pool === region.stable && instance.state === "ready" && !instance.retired,
    ).length,
    size: webSize(app, region),
    processes: processViews(app, region),
    unverified: unverified && [...unverified],
    restoring: restoring && shortCommit(restoring),
    crashLoop: crashLoopOf(app, [region], at)?.sentence,
    maintenance: region.maintenance && {
      by: region.maintenance.by,
      at: region.maintenance.at,
      reason: region.maintenance.reason,
      message: region.maintenance.message,
      isStopped: region.maintenance.stop,
    },
    gate: region.policy.gate !== undefined,
    mirror: region.policy.mirror?.from,
    strength: strengthView(app, region),
    drill: drilled && resultView(drilled),
    nextDrillAt: nextDrillAt(app, region),
    active: running && summaryOf(app, running, conditions),
    last: last && summaryOf(app, last, conditions),
  }
}

const usesNode = ({ run, build }: Policy): boolean =>
  /\b(?:node|node_modules|npm|npx|pnpm|yarn)\b/.test(
    `${build.static === undefined ? run.start : ""} ${build.command ?? ""}`,
  )

function reachableReleases(app: Application, region: Region, at: Instant): RegionView["reachable"] {
  const stopsAt = keptUntil(app, region) ?? Number.POSITIVE_INFINITY
  const reachable = (regionRoute(app, region)?.skew?.kept ?? [])
    .filter(({ until, instances }) => until > at && instances.length > 0)
    .map(({ release = "", until }) => ({ commit: shortCommit(release), until: Math.min(until, stopsAt) }))
  return reachable.length > 0 ? reachable : undefined
}

/** The router chooses a preview's port; workers receive no traffic. */
const unnamed = ({ source }: Application): string =>
  source.preview ? "a port that immunity preview prints" : "no dedicated address"

/** Why the release that serves there would not be deployed again. */
function blockedIn(app: Application, id: string): string | undefined {
  const release = app.releases[id]
  return release?.withdrawn ? "its commit was withdrawn" : release && blockOf(app, release)?.because
}

function whyNotBuilt(app: Application, commit: Commit): string {
  const { state } = commit
  if (state.name === "skipped") return skipReasons[state.cause]
  if (state.name !== "waiting") return ""
  const unpassed = unpassedChecks(app, commit)
  if (unpassed.length > 0) return `waiting for its required checks: ${describeChecks(unpassed)}`
  return state.policy.build.by === "ci" && state.image === undefined
    ? "waiting for CI to supply the image with immunity release"
    : ""
}

function commitView(app: Application, commit: Commit): CommitView {
  const { state } = commit
  const release = releaseOf(app, commit.id)
  const blocked = commit.withdrawn
    ? `no longer on ${app.source.branch}`
    : release && blockOf(app, release)?.because
  const bad =
    state.name === "failed" || state.name === "refused" || unpassedChecks(app, commit).some(hasFailed)
  const tone: Tone = bad ? "bad" : state.name === "built" ? "ok" : state.name === "building" ? "busy" : "none"
  return {
    commit: shortCommit(commit.id),
    subject: commit.subject,
    author: commit.author,
    at: commit.at,
    state: blocked === undefined ? state.name : commit.withdrawn ? "withdrawn" : "blocked",
    tone: blocked === undefined ? tone : commit.withdrawn ? "none" : "bad",
    detail:
      state.name === "failed"
        ? state.because
        : state.name === "refused"
          ? state.problems.join("\n")
          : state.name === "superseded"
            ? `superseded by the newer commit ${shortCommit(state.by)}`
            : (blocked ?? whyNotBuilt(app, commit)),
    job: state.name === "building" || state.name === "failed" ? state.job : undefined,
  }
}

const rebuildView = (rebuild: Rebuild): AppView["rebuild"] => ({
  ...rebuild,
  commit: shortCommit(rebuild.commit),
  ...(rebuild.state === "built" && { release: shortCommit(rebuild.release) }),
})

function lockView(app: Application, lock: Application["locks"][number]): LockView {
  return {
    id: lock.id,
    scope:
      lock.scope.kind === "app"
        ? lock.scope.onlyProduction
          ? "production"
          : "application"
        : `region ${lock.scope.region}`,
    at: lock.at,
    by: lock.by,
    because: lock.because,
    rollout: lock.rollout,
    evidence: lock.evidence,
    preventiveAction: app.rollouts[lock.rollout ?? -1]?.policy.lock.preventiveAction || undefined,
  }
}
