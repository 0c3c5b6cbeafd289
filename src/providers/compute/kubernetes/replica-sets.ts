import type { Digest, GroupId } from "../../../core/model/ids.ts"
import { groupLabel, objectName } from "../../../lib/kubernetes-names.ts"
import { agentLabel, type ClusterRequest } from "../../../ports/cluster-api.ts"
import type { GroupRequest, Groups, Member, RunningGroup } from "../../../ports/compute.ts"
import type { Fence } from "../../../ports/router.ts"
import { legacyLabelsOf, ownerProblemOf } from "./adoption.ts"
import { Autoscaler, scalingProblemOf } from "./autoscaler-status.ts"
import {
  annotations,
  autoscalerOf,
  budgetOf,
  eventOf,
  ownedBy,
  ReplicaSet,
  replicaSetOf,
} from "./group-objects.ts"
import { isDraining, memberOf, Node, obstacleOf } from "./member.ts"
import type { Namespace } from "./namespace.ts"
import { ObjectCache } from "./object-cache.ts"
import { agentPermissions, Permissions } from "./permissions.ts"
import { idAnnotation, isCutOff, type Pod } from "./pod.ts"

const replicaSets = "apis/apps/v1 replicasets"
const budgets = "apis/policy/v1 poddisruptionbudgets"
const autoscalers = "apis/autoscaling/v2 horizontalpodautoscalers"

/** The ReplicaSet controller learns of a pod's deletion cost through a watch of its own. */
const controllerLagMs = 500
const relabelRetryMs = 30_000

/** Runs each group as a ReplicaSet, which owns its Secret, disruption budget and autoscaler. */
export class ReplicaSets implements Groups {
  readonly #namespace: Namespace
  readonly #sets: ObjectCache<ReplicaSet>
  readonly #nodes: ObjectCache<Node>
  readonly #nodePermissions: Permissions
  readonly #autoscalers: ObjectCache<Autoscaler>
  readonly #autoscalerPermissions: Permissions
  /** Pods that have been ready. Pods created before `#since` may have been, too; the others are still starting. */
  readonly #since: number
  readonly #wereReady = new Set<string>()
  #followed: ReadonlySet<string> = new Set()
  #relabelledAt = Number.NEGATIVE_INFINITY

  constructor(namespace: Namespace) {
    const { api, clock, key } = namespace.parts
    this.#namespace = namespace
    this.#since = clock.now() - 1_000
    this.#sets = ObjectCache.of(namespace.parts, replicaSets, `${agentLabel}=${key}`, ReplicaSet)
    this.#nodes = ObjectCache.of(namespace.parts, "/api/v1/nodes", "", Node)
    this.#nodePermissions = new Permissions(api, clock, "", agentPermissions.nodes)
    this.#autoscalers = ObjectCache.of(namespace.parts, autoscalers, `${agentLabel}=${key}`, Autoscaler)
    this.#autoscalerPermissions = new Permissions(
      api,
      clock,
      api.namespace,
      agentPermissions.autoscalerStatus,
    )
  }

  warnings(): readonly string[] {
    const { missing } = this.#nodePermissions
    const drains = `draining a node interrupts pools of one instance, because the agent may not ${missing.join(", ")}; apply the ClusterRole in deploy/kubernetes/namespace.yaml`
    const now = this.#namespace.parts.clock.now()
    return [
      this.#sets.problem,
      missing.length > 0 ? drains : undefined,
      ...this.#sets.known.map(ownerProblemOf),
      ...this.#autoscalers.known.map((autoscaler) => scalingProblemOf(autoscaler, now)),
    ].filter((one) => one !== undefined)
  }

  async list(signal: AbortSignal): Promise<readonly RunningGroup[] | undefined> {
    if (!(await this.#namespace.permissions.areGranted(signal))) return undefined
    if (await this.#nodePermissions.areGranted(signal)) await this.#nodes.all(signal)
    if (await this.#autoscalerPermissions.areGranted(signal)) await this.#autoscalers.all(signal)
    const [sets, pods] = await Promise.all([this.#sets.all(signal), this.#namespace.pods.all(signal)])
    const podsOf = Map.groupBy(pods, (pod) => pod.metadata.labels?.[groupLabel])
    // The pods of a deleted ReplicaSet keep its group in the list.
    const names = new Set([...sets.map(({ metadata }) => metadata.name), ...podsOf.keys()])
    const groups = [...names].flatMap((name) =>
      name === undefined ? [] : [this.#describe(this.#sets.get(name), podsOf.get(name) ?? [])],
    )
    this.#followLogs(groups.flatMap(({ members }) => members.map(({ id }) => id)))
    this.#removeLegacyLabels(sets).catch(() => undefined)
    return groups
  }

  /** A Deployment releases a ReplicaSet that it no longer selects. The pods keep their labels and keep running. */
  async #removeLegacyLabels(sets: readonly ReplicaSet[]): Promise<void> {
    const { parts, claim } = this.#namespace
    const labelled = sets.filter((set) => legacyLabelsOf(set).length > 0)
    if (labelled.length === 0 || parts.clock.mono() - this.#relabelledAt < relabelRetryMs) return
    this.#relabelledAt = parts.clock.mono()
    const signal = AbortSignal.timeout(relabelRetryMs)
    await claim.check(undefined, signal)
    for (const set of labelled) {
      const labels = Object.fromEntries(legacyLabelsOf(set).map((name) => [name, null]))
      const path = `${replicaSets}/${set.metadata.name}`
      await this.#namespace.unlessGone({ method: "PATCH", path, body: { metadata: { labels } }, signal })
    }
  }

  #describe(set: ReplicaSet | undefined, pods: readonly Pod[]): RunningGroup {
    const noted = (set ?? pods[0])?.metadata.annotations ?? {}
    const now = this.#namespace.parts.clock.now()
    const failure = set?.status.conditions?.find(
      ({ type, status }) => type === "ReplicaFailure" && status === "True",
    )
    const check = noted[annotations.check]
    return {
      id: noted[idAnnotation] ?? "",
      app: (set ?? pods[0])?.metadata.labels?.["immunity.app"] ?? "",
      digest: noted["immunity.digest"] as Digest,
      revision: Number(noted[annotations.revision] ?? 0),
      size: set?.spec.replicas ?? 0,
      shortage: failure?.message ?? pods.flatMap((pod) => obstacleOf(pod, now) ?? [])[0],
      check: check === undefined ? undefined : (JSON.parse(check) as RunningGroup["check"]),
      members: pods.flatMap((pod) => this.#member(pod, noted[annotations.guarded] === "true") ?? []),
    }
  }

  #member(pod: Pod, isGuarded: boolean): Member | undefined {
    const member = memberOf(pod)
    if (!member) return undefined
    const { nodeName } = pod.spec
    if (member.health === "ready") this.#wereReady.add(member.id)
    return {
      ...member,
      health: this.#wereReady.has(member.id) || member.startedAt < this.#since ? member.health : "starting",
      ...(isGuarded &&
        isDraining(pod, this.#nodes.get(nodeName ?? "")) && {
          leaving: `its node ${nodeName} is being drained`,
        }),
    }
  }

  #followLogs(members: readonly string[]): void {
    const present = new Set(members)
    for (const id of members) this.#namespace.logs.follow(id, id)
    for (const id of this.#followed) {
      if (present.has(id)) continue
      this.#namespace.logs.leave(id)
      this.#wereReady.delete(id)
    }
    this.#followed = present
  }

  async apply(group: GroupRequest, by: Fence, signal: AbortSignal): Promise<void> {
    const namespace = this.#namespace
    await Promise.all([this.#sets.all(signal), namespace.pods.all(signal)])
    const found = this.#sets.get(objectName(group.id))
    const leaving = group.without.flatMap((id) => namespace.pods.get(id) ?? []).filter(needsDeletion)
    const isCurrent = found?.metadata.annotations[annotations.revision] === String(group.revision)
    if (isCurrent && leaving.length === 0) return
    await namespace.claim.check(by, signal)
    if (!isCurrent) await this.#resize(await this.#prepare(found, group, by, signal), group, leaving, signal)
    await Promise.all(leaving.map((pod) => namespace.deletePod(pod, signal)))
  }

  /** Creates the ReplicaSet and its Secret, unless an earlier revision has. */
  async #prepare(
    found: ReplicaSet | undefined,
    group: GroupRequest,
    by: Fence,
    signal: AbortSignal,
  ): Promise<ReplicaSet> {
    const namespace = this.#namespace
    if (found && found.metadata.annotations[annotations.revision] !== "0") return found
    const request = { ...(await namespace.podRequest(group, by, signal)), spec: group }
    const created = found ?? (await namespace.create(replicaSets, replicaSetOf(request), signal))
    if (created === undefined) await this.#sets.refresh(signal)
    const set = created === undefined ? this.#sets.get(objectName(group.id)) : this.#sets.put(created)
    if (!set)
      throw new Error(
        `the namespace ${namespace.parts.api.namespace} has a ReplicaSet ${objectName(group.id)} that this agent did not create; remove it`,
      )
    if (request.isConfigured) await namespace.createSecret(group, by, ownedBy(set), signal)
    return set
  }

  /** The revision is written last, so that an interrupted change is repeated. */
  async #resize(
    set: ReplicaSet,
    group: GroupRequest,
    leaving: readonly Pod[],
    signal: AbortSignal,
  ): Promise<void> {
    const { api, clock } = this.#namespace.parts
    const { name } = set.metadata
    const send = (method: ClusterRequest["method"], path: string, body: object) =>
      api.call({ method, path, body, signal })
    const isGuarded =
      group.serves !== undefined && group.size === 1 && (await this.#nodePermissions.areGranted(signal))
    const wasGuarded = set.metadata.annotations[annotations.guarded]
    // A relaxed budget would release the only pod, unless the ReplicaSet already expects a second one.
    if (wasGuarded === "true" && !isGuarded)
      await send("PATCH", `${replicaSets}/${name}`, { spec: { replicas: group.size } })
    if (wasGuarded !== String(isGuarded)) await send("APPLY", `${budgets}/${name}`, budgetOf(set, isGuarded))
    const running = leaving.filter(({ metadata }) => !metadata.deletionTimestamp)
    if (running.length > 0 && group.size < set.spec.replicas) {
      const metadata = { annotations: { "controller.kubernetes.io/pod-deletion-cost": "-1000000" } }
      for (const pod of running)
        await this.#namespace.unlessGone({
          method: "PATCH",
          path: `pods/${pod.metadata.name}`,
          body: { metadata },
          signal,
        })
      await clock.sleep(controllerLagMs, signal)
    }
    if (group.autoscale)
      await send("APPLY", `${autoscalers}/${name}`, autoscalerOf(set, group.min, group.autoscale))
    const noted = { [annotations.revision]: String(group.revision), [annotations.guarded]: String(isGuarded) }
    const change = { metadata: { annotations: noted }, spec: { replicas: group.size } }
    this.#sets.put(await send("PATCH", `${replicaSets}/${name}`, change))
    if (group.size !== set.spec.replicas)
      await this.#record(
        set,
        "Scaled",
        `Scaled from ${set.spec.replicas} to ${group.size}: ${group.reason}`,
        signal,
      )
  }

  async remove(id: GroupId, reason: string, signal: AbortSignal): Promise<void> {
    const namespace = this.#namespace
    const name = objectName(id)
    const [pods] = await Promise.all([namespace.pods.all(signal), this.#sets.all(signal)])
    const set = this.#sets.get(name)
    const leaving = pods.filter((pod) => pod.metadata.labels?.[groupLabel] === name && needsDeletion(pod))
    if (!set && leaving.length === 0) return
    await namespace.claim.check(undefined, signal)
    if (set) {
      await this.#record(set, "Removed", `Removed: ${reason}`, signal)
      const body = { propagationPolicy: "Background" }
      await namespace.unlessGone({ method: "DELETE", path: `${replicaSets}/${name}`, body, signal })
      // Until the controller has noticed, it would replace a deleted pod.
      await this.#sets.until(() => !this.#sets.get(name) || undefined, controllerLagMs, signal)
    }
    await Promise.all(leaving.map((pod) => namespace.deletePod(pod, signal)))
  }

  /** An event is only a courtesy, so its failure does not fail the change. */
  async #record(set: ReplicaSet, reason: string, message: string, signal: AbortSignal): Promise<void> {
    const { api, clock } = this.#namespace.parts
    const body = eventOf(set, reason, message, clock.now())
    await api.call({ method: "POST", path: "events", body, signal }).catch(() => undefined)
  }
}

const needsDeletion = (pod: Pod): boolean => !pod.metadata.deletionTimestamp || isCutOff(pod)
