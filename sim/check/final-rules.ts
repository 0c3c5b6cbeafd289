import { earlierAttempts } from "../../src/core/analysis/measurements.ts"
import { labelOf } from "../../src/core/conditions/condition.ts"
import { evolve } from "../../src/core/evolve.ts"
import { keptUntil } from "../../src/core/instances/kept-pools.ts"
import { readyCount, wantedCount } from "../../src/core/instances/pool-sizes.ts"
import {
  observe,
  observeBaselineBefore,
  observeWarmUp,
  startJudge,
  tryAgain,
  verdicts,
} from "../../src/core/judge/judge.ts"
import { builtRelease } from "../../src/core/model/configuration.ts"
import type { Verdict } from "../../src/core/model/verdict.ts"
import { activeRuns } from "../../src/core/operations/runs.ts"
import type { Application, Region } from "../../src/core/state/application.ts"
import { emptyApplication } from "../../src/core/state/empty-application.ts"
import { typesOf } from "../../src/core/state/process-types.ts"
import { terminal } from "../../src/core/state/rollout.ts"
import type { Cluster } from "../cluster.ts"
import { epoch } from "../policy.ts"
import { isCrashing } from "../recurring-crashes.ts"
import { isHarmedByMigration } from "../shared-harm.ts"
import { commitId } from "../source.ts"
import { linkHash } from "../store.ts"
import type { RolloutHistory } from "./committed-log.ts"
import { sameData } from "./same-data.ts"
import { missingFix } from "./way-out-rules.ts"

/** `rule`: the liveness promise that is broken if the work never ends. */
type PendingWork = { readonly rule: string; readonly reason: string }

/** Why the cluster is not idle yet; undefined when it is. */
export function pendingWork(cluster: Cluster): PendingWork | undefined {
  const { check, planes, scenario, server, store } = cluster
  for (const plane of planes) if (!plane.up) return pending("L1", `${plane.name} is down`)
  const stuck = missingFix(cluster, check)
  if (stuck) return pending("L8", stuck)
  if ([...server.instances.values()].some((one) => isCrashing(cluster, one)))
    return pending("L1", "a release is still crashing")
  for (const { name, releases, init } of scenario.apps) {
    const state = check.log.state(name)
    if (!state) return pending("L3", `${name} has no events`)
    if (
      state.commits.length < 1 ||
      !state.commits.some(({ id }) => id === commitId(name, releases.length - 1))
    )
      return pending("L3", `${name}: the last commit was not seen`)
    const busy = state.commits.find(({ state: { name: now } }) => now === "waiting" || now === "building")
    if (busy) return pending("L1", `${name}: a commit is ${busy.state.name}`)
    for (const rollout of Object.values(state.rollouts))
      if (!terminal(rollout.phase))
        return pending("L1", `${name}: rollout ${rollout.number} is ${rollout.phase.name}`)
    for (const region of state.regions)
      for (const instance of Object.values(region.instances)) {
        if (instance.retired) return pending("L2", `${name}: ${instance.id} is on its way out`)
        if (instance.state !== "ready") return pending("L2", `${name}: ${instance.id} is ${instance.state}`)
      }
    if (state.releaseJob) return pending("L1", `${name}: ${state.releaseJob.job} has not ended`)
    if (state.regions.some(({ restore }) => restore))
      return pending("L1", `${name}: a rollback has not begun`)
    if (!init && state.regions.some((region) => keptUntil(state, region)))
      return pending("L1", `${name}: a kept pool has not expired`)
    if (state.regions.some((region) => lacksInstances(state, region)))
      return pending("L2", `${name}: an instance is missing`)
    if (state.regions.some(({ maintenance }) => maintenance))
      return pending("L1", `${name} is in maintenance`)
    if (check.rotations.isPending) return pending("I49", `${name}: a secret has not been rotated`)
    if ((state.snapshotRestore?.step ?? "ended") !== "ended")
      return pending("L1", `${name}: a restore has not ended`)
    if (activeRuns(state).length > 0) return pending("L1", `${name}: a one-off command has not ended`)
    const watching = check.history.pendingWatch(state)
    if (watching) return pending("L6", `${name}: ${watching}`)
    if (state.drill) return pending("L1", `${name}: drill ${state.drill.number} is not gone`)
    const wanted = new Set(state.regions.flatMap((region) => Object.keys(region.instances)))
    for (const [id, instance] of server.instances)
      if (instance.app === name && !instance.stopped && (!wanted.has(id) || instance.differences.length > 0))
        return pending("L2", `${name}: ${id} was left behind`)
    for (const [id, group] of server.platform?.groups ?? []) {
      if (group.app !== name) continue
      const recorded = state.regions.find(({ groups }) => groups?.[id])?.groups?.[id]
      if (recorded?.size !== group.size || recorded.retired !== undefined)
        return pending("L2", `${name}: ${id} was left behind`)
      if (recorded.revision !== group.spec.revision)
        return pending("L2", `${name}: the last revision of ${id} is missing`)
    }
    for (const id of wanted)
      if (server.instances.get(id)?.stopped !== false || server.instances.get(id)?.endedAt !== undefined)
        return pending("L2", `${name}: ${id} is missing`)
    for (const { name: plane, engine } of planes) {
      if (engine?.version(name) !== store.streams.get(name)?.length)
        return pending("L3", `${name}: ${plane} has not heard of everything`)
      const problem = engine
        ?.conditions(name)
        .filter(({ kind }) => kind !== "awaiting-use" && kind !== "new-errors")
        .find((one) => one.kind !== "requests-failing" || !check.history.isFailing(name, one.region))
      if (problem) return pending("L1", `${name}: ${plane} reports ${labelOf(problem)}: ${problem.message}`)
    }
  }
  if (store.outbox.some(({ dead }) => !dead)) return pending("L4", "notices wait to be told")
  return undefined
}

const pending = (rule: string, reason: string): PendingWork => ({ rule, reason })

/** True during a restart backoff, when a pool has no record of the instances that it lacks. */
const lacksInstances = (state: Application, region: Region): boolean =>
  [region.stable ?? 0, ...region.kept]
    .flatMap((pool) => state.rollouts[pool] ?? [])
    .some((pool) =>
      typesOf(pool.policy).some(
        (type) => readyCount(region, pool, type) < (wantedCount(state, region, pool, type) ?? 0),
      ),
    )

/** Checks the rules that concern a whole run. */
export function checkWholeRun(cluster: Cluster): void {
  const { check, store, planes } = cluster
  for (const [stream, events] of store.streams) {
    let previous = ""
    let folded = emptyApplication(stream)
    events.forEach((stored, i) => {
      if (stored.version !== i + 1)
        check.violated("I14", `${stream}: version ${stored.version} at place ${i + 1}`)
      if (linkHash(stored, stored.version, previous) !== stored.hash)
        check.violated("I14", `${stream}: event ${i + 1} was altered`)
      previous = stored.hash
      folded = evolve(folded, stored)
    })
    const state = check.log.state(stream)
    if (state === undefined || folded.nextRollout !== state.nextRollout)
      check.violated("I15", `${stream}: the fold is not the state`)
    for (const { name, engine } of planes) {
      if (!engine || engine.version(stream) !== events.length) continue
      if (!sameData(engine.state(stream), state))
        check.violated("I15", `${stream}: ${name} believes something else than the log says`)
    }
    checkEvolve(cluster, stream)
    checkVerdicts(cluster, stream)
  }
  checkNotices(cluster)
  if (pendingWork(cluster) === undefined) check.intents.atRest()
  for (const acked of check.acked)
    if (store.streams.get(acked.stream)?.[acked.version - 1]?.hash !== acked.hash)
      check.violated("I14", `${acked.stream}: acknowledged event ${acked.version} is lost`)
  for (const [id, app] of check.doneCommands)
    if (!store.commands.has(id) && !id.startsWith("duty")) {
      // Only a command that changed something has an entry.
      const changed = store.streams.get(app)?.some(({ by }) => by === id)
      if (changed) check.violated("I16", `${app}: command ${id} took effect and is not remembered`)
    }
}

/** Every notification was delivered, or given up after ten attempts. A commit that is only tried concerns nobody. */
function checkNotices({ check, store, notices, policies }: Cluster): void {
  const early = store.outbox.find(({ attempts, dead }) => dead && attempts < 10)
  if (early) check.violated("L4", `${early.notice.id} was given up after ${early.attempts} attempts`)
  if (store.outbox.length > 0) return
  for (const [stream, events] of store.streams) {
    if (!policies.has(stream)) continue
    // The recipients are known from the first successful build on.
    const built = events.findIndex(({ event }) => event.type === "build-succeeded")
    const tried = events.flatMap(({ event }) =>
      event.type === "rollout-queued" && event.bisects ? [event.rollout] : [],
    )
    for (const { event, at } of built < 0 ? [] : events.slice(built)) {
      if (event.type !== "locked" && event.type !== "abort-started") continue
      if (event.type === "abort-started" && tried.includes(event.rollout)) continue
      // The message about a halt or a rollback includes the lock of that rollout.
      const causes =
        event.type === "locked" && event.lock.rollout !== undefined ? ["held", "abort-started"] : []
      const isNotified = [...notices].some(
        (id) =>
          id.startsWith(`${stream}-${at}-`) && [event.type, ...causes].some((type) => id.endsWith(type)),
      )
      if (!isNotified) check.violated("L4", `${stream}: nobody was told of ${event.type} at ${at}`)
    }
  }
}

/** `evolve` is defined for every event on every state. */
function checkEvolve({ check, store }: Cluster, stream: string): void {
  const state = check.log.state(stream) ?? emptyApplication(stream)
  for (const stored of (store.streams.get(stream) ?? []).slice(-20)) {
    try {
      for (const from of [state, emptyApplication(stream)])
        if (evolve(from, stored) === undefined) check.violated("I18", `${stored.event.type} leaves nothing`)
    } catch (error) {
      check.violated("I18", `${stored.event.type} throws: ${String(error)}`)
    }
  }
}

type Bundle = { readonly until: number; readonly stage: string; readonly verdicts: readonly Verdict[] }

/** The stored intervals reproduce the verdicts of the decision. */
function checkVerdicts(cluster: Cluster, stream: string): void {
  const { check, faults, store } = cluster
  // The store may add an interval after the caller has given up, which then decides without knowing of it.
  const tooLate = faults.fired.some(
    ({ site, kind, forMs }) => site.endsWith("store.add-interval") && kind === "delay" && forMs > 5_000,
  )
  if (tooLate) return
  const state = check.log.state(stream) ?? emptyApplication(stream)
  for (const rollout of Object.values(state.rollouts)) {
    const evaluation = rollout.lastEvaluation
    const policy = rollout.policy.regions.find(({ name }) => name === rollout.region)
    const compared = check.log.past(stream, rollout.number)?.compared
    const bundle = compared === undefined ? undefined : (store.get(compared) as Bundle | undefined)
    if (evaluation && store.get(evaluation.evidence) === undefined)
      check.violated("I29", `${stream}: the evidence of rollout ${rollout.number} is gone`)
    // The default signals and the warm-up are replayed by `immunity verify`, which has tests of its own.
    if (bundle?.stage !== "shifting" || cluster.scenario.apps[0]?.init) continue
    let judge = startJudge(rollout.policy.metrics, {
      minSamples: policy?.compare?.minSamples ?? 0,
      solo: false,
      harm: true,
    })
    // The comparison starts again after a time without users.
    const since = rollout.comparedSince ?? Number.NEGATIVE_INFINITY
    if (since >= bundle.until) continue
    const before = rollout.from === undefined ? [] : store.intervals(stream, rollout.from, "baking")
    let watchedUntil = Number.NEGATIVE_INFINITY
    for (const { from, to, measurements } of before) {
      // A control plane that had lost the application unnoticed may have measured the same time again.
      if (from < watchedUntil) continue
      watchedUntil = to
      judge = measurements.reduce(observeBaselineBefore, judge)
    }
    for (const attempt of earlierAttempts(state, rollout)) {
      const intervals = store.intervals(stream, attempt, "shifting")
      for (const { judged, measurements } of intervals)
        judge = measurements.reduce(judged ? observe : observeWarmUp, judge)
      if (intervals.length > 0) judge = tryAgain(judge)
    }
    for (const interval of store.intervals(stream, rollout.number, "shifting")) {
      if (interval.to > bundle.until) break
      if (interval.from < since) continue
      const observeInterval = interval.judged ? observe : observeWarmUp
      for (const measurement of interval.measurements) judge = observeInterval(judge, measurement)
    }
    if (JSON.stringify(verdicts(judge)) !== JSON.stringify(bundle.verdicts))
      check.violated(
        "I29",
        `${stream}: the stored intervals of rollout ${rollout.number} give other verdicts than were decided on`,
      )
  }
}

/** The outcomes that faults of control planes may delay but never change. */
export function checkOutcomes(cluster: Cluster): void {
  const { check, scenario, source } = cluster
  const harmless = ["crash", "pause", "partition", "router-restart", "clock-rate", "source"]
  if (scenario.happenings.some(({ kind }) => !harmless.includes(kind))) return
  for (const { name, releases, init } of scenario.apps) {
    // Without users, nothing shows that a release fails their requests.
    if (init?.requestsPerSecond === 0 && releases.some(({ nature }) => nature === "errors")) continue
    // The operators on duty may cancel a release that is halted in the queue.
    const isHalted = cluster.store.streams.get(name)?.some(({ event }) => event.type === "migration-halted")
    const state = check.log.state(name)
    for (const past of check.log.pasts.values()) if (past.app === name) checkAutomaticRollback(cluster, past)
    const last = releases.length - 1
    const commit = commitId(name, last)
    for (const region of state?.regions ?? []) {
      const serving = region.stable === undefined ? undefined : state?.rollouts[region.stable]
      const stable = serving?.release
      // A bad release may serve if it is the first one, or if a person has accepted it in any region.
      const accepted = cluster.store.streams
        .get(name)
        ?.some(
          ({ event, by }) =>
            event.type === "hold-ended" &&
            state?.rollouts[event.rollout]?.release === stable &&
            by !== "immunity",
        )
      const nature = serving?.from === undefined || accepted ? undefined : source.natureOf(serving.release)
      const isExcused = isHalted || behindBad(cluster, name, last) || metSharedHarm(cluster, name, commit)
      if (releases[last]?.nature === "good" && stable !== commit && !isExcused)
        check.violated("L1", `${name}: the good release is not in ${region.name}`)
      if (
        nature === "never-healthy" ||
        nature === "crashes" ||
        nature === "failing-test" ||
        nature === "errors"
      )
        if (region.policy.production)
          check.violated("L1", `${name}: a release that ${nature} serves ${region.name}`)
    }
  }
}

/** Where only control planes and calls fail, an obviously bad release is detected without a person. */
function checkAutomaticRollback({ check, source, scenario, store }: Cluster, past: RolloutHistory): void {
  const rollout = check.log.state(past.app)?.rollouts[past.number]
  const calm = scenario.happenings.every(({ kind }) => kind === "clock-rate") && scenario.bursts.length === 0
  if (!calm || source.natureOf(past.release) !== "errors" || rollout?.from === undefined) return
  if (past.queued.schedule.every(({ analysis }) => !analysis) || !rollout.hadTraffic) return
  // Next to a bad baseline the release is not worse, and an operator decides.
  const baseline = check.log.state(past.app)?.rollouts[rollout.from]?.release
  if (baseline === undefined || source.natureOf(baseline) !== "good") return
  const events = store.streams.get(past.app)?.map(({ event }) => event) ?? []
  const seen = events.some(
    (event) =>
      (event.type === "abort-started" &&
        event.rollout === past.number &&
        event.automatic &&
        event.then !== "not-proven") ||
      (event.type === "held" &&
        event.rollout === past.number &&
        !["unsure", "baseline-unhealthy"].includes(event.hold.why)),
  )
  if (!seen)
    check.violated("L1", `${past.app}: rollout ${past.number} is bad, and nobody but a person said so`)
}

/** After a rollback by a person, the last release may wait for a person as well. */
const behindBad = (cluster: Cluster, app: string, last: number): boolean =>
  cluster.check.log.state(app)?.quarantine[builtRelease(commitId(app, last))] !== undefined &&
  cluster.scenario.apps.some(({ releases }) => releases.some(({ irreversible }) => irreversible))

/** A release cannot prove itself while an earlier one, or its migration, makes the requests of both sides fail. */
function metSharedHarm(cluster: Cluster, app: string, commit: string): boolean {
  const rollouts = cluster.check.log.state(app)?.rollouts ?? {}
  return Object.values(rollouts).some(({ release, region, phase, from = 0 }) => {
    if (release !== commit || (phase.name !== "not-proven" && phase.name !== "rolled-back")) return false
    const baseline = cluster.source.natureOf(rollouts[from]?.release ?? release)
    return (
      baseline === "harms-with-traffic" ||
      baseline === "harms-while-running" ||
      isHarmedByMigration(cluster, `${app}/${region}`, phase.at - epoch)
    )
  })
}
