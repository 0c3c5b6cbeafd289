import { handleAnalysis } from "./analysis/handle-analysis.ts"
import { handleRehearsal } from "./analysis/handle-rehearsal.ts"
import { drillTestEnded } from "./drills/drill.ts"
import { orderBetween } from "./evolve/bisection.ts"
import type { Draft } from "./evolve/draft.ts"
import { isSameArtifact } from "./evolve/evolve-builds.ts"
import { analyzed } from "./external/analyses.ts"
import { rollbackHookEnded } from "./external/rollback.ts"
import { hookResponded } from "./hooks/hooks.ts"
import { recordCrash } from "./instances/crash-blame.ts"
import { trimAfterReturn } from "./instances/instances.ts"
import { freeConnectionsFor } from "./instances/kept-pools.ts"
import { lostExit } from "./instances/lost-exit.ts"
import { observeGroups, restarted, scaledIn } from "./instances/observe-groups.ts"
import { allWell, followServers, isLost } from "./instances/servers.ts"
import type { JobId } from "./model/ids.ts"
import { repeatedJob } from "./model/test-jobs.ts"
import { unreachable } from "./model/unreachable.ts"
import { followCertificates } from "./operations/certificates.ts"
import { recordDataFolders } from "./operations/data-folders.ts"
import { followAddresses } from "./operations/follow-addresses.ts"
import { followSchedules } from "./operations/follow-schedules.ts"
import { branchRewritten, checksReported, commitSeen, sourceRead } from "./operations/follow-source.ts"
import { endMoveJob, observeRegionMove } from "./operations/move-region.ts"
import { followPassword } from "./operations/preview.ts"
import { objectionToRebuilt } from "./operations/rebuild.ts"
import { endRecovery, recordLostArtifacts } from "./operations/recover-artifacts.ts"
import { awaitWriters, endSnapshotRestore } from "./operations/restore-snapshot.ts"
import { abandonRuns, activeRuns, endRun } from "./operations/runs.ts"
import { mayRunSchedule } from "./operations/scheduled-commands.ts"
import { observeServiceData, observeServices } from "./operations/services.ts"
import { detectStaleJournal } from "./operations/stale-journal.ts"
import { endSwitchJob } from "./operations/switch-data.ts"
import { observeTestRestore } from "./operations/test-restores.ts"
import { withoutOverruledHarm } from "./rollout/overruled.ts"
import { startPause } from "./rollout/pause.ts"
import { queuedChecks } from "./rollout/queued-checks.ts"
import { abandonReleaseCommand, endReleaseCommand } from "./rollout/release-command.ts"
import { changesAlerts } from "./state/alerts.ts"
import type { Application, Instance, Region } from "./state/application.ts"
import { restoreJobs } from "./state/data-jobs.ts"
import type { Difference } from "./state/events.ts"
import { type Fact, type InstanceFacts, poolNumber, routeName, type ServerFacts } from "./state/input.ts"
import { placesOf } from "./state/places.ts"
import { underway } from "./state/rollout.ts"
import { handleAssessment } from "./watch/follow-watch.ts"
import { handleComparison } from "./watch/late-comparison.ts"
import { announceErrors } from "./watch/new-errors.ts"
import { handleUsage } from "./watch/usage-faults.ts"
import { handleWorkerErrors } from "./watch/worker-faults.ts"

/** Applies a reported fact. A fact that is known already or no longer matters adds no events. */
export function handleFact(draft: Draft, fact: Fact): undefined {
  switch (fact.type) {
    case "commit-seen":
      return commitSeen(draft, fact)
    case "branch-rewritten":
      return branchRewritten(draft, fact)
    case "preview-password-seen":
      return followPassword(draft, fact.password)
    case "source-read":
      return sourceRead(draft, fact)
    case "checks-reported":
      return checksReported(draft, fact)
    case "analyzed":
      return analyzed(draft, fact)
    case "job-ended":
      return jobEnded(draft, fact)
    case "data-folders-seen":
      return recordDataFolders(draft, fact)
    case "lost-artifacts-seen":
      return recordLostArtifacts(draft, fact)
    case "observed":
      detectStaleJournal(draft, fact)
      if (draft.state.ahead) return undefined
      draft.sawRouter = fact.servers.some(({ routes }) => routes !== undefined)
      draft.probes = new Map(
        fact.servers.flatMap(({ instances }) =>
          instances.flatMap(({ instance, probe }) =>
            probe === undefined ? [] : [[instance, probe] as const],
          ),
        ),
      )
      draft.unresponsive = new Set(
        fact.servers.flatMap(({ instances }) =>
          instances.flatMap((one) => (one.unresponsive ? one.instance : [])),
        ),
      )
      draft.responding = new Set(fact.servers.map(({ server }) => server))
      for (const region of draft.state.regions) weights(draft, region, fact.servers)
      for (const region of draft.state.regions) followAddresses(draft, region, fact.servers)
      for (const server of fact.servers) observed(draft, server)
      abandonReleaseCommand(draft, fact.servers)
      abandonRuns(draft, fact.servers)
      followCertificates(draft, fact.servers)
      if (fact.letGo && !allWell(draft.state)) releaseLost(draft, new Set(fact.letGo))
      // Handled after the instances: one that was lost with its server has not failed.
      if (fact.standings && followServers(draft, fact.standings).length > 0) trimAfterReturn(draft)
      followSchedules(draft, fact.servers)
      awaitWriters(draft, fact.servers)
      observeServiceData(draft, fact.servers)
      observeRegionMove(draft, fact.servers)
      for (const region of draft.state.regions)
        startPause(draft, region, () => mayRunSchedule(draft.state, region, fact.servers, draft.at))
      return undefined
    case "evaluated":
      if (fact.stage === "watching") handleComparison(draft, fact)
      else if (fact.stage === "rehearsing") handleRehearsal(draft, fact)
      else handleAnalysis(draft, fact)
      return undefined
    case "assessed":
      handleAssessment(draft, {
        ...fact,
        assessment: withoutOverruledHarm(draft.rollout(fact.rollout), fact.assessment),
      })
      return undefined
    case "errors-found":
      announceErrors(draft, fact.rollout, fact.errors)
      return undefined
    case "usage-assessed":
      handleUsage(draft, fact.assessment)
      return undefined
    case "workers-assessed":
      handleWorkerErrors(draft, fact.assessment)
      return undefined
    case "status-changed":
      for (const { event, because } of fact.changes)
        if (changesAlerts(draft.state.alerts ?? [], event)) draft.conclude(event, because)
      return undefined
    case "tick":
      return undefined
    default:
      return unreachable(fact)
  }
}

/** Jobs whose end still matters; agents keep reporting old ones as well. */
export function awaitedJobs(app: Application): ReadonlySet<JobId> {
  const awaited = new Set<JobId>(app.releaseJob && [app.releaseJob.bridging?.id ?? app.releaseJob.job])
  for (const { state } of app.commits) if (state.name === "building") awaited.add(state.job)
  for (const { phase } of Object.values(app.rollouts)) {
    const active = underway(phase)
    if (active?.name !== "verifying") continue
    for (const { job, passed } of active.tests) if (passed === undefined) awaited.add(job)
  }
  for (const { job, answer } of app.hooks ?? []) if (!answer) awaited.add(job)
  for (const { job, passed } of app.drill?.tests ?? []) if (passed === undefined) awaited.add(job)
  for (const { job } of activeRuns(app)) awaited.add(job)
  if (app.lostArtifacts?.recovery) awaited.add(app.lostArtifacts.recovery.job)
  for (const { id } of queuedChecks.flatMap(({ jobs }) => jobs(app))) awaited.add(id)
  for (const { id } of restoreJobs(app)) awaited.add(id)
  return awaited
}

function jobEnded(draft: Draft, fact: Extract<Fact, { type: "job-ended" }>): undefined {
  const commit = draft.state.commits.find(
    (known) => known.state.name === "building" && known.state.job === fact.job,
  )
  const { outcome } = fact
  if (commit) {
    const original =
      commit.state.name === "building" ? draft.state.releases[commit.state.rebuilds ?? ""] : undefined
    const objection =
      original && outcome.kind === "built" ? objectionToRebuilt(draft.state, original.id, outcome) : undefined
    if (outcome.kind === "built" && objection === undefined) {
      const { nextRelease, bisection } = draft.state
      const isTried = commit.state.name === "building" && commit.state.bisects
      const order = isTried && bisection ? orderBetween(draft.state, bisection) : nextRelease
      draft.conclude(
        {
          type: "build-succeeded",
          commit: commit.id,
          digest: outcome.digest,
          bytes: outcome.bytes,
          order,
          ...(outcome.node && { node: outcome.node }),
          ...(outcome.image && { image: outcome.image }),
        },
        original && isSameArtifact(original, outcome)
          ? "the result is identical to the live release, so nothing is rolled out"
          : "the build succeeded",
      )
    } else {
      const because =
        outcome.kind === "failed" ? outcome.because : (objection ?? "the build produced no artifact")
      draft.conclude({ type: "build-failed", commit: commit.id, job: fact.job, because }, because)
    }
    return
  }
  endReleaseCommand(draft, fact.job, outcome)
  endRun(draft, fact)
  endRecovery(draft, fact.job, outcome)
  for (const { endJob } of queuedChecks) endJob(draft, fact.job, outcome)
  endSnapshotRestore(draft, fact.job, outcome)
  endSwitchJob(draft, fact.job, outcome)
  endMoveJob(draft, fact.job, outcome)
  rollbackHookEnded(draft, fact.job, outcome)
  drillTestEnded(draft, fact.job, outcome)
  hookResponded(draft, fact.job, outcome)
  for (const rollout of Object.values(draft.state.rollouts)) {
    const active = underway(rollout.phase)
    if (active?.name !== "verifying") continue
    const test = active.tests.find((run) => run.job === fact.job && run.passed === undefined)
    if (!test) continue
    if (outcome.kind === "passed") {
      draft.conclude(
        { type: "test-passed", rollout: rollout.number, job: fact.job },
        `test ${test.name} passed`,
      )
    } else {
      const because = outcome.kind === "failed" ? outcome.because : "the test produced no result"
      if (test.before === undefined) {
        draft.conclude(
          {
            type: "test-repeated",
            rollout: rollout.number,
            job: fact.job,
            again: repeatedJob(fact.job),
            because,
          },
          `test ${test.name} failed; retrying once in case it is flaky`,
        )
        continue
      }
      draft.conclude(
        {
          type: "test-failed",
          rollout: rollout.number,
          job: fact.job,
          because: `test ${test.name} failed: ${because}`,
        },
        because,
      )
    }
  }
}

function observed(draft: Draft, facts: ServerFacts): void {
  observeGroups(draft, facts)
  observeServices(draft, facts)
  observeTestRestore(draft, facts)
  const seen = new Map(facts.instances.map((instance) => [instance.instance, instance]))
  for (const region of placesOf(draft.state)) {
    for (const instance of Object.values(region.instances)) {
      // An agent that cannot list its groups says nothing about their members.
      if (instance.server !== facts.server || (instance.group && !facts.groups)) continue
      if (!instance.released && instance.retired && facts.released.includes(instance.id)) {
        draft.conclude(
          { type: "instance-released", region: region.name, instance: instance.id },
          "drained and permanently removed from the router",
        )
      }
      const found = seen.get(instance.id)
      if (found) instanceSeen(draft, region, instance, found)
      else instanceMissing(draft, region, instance)
    }
  }
}

/**
 * The acknowledged weights. With several routers each pool has its highest one: while they differ, the sum
 * exceeds 100, so that no step counts as reached and no pool as drained.
 */
function weights(draft: Draft, region: Region, servers: readonly ServerFacts[]): void {
  const name = routeName(draft.state.app, region.name)
  const routes = servers.map(({ routes }) => routes?.[name]).filter((route) => route !== undefined)
  if (routes.length === 0) return
  const acknowledged: Record<number, number> = {}
  for (const route of routes)
    for (const pool of Object.keys(route)) {
      const weight = route[pool] ?? 0
      const number = poolNumber(pool)
      if (weight > 0) acknowledged[number] = Math.max(weight, acknowledged[number] ?? 0)
    }
  if (sameWeights(acknowledged, region.weights)) return
  draft.conclude(
    { type: "weights-observed", region: region.name, weights: acknowledged },
    "confirmed by the router",
  )
}

function sameWeights(a: Readonly<Record<number, number>>, b: Readonly<Record<number, number>>): boolean {
  const keys = Object.keys(a)
  return keys.length === Object.keys(b).length && keys.every((key) => a[Number(key)] === b[Number(key)])
}

function instanceSeen(draft: Draft, region: Region, instance: Instance, found: InstanceFacts): void {
  const at = { region: region.name, instance: instance.id }
  if (found.lacksConnections && freeConnectionsFor(draft, region.name, instance)) return
  if (found.state === "ended") {
    if (instance.state === "ended" || instance.retired) return
    if (isLost(draft.state, instance.server) && !instance.group)
      return lostWithServer(draft, region, instance)
    const exit = scaledIn(draft, region, instance) ??
      found.exit ?? { code: undefined, signal: undefined, because: "exited with an unknown status" }
    return recordCrash(draft, region, instance, exit)
  }
  if (found.differences.length > 0 && !instance.condemned && !instance.retired)
    modified(draft, region, instance, found.differences)
  if (instance.retired) return
  if (found.leaving !== undefined && !instance.condemned)
    draft.conclude(
      { type: "instance-condemned", ...at, because: found.leaving, freshFirst: true },
      found.leaving,
    )
  if (found.crashes) restarted(draft, region, instance, found.crashes)
  if (found.state === "ready" && instance.state !== "ready" && found.address) {
    draft.conclude({ type: "instance-ready", ...at, address: found.address }, "its health probe passes")
  }
  // A restarted agent has never seen a hung instance healthy, and reports it as starting.
  if ((found.state === "unready" || found.unresponsive) && instance.state === "ready") {
    draft.conclude(
      { type: "instance-unready", ...at, because: "its health probe fails" },
      "its health probe fails",
    )
  }
}

function modified(
  draft: Draft,
  region: Region,
  instance: Instance,
  differences: readonly Difference[],
): void {
  const event = {
    type: "instance-modified",
    region: region.name,
    instance: instance.id,
    differences,
  } as const
  const isOnlyState = differences.every(({ what }) => what === "written")
  if (isOnlyState && !instance.reported)
    draft.conclude(
      { ...event, stays: true },
      "these files are lost if the server fails; replacing the instance would not help",
    )
  else if (isOnlyState) return
  else if (draft.rollout(instance.pool)?.policy.drift !== "report")
    draft.conclude(event, "instances are immutable, so the modified instance is replaced")
  else if (!instance.reported)
    draft.conclude(
      { ...event, stays: true },
      "the instance is not replaced, because the policy sets drift: report",
    )
}

function instanceMissing(draft: Draft, region: Region, instance: Instance): void {
  const at = { region: region.name, instance: instance.id }
  if (instance.retired) {
    if (instance.released) draft.conclude({ type: "instance-stopped", ...at }, instance.retired.because)
    return
  }
  // An instance without an address was never seen running, so it cannot be lost.
  if (instance.address === undefined && !instance.group) return
  if (isLost(draft.state, instance.server) && !instance.group) return lostWithServer(draft, region, instance)
  const because = instance.group ? "its platform removed it" : "its server no longer reports it"
  recordCrash(draft, region, instance, scaledIn(draft, region, instance) ?? lostExit(because))
}

/** The server came back without the instance, which says nothing about the release. */
function lostWithServer(draft: Draft, region: Region, instance: Instance): void {
  const because = `lost with server ${instance.server}`
  draft.conclude({ type: "instance-retired", region: region.name, instance: instance.id, because }, because)
}

/** A lost server cannot confirm the release of its instances, so the routers alone decide. */
function releaseLost(draft: Draft, letGo: ReadonlySet<string>): void {
  for (const region of placesOf(draft.state))
    for (const { id, server, retired, released } of Object.values(region.instances))
      if (retired && !released && letGo.has(id) && isLost(draft.state, server))
        draft.conclude(
          { type: "instance-released", region: region.name, instance: id },
          "removed from all routers while its server is unreachable",
        )
}
