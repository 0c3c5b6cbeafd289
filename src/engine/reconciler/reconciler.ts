import { type Condition, labelOf, type Subject } from "../../core/conditions/condition.ts"
import type { Digest, InstanceId } from "../../core/model/ids.ts"
import { serviceId } from "../../core/model/services.ts"
import { unreachable } from "../../core/model/unreachable.ts"
import { hasReceived } from "../../core/operations/services.ts"
import type { Application } from "../../core/state/application.ts"
import type { Effect } from "../../core/state/effects.ts"
import { poolOf } from "../../core/state/places.ts"
import type { Agent, AgentResult } from "../../ports/agent.ts"
import { ArtifactTransfer } from "../cluster/artifact-transfer.ts"
import { type ClusterView, released } from "../cluster/cluster-view.ts"
import { cancelledJobsIn, orphansIn } from "../cluster/orphans.ts"
import { Pruning } from "../cluster/prune.ts"
import type { CommandChannel } from "./command-channel.ts"
import { type AgentEffect, executeEffect } from "./execute-effect.ts"
import { RoutePusher } from "./route-pusher.ts"

const noEffects: readonly Effect[] = []
const noLabels: ReadonlySet<string> = new Set()

/** Chooses the effects that the servers do not show yet, and executes each of them once at a time. */
export class Reconciler {
  /** Desired instances and groups that a server rejected for lack of capacity, with the reason. */
  readonly refusedForCapacity = new Map<InstanceId, string>()
  readonly #channel: CommandChannel
  readonly #routes: RoutePusher
  readonly #pruning: Pruning
  /** Created when first needed; most applications never need it. */
  #transfer: ArtifactTransfer | undefined
  /** The effects of the last turn, and their labels. */
  #effects = noEffects
  #wanted = noLabels
  /** The labels of the effects that run in the background. */
  readonly #running = new Set<string>()

  constructor(channel: CommandChannel) {
    this.#channel = channel
    this.#routes = new RoutePusher(channel)
    this.#pruning = new Pruning(channel.parts)
  }

  /** Call it before each turn. */
  from(state: Application): void {
    this.#pruning.from(state)
  }

  /** Returns whether any command was sent. */
  async perform(
    state: Application,
    effects: readonly Effect[],
    cluster: ClusterView,
    signal: AbortSignal,
  ): Promise<boolean> {
    if (effects !== this.#effects) {
      this.#effects = effects
      this.#wanted = new Set(effects.filter(isForAgent).map((effect) => labelOf(subjectOf(state, effect))))
    }
    this.#forgetUnwanted()
    // Routes go first and to all servers at once, so that no halt comes between a decision and its command.
    const sent = await this.pushRoutes(state, effects, cluster, signal)
    const orphans = orphansIn(state, cluster, released(cluster, this.#channel.parts.agents))
    const due = [...effects, ...orphans, ...cancelledJobsIn(state, cluster)]
      .filter(isForAgent)
      .filter((effect) => !this.#isSatisfied(effect, cluster))
    const quick = due.filter((effect) => !this.#isSlow(effect))
    for (const effect of due) if (this.#isSlow(effect)) this.#inBackground(state, effect, cluster, signal)
    const done = await Promise.all(quick.map((effect) => this.#execute(state, effect, cluster, signal)))
    return sent || done.some(Boolean)
  }

  /** Returns whether a routing table has changed, or may have. */
  async pushRoutes(
    state: Application,
    effects: readonly Effect[],
    cluster: ClusterView,
    signal: AbortSignal,
  ): Promise<boolean> {
    let sent = false
    for (const effect of effects)
      if (effect.kind === "set-routes")
        sent = (await this.#routes.push(state, effect.routes, cluster, signal)) || sent
    return sent
  }

  /** Frees the memory of the last effects; the next turn computes them again. */
  rest(): void {
    if (this.#running.size > 0) return
    this.#effects = noEffects
    this.#wanted = noLabels
    this.#routes.rest()
  }

  /** Deletes unused artifacts from reachable servers in the background. A failure is not a condition. */
  prune(state: Application, cluster: ClusterView, signal: AbortSignal): void {
    if (state.ahead) return
    for (const server of this.#channel.parts.agents.keys()) {
      const { agent, seen } = this.#channel.at(server, cluster)
      if (agent && seen) this.#pruning.begin(state, agent, () => this.#channel.nextFence(), signal)
    }
  }

  /** Skips instances that already exist, the usual case, without starting a call. */
  #isSatisfied(effect: AgentEffect, cluster: ClusterView): boolean {
    if (effect.kind === "apply-service") return this.#hasService(effect, cluster)
    if (effect.kind !== "start-instance" && effect.kind !== "apply-group") return false
    const { id, server } = effect.kind === "apply-group" ? effect.group : effect.instance
    const { agent, seen } = this.#channel.at(server, cluster)
    if (!agent || !seen) return false
    const exists = (instance: InstanceId): boolean => seen.instances.some((one) => one.id === instance)
    const isSatisfied =
      effect.kind === "start-instance"
        ? exists(id)
        : seen.groups?.find((group) => group.id === id)?.revision === effect.group.revision &&
          !effect.group.without.some(exists)
    if (!isSatisfied) return false
    this.refusedForCapacity.delete(id)
    this.#channel.failures.clear(startOf(id))
    return true
  }

  #hasService(effect: ServiceEffect, cluster: ClusterView): boolean {
    const { app, failures } = this.#channel
    const { seen } = this.#channel.at(effect.service.server, cluster)
    if (
      !seen ||
      !hasReceived(
        seen.services?.filter((one) => one.app === app),
        effect.service,
      )
    )
      return false
    failures.clear(serviceSubject(app, effect))
    return true
  }

  #forgetUnwanted(): void {
    const { failures, parts } = this.#channel
    failures.clearWhere((failure: Condition) =>
      "server" in failure ? !parts.agents.has(failure.server) : !this.#wanted.has(labelOf(failure)),
    )
    for (const id of this.refusedForCapacity.keys())
      if (!this.#wanted.has(labelOf(startOf(id)))) this.refusedForCapacity.delete(id)
  }

  /** A start is slow where the artifact may have to be copied to the server first. */
  #isSlow(effect: AgentEffect): boolean {
    if (effect.kind !== "start-instance") return effect.kind !== "release-instance"
    return this.#channel.parts.agents.get(effect.instance.server)?.instancesOnly === true
  }

  /** Runs a slow command without delaying traffic changes. */
  #inBackground(state: Application, effect: AgentEffect, cluster: ClusterView, signal: AbortSignal): void {
    const label = labelOf(subjectOf(state, effect))
    if (this.#running.has(label)) return
    this.#running.add(label)
    void this.#execute(state, effect, cluster, signal).finally(() => this.#running.delete(label))
  }

  /** Returns whether a command was sent, or may have been. */
  async #execute(
    state: Application,
    effect: AgentEffect,
    cluster: ClusterView,
    signal: AbortSignal,
  ): Promise<boolean> {
    const channel = this.#channel
    const subject = subjectOf(state, effect)
    const transfer = (digest: Digest, to: Agent): Promise<void> => {
      this.#transfer ??= new ArtifactTransfer(channel.parts)
      return this.#transfer.bring(() => channel.nextFence(), digest, to, signal)
    }
    const isStillWanted = (): boolean => this.#wanted.has(labelOf(subject))
    try {
      const result = await executeEffect({ channel, state, cluster, signal, transfer, isStillWanted }, effect)
      if (result && subject.kind === "start-failed") this.#recordCapacity(subject.instance, result)
      channel.recordResult(subject, result)
      return result !== undefined
    } catch (error) {
      channel.recordError(subject, error)
      return true
    }
  }

  #recordCapacity(id: InstanceId, result: AgentResult): void {
    if (result.kind === "refused" && result.code === "no-room")
      this.refusedForCapacity.set(id, result.because)
    else this.refusedForCapacity.delete(id)
  }
}

const isForAgent = (effect: Effect): effect is AgentEffect =>
  effect.kind !== "set-routes" && effect.kind !== "measure" && effect.kind !== "call-hook"

const startOf = (instance: InstanceId, state?: Application): Subject => ({
  kind: "start-failed",
  instance,
  rollout: state && poolOf(state, instance),
})

type ServiceEffect = Extract<Effect, { kind: "apply-service" }>

const serviceSubject = (app: string, { service }: ServiceEffect): Subject => ({
  kind: "service-refused",
  service: serviceId(app, service),
})

/** The subject of the condition that reports a failure of this effect. Its label also identifies the effect. */
function subjectOf(state: Application, effect: AgentEffect): Subject {
  switch (effect.kind) {
    case "run-job":
      return { kind: "job-blocked", job: effect.job.id }
    case "start-instance":
      return startOf(effect.instance.id, state)
    case "apply-group":
      return startOf(effect.group.id, state)
    case "apply-service":
      return serviceSubject(state.app, effect)
    case "release-instance":
      return { kind: "drain-failed", instance: effect.instance }
    case "stop-instance":
      return { kind: "stop-failed", target: effect.instance }
    case "stop-task":
      return { kind: "stop-failed", target: effect.job }
    case "remove-group":
      return { kind: "stop-failed", target: effect.group }
    default:
      return unreachable(effect)
  }
}
