import { groupOf, outgoing } from "../../src/core/instances/groups.ts"
import { lastWeight } from "../../src/core/instances/schedule.ts"
import { needsPause } from "../../src/core/model/bridge.ts"
import { commitOf, noConfiguration, sameValues } from "../../src/core/model/configuration.ts"
import { isIrreversible } from "../../src/core/releases/data-barrier.ts"
import { crashCount } from "../../src/core/state/crashes.ts"
import { isReplacingData } from "../../src/core/state/data-jobs.ts"
import { originalOf } from "../../src/core/state/places.ts"
import { web } from "../../src/core/state/process-types.ts"
import { endsEarly, enoughEvidence, type Rollout, terminal } from "../../src/core/state/rollout.ts"
import { standstills } from "../../src/core/status/operator-actions.ts"
import type { Append, StoredEvent } from "../../src/ports/journal.ts"
import { firstNameOf } from "../policy.ts"
import type { World } from "../world.ts"
import type { RolloutHistory } from "./committed-log.ts"
import type { Findings } from "./findings.ts"

const budget = 3
const budgetWindow = 10 * 60_000
/** The time within which an append with a late response is stored. */
const storing = 5_000
/** The time for which a group that has grown may have members that are not reported yet. */
const launchTime = 60_000

/** The rules for every batch of events, checked at the moment of its commit. */
export class AppendRules {
  readonly #world: World
  readonly #findings: Findings
  readonly #commands = new Set<string>()
  readonly #epochs = new Map<string, number>()
  readonly #takenOverAt = new Map<string, number>()
  #rollbacks: { readonly app: string; readonly at: number }[] = []
  #paused: { readonly app: string; readonly at: number }[] = []

  constructor(world: World, findings: Findings) {
    this.#world = world
    this.#findings = findings
  }

  appended(plane: string, append: Append, stored: readonly StoredEvent[]): void {
    this.#pausedForGood()
    const { stream, epoch, command } = append
    const report = (rule: string, what: string): void => this.#findings.violated(rule, `${stream}: ${what}`)
    const lease = this.#world.store.leases.get(`app/${stream}`)
    if (lease?.owner !== plane || lease.epoch !== epoch)
      report("I17", `${plane} wrote with epoch ${epoch} while ${lease?.owner} held it with ${lease?.epoch}`)
    if (epoch < (this.#epochs.get(stream) ?? 0)) report("I17", `epoch fell to ${epoch}`)
    if (epoch !== this.#epochs.get(stream)) this.#takenOverAt.set(stream, this.#world.timeline.now)
    this.#epochs.set(stream, epoch)
    if (command) {
      if (this.#commands.has(command.id)) report("I16", `command ${command.id} took effect twice`)
      this.#commands.add(command.id)
    }
    const byOperator = stored.find(({ by }) => by !== "immunity")
    if (byOperator && !command)
      report("I31", `${byOperator.event.type} by ${byOperator.by} without a command ID`)
    const at = this.#findings.log.state(stream)
    const version = (stored[0]?.version ?? 1) - 1
    if (version > 0 && at === undefined) report("I14", "its first events are missing")
    for (const event of stored) {
      this.#before(event, stored, command !== undefined, report)
      this.#findings.log.add(event, this.#world.timeline.now)
      // A hotfix ends a queued rollout at once, without an abort.
      const cancelled =
        event.event.type === "rollout-cancelled" && this.#findings.log.past(stream, event.event.rollout)
      const choosesHotfix = ({ event: { type } }: StoredEvent): boolean =>
        type === "release-selected" || type === "commit-chosen"
      if (cancelled && stored.some(choosesHotfix)) cancelled.yielded = true
    }
    const state = this.#findings.log.state(stream)
    for (const { what, commands } of state ? standstills(state, this.#world.timeline.now) : [])
      if (commands.length === 0) report("I33", `${what}, and no order that would end it is accepted`)
    for (const region of state?.regions ?? []) {
      const open = Object.values(state?.rollouts ?? {}).filter(
        (rollout) => rollout.region === region.name && !terminal(rollout.phase),
      )
      if (open.length > 1)
        report("I23", `${region.name} has ${open.map(({ number }) => number).join(" and ")} under way`)
      for (const pool of new Set(Object.values(region.instances).map((instance) => instance.pool))) {
        const live = Object.values(region.instances).filter(
          (instance) =>
            instance.pool === pool &&
            !instance.retired &&
            !instance.condemned &&
            !instance.process &&
            !originalOf(region, instance),
        )
        const sizes = [
          region.policy.size,
          ...(this.#findings.log.scaled.get(`${stream}/${region.name}`) ?? []),
        ]
        // A pool that is being rolled back is not resized any more.
        const isAborting = state?.rollouts[pool]?.phase.name === "aborting"
        const size = Math.max(...(isAborting ? sizes : sizes.slice(-1)))
        // An autoscaler may add members to a group; Immunity's own request is its minimum, apart from replacements.
        const group = groupOf(region, pool, web)
        // A minimum outlasts its replacements in an aborting pool, and while a group cannot shrink safely because its
        // members are still being reported. It is then checked only when it is requested.
        const isGrowing =
          group !== undefined &&
          Object.values(region.instances).filter((instance) => instance.group === group.id).length <
            group.size &&
          (stored[0]?.at ?? 0) < (group.grownAt ?? 0) + launchTime
        const isCurrent =
          !(isAborting || isGrowing) ||
          stored.some(({ event }) => event.type === "group-requested" && event.group === group?.id)
        const members = group && !group.retired && isCurrent ? group.min - outgoing(region, group) : 0
        const wanted = live.filter((instance) => !instance.group).length + members
        if (wanted > size) report("I22", `${region.name} wants ${wanted} of ${size} in pool ${pool}`)
      }
    }
  }

  #before(
    stored: StoredEvent,
    batch: readonly StoredEvent[],
    /** Whether an operator sent the command. */
    isCommanded: boolean,
    report: (rule: string, what: string) => void,
  ): void {
    const { event, stream, by } = stored
    const { log } = this.#findings
    const state = log.state(stream)
    const rollout =
      "rollout" in event && event.rollout !== undefined ? state?.rollouts[event.rollout] : undefined
    const has = (type: string): boolean => batch.some((other) => other.event.type === type)
    switch (event.type) {
      case "gate-approved": {
        if (log.past(stream, event.rollout)?.approved)
          report("I16", `rollout ${event.rollout} was approved twice`)
        const release = rollout && state?.releases[rollout.release]
        const gate = rollout?.phase.name === "queued" ? rollout.phase.gate : undefined
        if (gate?.notAuthor && (by === release?.author || by === release?.email))
          report("I9", `${by} approved their own commit in rollout ${event.rollout}`)
        return
      }
      case "rollout-queued": {
        if (event.restores) {
          const origin = log.past(stream, event.restores)
          if (!origin?.everSucceeded || commitOf(origin.release) !== commitOf(event.release))
            report("I12", `rollout ${event.rollout} restores a release that never succeeded`)
          return
        }
        const index = state?.regions.findIndex(({ name }) => name === event.region) ?? 0
        const below = index > 0 ? state?.regions[index - 1]?.name : undefined
        const serving = log.past(stream, log.stable.get(`${stream}/${event.region}`) ?? 0)
        const keepsCommit = commitOf(serving?.release ?? "") === commitOf(event.release)
        const valuesOf = (release: string) => state?.releases[release]?.configuration ?? noConfiguration
        const proven = [...log.pasts.values()].some(
          (past) =>
            past.app === stream &&
            firstNameOf(past.region) === firstNameOf(below ?? "") &&
            // A retry takes the current configuration straight to the region where it failed.
            ((isCommanded
              ? commitOf(past.release) === commitOf(event.release)
              : past.release === event.release) ||
              // The region below may have tried the values with another commit.
              (keepsCommit && sameValues(valuesOf(past.release), valuesOf(event.release)))) &&
            past.everSucceeded &&
            !past.removed,
        )
        // A configuration change does not wait for the commit that brings a new region.
        const isAhead = keepsCommit && state?.regions[index - 1]?.stable === undefined
        if (below !== undefined && !proven && !isAhead)
          report(
            "I10",
            `${event.release.slice(0, 7)} is queued for ${event.region} and never succeeded in ${below}`,
          )
        const tried = [...log.pasts.values()].find(
          (past) =>
            past.app === stream &&
            past.region === event.region &&
            past.release === event.release &&
            !past.superseded &&
            // A configuration change goes ahead again if the release for which it made way has to wait.
            !(keepsCommit && past.yielded && event.attempt === past.queued.attempt + 1) &&
            past.number >= (log.selected.get(`${stream}/${event.release}`) ?? 0) &&
            !past.removed,
        )
        // Only a command of an operator may repeat a release; rejecting it at a gate is no such command.
        if (
          tried &&
          // An operator asked for the bisection, which may try any release that is not quarantined.
          !(event.bisects && !log.quarantined.has(`${stream}/${event.release}`)) &&
          (!isCommanded || has("gate-rejected")) &&
          !this.#replacesBlocked(stream, event.region, tried)
        )
          report("I10", `${event.region} automatically retried the release of rollout ${tried.number}`)
        return
      }
      case "build-started": {
        const commit = state?.commits.find(({ id }) => id === event.commit)
        if (commit?.state.name === "superseded" && !event.bisects)
          report("I31", `${event.commit.slice(0, 7)} is built although it was put aside`)
        const later = commit ? (state?.commits.slice(state.commits.indexOf(commit) + 1) ?? []) : []
        const isOvertaken = later.some((newer) => newer.state.name === "waiting" && !newer.withdrawn)
        if (isOvertaken && !event.bisects && !isCommanded)
          report("I31", `${event.commit.slice(0, 7)} is built although a newer commit is waiting`)
        return
      }
      case "commit-superseded": {
        const order = (id: string): number => state?.commits.findIndex((commit) => commit.id === id) ?? -1
        if (order(event.supersededBy) <= order(event.commit))
          report("I31", `${event.commit.slice(0, 7)} is put aside for what is not newer`)
        return
      }
      case "rollout-superseded":
        if (log.past(stream, event.rollout)?.started && rollout?.phase.name !== "holding")
          report("I23", `rollout ${event.rollout} was under way when another one took its place`)
        return
      case "step-started":
        return this.#checkUnblocked(stream, event.rollout, stored, "was raised", report)
      case "step-reached":
        if (rollout && this.#routed(stream, rollout) === 0)
          report("I30", `rollout ${event.rollout} reached its step while the router sends it nothing`)
        return
      case "weight-returned":
        if (rollout && this.#routed(stream, rollout) > 0)
          report(
            "I30",
            `the weight of rollout ${event.rollout} returned while the router still sends it some`,
          )
        return
      case "held": {
        const { hold } = event
        if (hold.because.includes("automatic rollbacks in ten minutes"))
          this.#paused.push({ app: stream, at: this.#world.timeline.now })
        const forGood = hold.why === "no-data" && hold.until === undefined && rollout?.from !== undefined
        if (forGood && hold.weight !== "zero")
          report("I6", `rollout ${event.rollout} serves unwatched for good`)
        if (hold.why !== "halted" || !rollout) return
        const stuck =
          rollout.from === undefined ||
          hold.because.includes("no older release") ||
          (rollout.hadTraffic && state && isIrreversible(state, rollout))
        if (!stuck && hold.weight !== "zero")
          report("I6", `rollout ${event.rollout} is halted and keeps its traffic`)
        this.#checkFalseAlarm(rollout, report)
        return
      }
      case "rollout-started": {
        const past = log.past(stream, event.rollout)
        this.#checkUnblocked(stream, event.rollout, stored, "started", report)
        if (this.#world.killSwitch && this.#world.timeline.now - this.#findings.killedAt > 6_000)
          report("I11", `rollout ${event.rollout} started while the kill switch was set`)
        if (past?.queued.gate && !past.approved)
          report("I10", `rollout ${event.rollout} started without approval`)
        if (past && log.quarantined.has(`${stream}/${past.release}`))
          report("I12", `rollout ${event.rollout} started although its release is quarantined`)
        return
      }
      case "abort-started": {
        const to = event.to === undefined ? undefined : log.past(stream, event.to)
        const block = to && state?.quarantine[to.release]
        const failedUsers =
          block && (block.rollout === undefined || state.rollouts[block.rollout]?.hadTraffic !== false)
        const region = state?.regions.find(({ name }) => name === rollout?.region)
        const servesBeside = event.to !== undefined && (region?.weights[event.to] ?? 0) > 0
        if (event.to !== undefined && (!to?.succeeded || (failedUsers && !servesBeside)))
          report("I12", `rollout ${event.rollout} goes back to ${event.to}, which is not proven`)
        if (event.then === "rolled-back" && !(has("locked") || (log.locks.get(stream)?.size ?? 0) > 0))
          report("I13", `rollout ${event.rollout} goes back without a lock`)
        const quarantined = batch.some(
          (other) => other.event.type === "quarantined" && other.event.release === rollout?.release,
        )
        if (
          event.then === "rolled-back" &&
          !quarantined &&
          !log.quarantined.has(`${stream}/${rollout?.release}`)
        )
          report("I13", `rollout ${event.rollout} goes back without a quarantine`)
        // A rollback of several regions is exempt from the budget (I37), but counts towards it.
        const isExempt = batch.filter((other) => other.event.type === "abort-started").length > 1
        if (event.automatic) this.#spend(stream, isExempt ? () => undefined : report)
        if (rollout && event.automatic) {
          this.#checkFalseAlarm(rollout, report)
          if (rollout.hadTraffic && state && isIrreversible(state, rollout))
            report("I12", `rollout ${event.rollout} is irreversible but was rolled back automatically`)
        }
        return
      }
      case "restore-requested":
        if (event.automaticFor === undefined) return
        if (!has("quarantined") || !(has("locked") || (log.locks.get(stream)?.size ?? 0) > 0))
          report("I13", `${event.region} goes back without a lock or a quarantine`)
        return this.#spend(stream, report)
      case "instance-crashed":
        if (
          !event.lost &&
          this.#world.server.lost.has(event.instance) &&
          event.exit.code === undefined &&
          this.#world.server.instances.get(event.instance)?.group &&
          state?.regions.some(({ instances }) => instances[event.instance]?.state === "ready")
        )
          report("I28", `${event.instance} was evicted, which is counted against its release`)
        return
      case "instance-retired": {
        const region = state?.regions.find((known) => known.name === event.region)
        const instance = region?.instances[event.instance]
        if (!state || !region || !instance || instance.state === "ended") return
        // Workers follow their release's traffic, singletons stop first, and scaling down is on request.
        if (instance.process || region.policy.strategy === "recreate" || has("scaled")) return
        // I47 checks that a restore stops nothing too early.
        if (isReplacingData(state, region.name)) return
        // I52 checks the other direction: that a migration which needs a pause gets one.
        const active = state.rollouts[region.active ?? 0]
        const result = active?.migrationTrial?.result
        const mayPause =
          result?.kind === "tried" &&
          (result.compatibility === "incompatible" || result.bridges?.some(needsPause))
        if (mayPause && active?.pause?.step === "started") return
        // An instance that ended on a lost server may be retired.
        if (state.left?.[instance.server]?.lost !== undefined && this.#gone(event.instance)) return
        // Only these worlds lose a server for so long that its instances are replaced.
        const mayBeLost = this.#world.scenario.happenings.some(({ kind }) => kind === "server-lost")
        if (mayBeLost && state.left?.[instance.server]?.lost !== undefined) return
        const others = Object.values(region.instances).filter(
          (other) => other.pool === instance.pool && other.id !== instance.id && !other.retired,
        )
        const ready = others.some((other) => other.state === "ready")
        if (instance.condemned && instance.pool === region.stable && !ready)
          report("I2", `${event.instance} leaves before another one can serve in its place`)
        if (instance.condemned || originalOf(region, instance)) return
        // A group is drained down to its size before the platform is asked to shrink it.
        const isSurplus = ready || (instance.state === "starting" && others.length > 0)
        if (instance.group && isSurplus && event.because === "its group is being scaled down") return
        // A planned failure may end an instance while another one of its pool is ready.
        const planned = batch.some(({ event: { type } }) => type === "failure-planned")
        if (planned && ready) return
        if (instance.pool === region.stable || region.kept.includes(instance.pool))
          report("I26", `${event.instance} of the good pool ${instance.pool} is given up: ${event.because}`)
        return
      }
      case "evaluated": {
        const { verdicts, decision } = event.evaluation
        const { callFaultAt, server, timeline } = this.#world
        // Missing intervals are counted only while a control plane is measuring.
        const since = Math.max(server.lieSince, callFaultAt, this.#takenOverAt.get(stream) ?? 0)
        const hasNoData = server.metricsLie === "blind" && timeline.now - since > 9_000
        if (
          hasNoData &&
          event.evaluation.stage !== "baking" &&
          verdicts.some(({ kind, metric }) => metric === "error_rate" && kind !== "nodata")
        )
          report("I28", "nothing can be measured, and it is not called that")
        const dark = verdicts.some(({ kind }) => kind === "nodata")
        const worse = verdicts.some(({ kind }) => kind === "worse")
        if (dark && decision.action === "advance" && decision.rule !== "failing-baseline")
          report("I28", "no data was taken for a pass")
        if (
          dark &&
          !worse &&
          (decision.action === "halt" ||
            (decision.action === "rollback" &&
              crashCount(rollout) === 0 &&
              !this.#injects("instance-flap") &&
              !this.#injects("instance-hang")))
        )
          report("I28", "no data was taken for a failure")
        return
      }
      case "provisioning-started":
        if (event.step > 0 && rollout) this.#passed(rollout, event.step - 1, batch, report)
        return
      case "rollout-succeeded":
        if (rollout && rollout.purpose !== "restore") this.#baked(rollout, batch, report)
        // A stopgap is kept as the only release, also while its instances are being restarted.
        if (event.stopgap && this.#injects("instance-")) return
        if (rollout && this.#routed(stream, rollout) < lastWeight(rollout.schedule) * 100 - 0.01)
          report(
            "I30",
            `rollout ${event.rollout} succeeded while the router sent it ${this.#routed(stream, rollout)} %`,
          )
        return
      case "rolled-back":
        if (rollout && this.#routed(stream, rollout) > 0)
          report(
            "I30",
            `rollout ${event.rollout} is back while the router sends it ${this.#routed(stream, rollout)} %`,
          )
        return
      default:
    }
  }

  /** No rollout advances during a lock, a pause or a freeze; a lock does not hold a commit that is only tried. */
  #checkUnblocked(
    stream: string,
    number: number,
    { at }: StoredEvent,
    what: string,
    report: (rule: string, what: string) => void,
  ): void {
    const { log } = this.#findings
    const past = log.past(stream, number)
    if (past?.queued.restores) return
    const locks = [...(log.locks.get(stream)?.values() ?? [])]
    const isLocked = locks.some((scope) =>
      scope.kind === "region"
        ? scope.region === past?.region
        : !(scope.onlyProduction && past?.region.startsWith("sandbox")),
    )
    if (isLocked && !past?.queued.bisects) report("I11", `rollout ${number} ${what} while locked`)
    if (log.paused.has(stream)) report("I11", `rollout ${number} ${what} while paused`)
    const freeze = this.#world.policies.get(stream)?.freeze ?? []
    if (freeze.some(({ spans }) => spans.some(({ from, until }) => from <= at && at < until)))
      report("I11", `rollout ${number} ${what} while frozen`)
  }

  /** Outside production, a quarantined or withdrawn release may be replaced by an older good one. */
  #replacesBlocked(stream: string, name: string, tried: RolloutHistory): boolean {
    const { log } = this.#findings
    const region = log.state(stream)?.regions.find((known) => known.name === name)
    const serving = region?.stable === undefined ? undefined : log.past(stream, region.stable)
    return (
      region?.policy.production === false &&
      serving !== undefined &&
      ([...log.quarantined].some((id) => id.startsWith(`${stream}/${commitOf(serving.release)}`)) ||
        log.state(stream)?.releases[serving.release]?.withdrawn === true ||
        log.state(stream)?.releases[serving.release]?.reverted === true) &&
      [...log.pasts.values()].some(
        (past) => past.region === name && past.release === tried.release && past.everSucceeded,
      ) &&
      tried.number < serving.number
    )
  }

  /**
   * A release succeeds only after its whole bake, unless a person ends the hold earlier or it is a stopgap.
   */
  #baked(
    rollout: Rollout,
    batch: readonly StoredEvent[],
    report: (rule: string, what: string) => void,
  ): void {
    if (batch.some(({ event, by }) => event.type === "hold-ended" && by !== "immunity")) return
    if (batch.some(({ event }) => event.type === "rollout-succeeded" && event.stopgap)) return
    if (rollout.lastEvaluation?.decision.rule === "failing-baseline")
      return this.#replacesFailing(rollout, report)
    if (rollout.lastEvaluation?.decision.rule === enoughEvidence && endsEarly(rollout, { name: "baking" }))
      return
    const needed = rollout.policy.regions.find(({ name }) => name === rollout.region)?.bake ?? 0
    const { phase } = rollout
    if (
      phase.name !== "baking" ||
      phase.window.observed < (rollout.expedited ? Math.min(needed, 30_000) : needed)
    )
      report("I27", `rollout ${rollout.number} succeeded before its bake was over`)
  }

  /** No good release with a baseline is judged worse, whatever the monitoring reports. */
  #checkFalseAlarm(rollout: Rollout, report: (rule: string, what: string) => void): void {
    const { lastEvaluation, release, from } = rollout
    const harmful = [
      "instance-crash",
      "instance-flap",
      "instance-vanish",
      "instance-modified",
      "instance-hang",
    ]
    if (this.#world.source.natureOf(release) !== "good" || from === undefined) return
    if (this.#world.scenario.happenings.some(({ kind }) => harmful.includes(kind))) return
    if (lastEvaluation?.stage !== "shifting" || !lastEvaluation.verdicts.some(({ kind }) => kind === "worse"))
      return
    const worse = lastEvaluation.verdicts.find(({ kind }) => kind === "worse")
    report("I28", `rollout ${rollout.number} is good but was flagged as a regression: ${worse?.because}`)
  }

  /** Whether the instance has really ended, regardless of reports. */
  #gone(id: string): boolean {
    const { server, timeline } = this.#world
    return (server.instances.get(id)?.endedAt ?? Number.POSITIVE_INFINITY) <= timeline.now
  }

  #injects(prefix: string): boolean {
    return this.#world.scenario.happenings.some(({ kind }) => kind.startsWith(prefix))
  }

  /** A rollout leaves a judged step only with fresh verdicts that are ok, or by an operator's command. */
  #passed(
    rollout: Rollout,
    step: number,
    batch: readonly StoredEvent[],
    report: (rule: string, what: string) => void,
  ): void {
    const policy = rollout.policy.regions.find(({ name }) => name === rollout.region)
    if (!rollout.schedule[step]?.analysis || !policy?.compare || rollout.from === undefined) return
    if (batch.some(({ event, by }) => event.type === "hold-ended" && by !== "immunity")) return
    const evaluation = rollout.lastEvaluation
    if (evaluation?.decision.rule === "failing-baseline") return this.#replacesFailing(rollout, report)
    // I44 checks the evidence of an early end.
    if (evaluation?.decision.rule === enoughEvidence && endsEarly(rollout, { name: "shifting" })) return
    const { phase } = rollout
    if ("window" in phase && phase.window.observed < policy.compare.for)
      report(
        "I27",
        `rollout ${rollout.number} left step ${step + 1} after ${phase.window.observed} ms of evidence`,
      )
    // An undecided comparison may end in an advance if no metric is worse and little harm is possible.
    const isOver =
      "window" in phase && phase.window.observed >= policy.compare.for * (1 + phase.window.extensions)
    const isUndecided = evaluation?.decision.rule === "undecided" && isOver
    const overruled = rollout.overruled?.metrics.map(({ metric }) => metric) ?? []
    const fine =
      evaluation?.stage === "shifting" &&
      evaluation.decision.action === "advance" &&
      evaluation.verdicts.length > 0 &&
      evaluation.verdicts.every(
        ({ kind, metric }) =>
          kind === "ok" ||
          (isUndecided && kind === "unsure") ||
          (kind !== "nodata" && overruled.includes(metric)),
      )
    if (!fine) return report("I27", `rollout ${rollout.number} left step ${step + 1} without a pass`)
    if (isUndecided || rollout.policy.run.health.runs) return
    const served = Object.values(this.#world.server.instances.size > 0 ? this.#served(rollout) : {}).reduce(
      (sum, n) => sum + n,
      0,
    )
    const { minSamples } = policy.compare
    if (served < minSamples * 0.9)
      report("I27", `rollout ${rollout.number} passed with ${Math.floor(served)} of ${minSamples} requests`)
  }

  /** A window is cut short only where the baseline can really be failing. */
  #replacesFailing(
    { number, from = 0, policy }: Rollout,
    report: (rule: string, what: string) => void,
  ): void {
    // Counters that recover from a false reading report an earlier outage as if it were current.
    if (this.#injects("metrics") && this.#injects("sick-world")) return
    const { source } = this.#world
    const isGood = source.natureOf(this.#findings.log.past(policy.app, from)?.release ?? "") === "good"
    if (isGood && !this.#injects("instance-") && !this.#injects("late-errors"))
      report("I27", `rollout ${number} was expedited beside a healthy baseline`)
  }

  #served(rollout: Rollout): Readonly<Record<string, number>> {
    const { server, timeline } = this.#world
    server.traffic.advance(timeline.now)
    const found: Record<string, number> = {}
    for (const [id, count] of server.traffic.truth)
      if (id.includes(`-r${rollout.number}-`) && id.startsWith(`${rollout.policy.app}-${rollout.region}-`))
        found[id] = count.requests
    return found
  }

  #routed(app: string, rollout: Rollout): number {
    const routes = this.#world.server.tables[app]?.routes ?? []
    const route = routes.find((known) => known.route === `${app}/${rollout.region}`)
    return route?.pools.find((pool) => pool.pool === `r${rollout.number}`)?.weight ?? 0
  }

  /** Checks a pause a little later, since the control plane also counts rollbacks that are being stored. */
  #pausedForGood(): void {
    const { now } = this.#world.timeline
    const due = this.#paused.filter(({ at }) => at <= now - storing)
    this.#paused = this.#paused.filter(({ at }) => at > now - storing)
    for (const { app, at } of due) {
      const taken = this.#rollbacks.filter(
        (known) => known.at > at - budgetWindow && known.at <= at + storing,
      )
      if (taken.length < budget)
        this.#findings.violated(
          "I24",
          `${app}: paused after ${taken.length} automatic rollbacks in ten minutes`,
        )
    }
  }

  #spend(app: string, report: (rule: string, what: string) => void): void {
    const { now } = this.#world.timeline
    const same = this.#rollbacks.some((known) => known.app === app && known.at === now)
    if (!same) this.#rollbacks.push({ app, at: now })
    this.#rollbacks = this.#rollbacks.filter(({ at }) => at > now - budgetWindow)
    // Two control planes may both spend the last of the budget at the same time; one alone may not.
    const moment = this.#world.scenario.replicas > 1 ? 1_000 : 0
    const others = this.#rollbacks.filter((known) => known.at <= now - moment && known.app !== app)
    if (others.length >= budget) report("I24", `${others.length + 1} automatic rollbacks in ten minutes`)
  }
}
