import { obstacleToReturn } from "../../src/core/releases/return-rule.ts"
import { regionPolicy } from "../../src/core/state/rollout.ts"
import type { StoredEvent } from "../../src/ports/journal.ts"
import type { ControlPlane } from "../control-plane.ts"
import type { World } from "../world.ts"
import type { Findings } from "./findings.ts"

/** The time within which a rollback takes all users away, unless a fault prevents that. */
const goneWithin = 6_000
/** The limit in the simulated policies, and two turns of the engine. */
const noDataFor = 26_000
/** The deadline of every simulated region, with a margin for a clock that is a tenth slow. */
const deadline = 66_000

type Leaving = { readonly app: string; readonly rollout: number; readonly at: number }

/** The world with its control planes, whose absence excuses a delay. */
export type WorldWithPlanes = World & { readonly planes: readonly ControlPlane[] }

/** The rules that must hold after a time limit. */
export class TimedRules {
  readonly #world: WorldWithPlanes
  readonly #findings: Findings
  #leaving: Leaving[] = []

  #noDataHolds: (Leaving & { readonly heldAt: number })[] = []

  constructor(world: WorldWithPlanes, findings: Findings) {
    this.#world = world
    this.#findings = findings
  }

  #provisioning: (Leaving & { readonly heldAt: number })[] = []

  appended(stored: readonly StoredEvent[]): void {
    // The time limits here are those of the short files.
    const isShort = !this.#world.scenario.apps[0]?.init
    for (const { event, stream, at } of stored) {
      const goes =
        (event.type === "held" && event.hold.weight === "zero") ||
        (event.type === "abort-started" && event.to !== undefined)
      if (isShort && event.type === "held" && event.hold.why === "no-data" && event.hold.until !== undefined)
        this.#noDataHolds.push({
          app: stream,
          rollout: event.rollout,
          at: this.#world.timeline.now,
          heldAt: at,
        })
      if (isShort && event.type === "provisioning-started")
        this.#provisioning.push({
          app: stream,
          rollout: event.rollout,
          at: this.#world.timeline.now,
          heldAt: at,
        })
      const isAutomatic = this.#world.policies.get(stream)?.autonomy.rollback === "auto"
      if (event.type === "held" && event.hold.proposal === "rollback" && isAutomatic)
        this.#awaitsBudget(stream, event.rollout)
      else if (goes) this.#leaving.push({ app: stream, rollout: event.rollout, at: this.#world.timeline.now })
    }
  }

  /** I37. An automatic rollback that is only proposed waits for the shared budget. */
  #awaitsBudget(app: string, rollout: number): void {
    this.#leaving.push({ app, rollout, at: this.#world.timeline.now })
    const state = this.#findings.log.state(app)
    const failed = state?.rollouts[rollout]
    if (!failed || !regionPolicy(failed).production) return
    for (const { name, policy, stable = 0, active, kept } of state.regions) {
      const serving = state.rollouts[stable]
      const baseline = kept.find((pool) => pool === serving?.from)
      const isHealthy = baseline !== undefined && !state.quarantine[state.rollouts[baseline]?.release ?? ""]
      if (serving && obstacleToReturn(state, "failed-elsewhere", serving)) continue
      if (policy.production && active === undefined && serving?.release === failed.release && isHealthy)
        this.#findings.violated(
          "I37",
          `${app}: ${name} stays on the release that failed in rollout ${rollout}`,
        )
    }
  }

  check(): void {
    const { now } = this.#world.timeline
    while (this.#leaving[0] && this.#leaving[0].at + goneWithin < now) {
      const leaving = this.#leaving.shift()
      if (leaving) this.#mustBeGone(leaving)
    }
    while (this.#noDataHolds[0] && this.#noDataHolds[0].at + noDataFor < now) {
      const hold = this.#noDataHolds.shift()
      if (hold) this.#mustHaveData(hold)
    }
    while (this.#provisioning[0] && this.#provisioning[0].at + deadline + goneWithin < now) {
      const late = this.#provisioning.shift()
      if (late) this.#mustHaveEnded(late)
    }
  }

  /** No time limit holds while the kill switch is set or a control plane is down or paused. */
  #excused(): boolean {
    const { killSwitch, planes, timeline } = this.#world
    return killSwitch || planes.some(({ up, pausedUntil }) => !up || pausedUntil > timeline.now)
  }

  /** Provisioning ends by its deadline at the latest. */
  #mustHaveEnded({ app, rollout, at, heldAt }: Leaving & { readonly heldAt: number }): void {
    if (this.#world.faultAt > at + deadline - goneWithin || this.#excused()) return
    const known = this.#findings.log.state(app)?.rollouts[rollout]
    // The deadline begins again when the release command ends.
    if (known?.policy.releaseCommand && known.releaseCommand?.passed === undefined) return
    // A paused rollout whose instances are all healthy has met its deadline, and only waits to be resumed.
    const { log } = this.#findings
    const instances = (log.state(app)?.regions ?? [])
      .flatMap((region) => Object.values(region.instances))
      .filter(({ pool, retired }) => pool === rollout && !retired)
    if (log.paused.has(app) && instances.length > 0 && instances.every(({ state }) => state === "ready"))
      return
    if (known?.phase.name === "provisioning" && known.phase.since === heldAt)
      this.#findings.violated("L1", `${app}: rollout ${rollout} is past its deadline`)
  }

  /** A canary without metrics does not serve for longer than the limit. */
  #mustHaveData({ app, rollout, at, heldAt }: Leaving & { readonly heldAt: number }): void {
    if (this.#world.faultAt > at - goneWithin || this.#excused()) return
    const known = this.#findings.log.state(app)?.rollouts[rollout]
    if (known?.phase.name !== "holding" || known.from === undefined) return
    // Without a comparison the limit is ten minutes, which is longer than a simulated outage.
    if (!regionPolicy(known).compare) return
    const { hold, since } = known.phase
    if (hold.why === "no-data" && hold.weight === "frozen" && since === heldAt)
      this.#findings.violated("I6", `${app}: rollout ${rollout} served unwatched for ${noDataFor} ms`)
  }

  #mustBeGone({ app, rollout, at }: Leaving): void {
    const { cut, server, faultAt } = this.#world
    if (faultAt > at - goneWithin || this.#excused()) return
    // The router cannot be reached.
    if (cut.size > 0 || server.routerProblem !== undefined) return
    const { log } = this.#findings
    const past = log.past(app, rollout)
    const state = log.state(app)
    const phase = state?.rollouts[rollout]?.phase
    const awaitsBudget = phase?.name === "holding" && phase.hold.proposal === "rollback"
    const stillGoing =
      awaitsBudget ||
      (phase?.name === "holding" && phase.hold.weight === "zero") ||
      phase?.name === "aborting" ||
      phase?.name === "rolling-back"
    const region = state?.regions.find((known) => known.name === past?.region)
    const ready = Object.values(region?.instances ?? {}).filter(
      (instance) =>
        instance.pool === region?.stable &&
        instance.state === "ready" &&
        !instance.retired &&
        !instance.process,
    ).length
    if (
      !stillGoing ||
      !region ||
      ready * 2 < (log.scaled.get(`${app}/${region.name}`)?.at(-1) ?? region.policy.size)
    )
      return
    const route = this.#world.server.tables[app]?.routes.find(
      (known) => known.route === `${app}/${region.name}`,
    )
    const weight = route?.pools.find((pool) => pool.pool === `r${rollout}`)?.weight ?? 0
    if (weight > 0)
      this.#findings.violated(
        awaitsBudget ? "I37" : "I6",
        `${app}: rollout ${rollout} still has ${weight} % after ${goneWithin} ms`,
      )
  }
}
