import { commitOf } from "../../src/core/model/configuration.ts"
import { pendingCheck } from "../../src/core/rollout/queued-checks.ts"
import type { Application, Region } from "../../src/core/state/application.ts"
import { dataJobs } from "../../src/core/state/data-jobs.ts"
import { hasPauseDue } from "../../src/core/state/pause.ts"
import { activeIn, stableIn } from "../../src/core/state/places.ts"
import { type Rollout, regionPolicy, underway } from "../../src/core/state/rollout.ts"
import { type Experiment, isExperimenting, usageSuspicionOf } from "../../src/core/state/suspicion.ts"
import type { Append, StoredEvent } from "../../src/ports/journal.ts"
import { epoch } from "../policy.ts"
import { crashesLater } from "../recurring-crashes.ts"
import { type AppPlan, hasHistory, type Nature, type ScenarioEvent } from "../scenario.ts"
import { isHarmedByMigration } from "../shared-harm.ts"
import { commitId } from "../source.ts"
import type { Findings } from "./findings.ts"
import type { WorldWithPlanes } from "./timed-rules.ts"

const maxExperiments = 4
const maxStep = 5 * 60_000
/** The time in which a control plane takes over a lease and acts. */
const reaction = 20_000
/** The time in which a control plane that has just started sees that a region has recovered. */
const recovery = 4 * 60_000
/** A rollback removes the harm of these. */
const curable: readonly Nature[] = ["harms-with-traffic", "harms-while-running", "fails-late"]
/** These may delay a finding, but not change it. */
const harmless: readonly ScenarioEvent["kind"][] = [
  "crash",
  "pause",
  "partition",
  "router-restart",
  "router-unreachable",
  "store",
  "kill-switch",
]

/** The rules for suspicions and experiments, where regions are compared with their history. */
export class HistoryRules {
  readonly #world: WorldWithPlanes
  readonly #findings: Findings
  readonly #plan: AppPlan | undefined
  /** By rollout, the number of suspicions that led to an experiment. */
  readonly #experiments = new Map<number, number>()
  /** The time since which each situation with a time limit has lasted. */
  #since = new Map<string, number>()
  #checkedAt = 0
  #unableAt = 0
  #blockedAt = 0

  constructor(world: WorldWithPlanes, findings: Findings) {
    this.#world = world
    this.#findings = findings
    this.#plan = hasHistory(world.scenario) ? world.scenario.apps[0] : undefined
  }

  /** Call it before the events are added to the log. */
  appending({ stream, command }: Append, stored: readonly StoredEvent[]): void {
    const state = this.#plan && this.#findings.log.state(stream)
    // The rollbacks in further regions only follow from the first one.
    let isFirstBlame = true
    for (const { event, because } of stored) {
      const rollout = "rollout" in event ? state?.rollouts[event.rollout ?? 0] : undefined
      if (!state || !rollout) continue
      if (event.type === "experiment-started") this.#checkStart(state, rollout, event.experiment)
      const isBlamed =
        (event.type === "abort-started" && event.automatic && event.then === "rolled-back") ||
        (event.type === "held" && event.hold.why === "halted" && !command) ||
        (event.type === "harm-reported" && event.cause === "release")
      if (isBlamed && isFirstBlame && this.#isInnocent(rollout))
        this.#findings.violated("I41", `rollout ${rollout.number} is good, but was blamed: ${because}`)
      isFirstBlame &&= !isBlamed
      if (event.type === "rollout-succeeded") this.#checkMigration(state, rollout)
    }
  }

  /** Called after every event. */
  check(): void {
    const { cut, faultAt, killSwitch, planes, server, store, timeline } = this.#world
    const { now } = timeline
    const state = this.#plan && this.#findings.log.state(this.#plan.name)
    if (!state || now < this.#checkedAt + 1_000) return
    this.#checkedAt = now
    const isAbsent = planes.some(({ up, pausedUntil }) => !up || pausedUntil > now)
    if (killSwitch || isAbsent || cut.size > 0 || store.problem || server.routerProblem) this.#unableAt = now
    const ableFor = now - Math.max(this.#unableAt, faultAt)
    const before = this.#since
    this.#since = new Map()
    for (const { rule, what, limit, needs } of state.regions.flatMap((region) =>
      this.#limits(state, region),
    )) {
      const since = before.get(what) ?? now
      this.#since.set(what, since)
      if (now - since > limit && ableFor > needs)
        this.#findings.violated(rule, `${what} after ${now - since} ms`)
    }
  }

  /** Why a watch may still lead to something; undefined if it cannot. */
  pendingWatch(state: Application): string | undefined {
    for (const region of this.#plan ? state.regions : []) {
      const stable = stableIn(state, region)
      if (stable?.suspicion) return `rollout ${stable.number} is still suspected`
      if (stable?.phase.name !== "succeeded") continue
      // Nothing new happens in the rest of a default watch of twelve hours.
      const watch = this.#plan?.init ? 6 * 60_000 : (regionPolicy(stable).watch ?? 0)
      const isWatched = epoch + this.#world.timeline.now < stable.phase.at + watch
      if (isWatched && (this.isFailing(state.app, region.name) || this.#natureOf(stable) === "fails-late"))
        return `rollout ${stable.number} is still watched`
    }
    return undefined
  }

  /** Whether requests have really failed in the last seconds. */
  isFailing(app: string, region: string): boolean {
    const { server, timeline } = this.#world
    const failedAt = server.traffic.failedAt.get(`${app}/${region}`)
    return failedAt !== undefined && timeline.now - failedAt < 5_000
  }

  atRest(): void {
    const state = this.#plan && this.#findings.log.state(this.#plan.name)
    for (const region of state?.regions ?? []) {
      const stable = state && stableIn(state, region)
      if (stable && curable.includes(this.#natureOf(stable)) && this.#mustBeFound(state, stable))
        this.#findings.violated("L7", `a release that ${this.#natureOf(stable)} serves ${region.name}`)
      if (stable && crashesLater(this.#natureOf(stable)) && this.#crashesMustBeFound(state, stable))
        this.#findings.violated("L9", `a release that keeps crashing serves ${region.name} without a report`)
    }
  }

  #checkStart(state: Application, rollout: Rollout, experiment: Experiment): void {
    const { number, suspicion } = rollout
    const obstacle = this.#obstacle(state, rollout, experiment)
    if (obstacle) this.#findings.violated("I38", `a ${experiment} of rollout ${number} started ${obstacle}`)
    if (suspicion && suspicion.step !== "reported") return
    const count = (this.#experiments.get(number) ?? 0) + 1
    this.#experiments.set(number, count)
    if (count > maxExperiments)
      this.#findings.violated("I39", `${count} suspicions of rollout ${number} led to experiments`)
  }

  #obstacle(
    state: Application,
    { region, release, phase }: Rollout,
    experiment: Experiment,
  ): string | undefined {
    const { killSwitch, timeline } = this.#world
    if (killSwitch && timeline.now - this.#findings.killedAt > 6_000) return "under the kill switch"
    if (state.regions.some(({ name, maintenance }) => name === region && maintenance))
      return "during maintenance"
    // These only return the release.
    if (experiment === "retrial" || experiment === "recheck") return undefined
    if (state.releases[release]?.irreversible) return "although it is irreversible"
    if (state.closures?.some(({ commit }) => commit === commitOf(release))) return "although it is a hotfix"
    const action = phase.name === "succeeded" ? "rollback" : "halt"
    return this.#plan?.history?.manual === action ? `although autonomy.${action} is manual` : undefined
  }

  /** A rollout does not succeed, and so reach the next region, while its migration is doing harm. */
  #checkMigration(state: Application, rollout: Rollout): void {
    const isHarmful =
      this.#natureOf(rollout) === "harmful-migration" &&
      isHarmedByMigration(this.#world, `${state.app}/${rollout.region}`)
    if (isHarmful && this.#mustBeFound(state, rollout))
      this.#findings.violated("L7", `rollout ${rollout.number} succeeded while its migration did harm`)
  }

  /** Whether nothing but a single outage can have made it look bad. A missed deadline is no judgement. */
  #isInnocent(rollout: Rollout): boolean {
    const { happenings } = this.#world.scenario
    const phase = underway(rollout.phase)?.name
    if (
      phase === "provisioning" &&
      !rollout.suspicion &&
      this.#world.faultAt > this.#world.timeline.now - 70_000
    )
      return false
    // Without a baseline the judge has only the metric's limit, which an outage may exceed.
    const isAlone = !this.#findings.log
      .state(rollout.policy.app)
      ?.regions.some(({ weights }) => weights[rollout.from ?? 0])
    if (
      phase === "baking" &&
      isAlone &&
      !isExperimenting(rollout) &&
      (this.#plan?.history?.errorRate ?? 0) > 0.2
    )
      return false
    return (
      this.#plan?.releases.every(({ nature }) => nature === "good") === true &&
      happenings.filter(({ kind }) => kind === "sick-world").length <= 1 &&
      !happenings.some(({ kind }) => kind.startsWith("instance-") || kind === "late-errors")
    )
  }

  /** Whether experiments were allowed and possible, and no operator or outage interfered. */
  #mustBeFound(state: Application, rollout: Rollout): boolean {
    const { history, init } = this.#plan ?? {}
    if (init && (init.traits.includes("migrates") || init.requestsPerSecond === 0)) return false
    return (
      regionPolicy(rollout).production &&
      rollout.from !== undefined &&
      history?.manual === undefined &&
      !state.releases[rollout.release]?.irreversible &&
      this.#world.scenario.happenings.every(({ kind }) => harmless.includes(kind))
    )
  }

  /** Crashes need neither users nor a kept pool. Where no rollback is safe, a report must say so. */
  #crashesMustBeFound({ app }: Application, rollout: Rollout): boolean {
    const { number, from, purpose, policy, region, dismissed } = rollout
    const { scenario, store } = this.#world
    const events =
      store.streams.get(app)?.filter(({ event }) => "rollout" in event && event.rollout === number) ?? []
    // During its rollout, the report is a halt, which an operator may overrule.
    const wasHalted = events.some(({ event }) => event.type === "held" && event.hold.why === "halted")
    const isReported =
      events.some(({ event }) => event.type === "harm-reported") ||
      (wasHalted && dismissed?.includes("crashes"))
    const hasObstacle =
      policy.releaseCommand !== undefined ||
      this.#plan?.history?.manual === "rollback" ||
      this.#plan?.releases.some(({ irreversible }) => irreversible)
    return (
      region !== "sandbox" &&
      purpose === "deploy" &&
      from !== undefined &&
      !(hasObstacle && isReported) &&
      scenario.happenings.every(({ kind }) => harmless.includes(kind))
    )
  }

  /** The situations of a region that may last only for a time. */
  #limits(state: Application, region: Region): readonly Limit[] {
    const [stable, active] = [stableIn(state, region), activeIn(state, region)]
    const isBlocked = this.#isBlocked(state, region)
    const limits: Limit[] = []
    const add = (rule: string, what: string, limit: number, needs = limit): void =>
      void limits.push({ rule, what: `${region.name}: ${what}`, limit, needs })
    for (const rollout of [stable, active]) {
      if (!rollout) continue
      const { number, suspicion } = rollout
      const isHeld = isHeldForHarm(rollout)
      if (suspicion && suspicion.step !== "reported") {
        const what = `the ${suspicion.step} of rollout ${number} since ${suspicion.since} continues`
        // The release cannot return, so the limit applies again once the blocker has gone.
        if (isHeld && isBlocked) this.#blockedAt = this.#world.timeline.now
        const isExcused = isHeld && this.#world.timeline.now - this.#blockedAt < reaction
        add("I39", what, isExcused ? Number.POSITIVE_INFINITY : maxStep + reaction, reaction)
      } else if ((suspicion || isHeld) && !isBlocked && !this.#isHarmed(state, rollout)) {
        // Only a long time without a crash shows that crashes have stopped.
        const isFinding =
          suspicion?.cause === "release" && (rollout === active || suspicion.symptom.kind === "crashes")
        if (!isFinding) add("L6", `rollout ${number} is suspected or held without any harm`, recovery)
      }
    }
    const route = this.#world.server.tables[state.app]?.routes.find(
      (known) => known.route === `${state.app}/${region.name}`,
    )
    const compared = ["comparison", "swap"].includes(stable?.suspicion?.step ?? "") ? stable?.from : undefined
    for (const pool of region.kept)
      if (pool !== compared && route?.pools.some((known) => known.pool === `r${pool}` && known.weight > 0))
        add("I40", `the kept pool ${pool} has traffic outside a comparison`, reaction)
    if (active && !isBlocked && this.#delaysNewer(state, region, active))
      add("I42", `a newer release waits, with rollout ${active.number} ${active.phase.name},`, reaction)
    return limits
  }

  #isHarmed({ app }: Application, rollout: Rollout): boolean {
    const hasBrokenEndpoint = usageSuspicionOf(rollout) && this.#natureOf(rollout) === "broken-endpoint"
    return hasBrokenEndpoint || this.isFailing(app, rollout.region)
  }

  #delaysNewer(state: Application, region: Region, active: Rollout): boolean {
    if (active.phase.name === "queued") {
      const isSuspect = state.regions.some((other) => {
        const serving = stableIn(state, other)
        return other !== region && serving?.release === active.release && serving.suspicion
      })
      const isChecked = pendingCheck(active) !== undefined || dataJobs(state).length > 0
      const isRestored = (state.snapshotRestore?.step ?? "ended") !== "ended"
      return (
        !isSuspect &&
        !isChecked &&
        !isRestored &&
        !state.releaseJob &&
        !hasPauseDue(state, active) &&
        (!active.phase.gate || active.approval !== undefined)
      )
    }
    // An operator may have selected an older release.
    if (!isHeldForHarm(active) || this.#world.scenario.happenings.some(({ kind }) => kind === "operator"))
      return false
    const newest = commitId(state.app, (this.#plan?.releases.length ?? 0) - 1)
    const below = state.regions[state.regions.indexOf(region) - 1]
    const isReady = below
      ? commitOf(stableIn(state, below)?.release ?? "") === newest
      : this.#findings.log.built.has(`${state.app}/${newest}`)
    return isReady && commitOf(active.release) !== newest
  }

  #isBlocked(state: Application, { maintenance }: Region): boolean {
    const [from = 0, until = 0] = this.#plan?.freeze ?? []
    const { now } = this.#world.timeline
    return Boolean(state.paused || state.locks.length > 0 || maintenance) || (from <= now && now < until)
  }

  #natureOf({ release }: Rollout): Nature {
    return this.#world.source.natureOf(release)
  }
}

/** `what` violates `rule` once it has lasted for `limit`, if a control plane could act for the last `needs`. */
type Limit = { readonly rule: string; readonly what: string; readonly limit: number; readonly needs: number }

const isHeldForHarm = ({ phase }: Rollout): boolean =>
  phase.name === "holding" && phase.hold.why === "shared-harm"
