import type { Capacity } from "../../../core/model/capacity.ts"
import { groupLabel, objectName } from "../../../lib/kubernetes-names.ts"
import { agentLabel } from "../../../ports/cluster-api.ts"
import {
  type Compute,
  type ComputeSpec,
  InsufficientCapacity,
  type RunningInstance,
} from "../../../ports/compute.ts"
import type { Fence } from "../../../ports/router.ts"
import { Namespace, type NamespaceParts } from "./namespace.ts"
import { differencesOf, idAnnotation, type Pod, type PodState, stateOf } from "./pod.ts"
import { farewellSeconds, jobOf, podOf } from "./pod-spec.ts"
import { ReplicaSets } from "./replica-sets.ts"

/**
 * How long a command waits for its pod, in ms; below the time in which the control plane expects a response.
 */
const longestWait = 3_500
/** A pod that never ran is removed when its start was not requested again for so long, in ms. */
const abandonedAfter = 60_000
const jobs = "apis/batch/v1 jobs"

export type KubernetesComputeParts = Omit<NamespaceParts, "ending"> & {
  /** Stops the watches; absent: they last as long as the process. */
  readonly ending?: AbortSignal | undefined
}

/**
 * Runs pools as ReplicaSets and tasks as Jobs. Drills run as single pods, and so does everything else while the
 * agent lacks the permissions.
 */
export function kubernetesCompute(parts: KubernetesComputeParts): Compute {
  return new KubernetesCompute(
    new Namespace({ ...parts, ending: parts.ending ?? new AbortController().signal }),
  )
}

class KubernetesCompute implements Compute {
  readonly handsConfigurationOver = true
  readonly runsTests = true
  readonly groups: ReplicaSets
  readonly #namespace: Namespace
  readonly #stopping = new Set<string>()
  /** When the start of each waiting pod was last requested. */
  readonly #requestedAt = new Map<string, number>()
  /** Jobs that this process created; their pods appear later. */
  readonly #jobs = new Set<string>()

  constructor(namespace: Namespace) {
    this.#namespace = namespace
    this.groups = new ReplicaSets(namespace)
  }

  warnings(): readonly string[] {
    const { pods, permissions } = this.#namespace
    const { missing } = permissions
    const lacking = `instances run as single pods, which Kubernetes neither replaces nor drains, because the agent may not ${missing.join(", ")}; apply the current deploy/kubernetes/namespace.yaml`
    const all = [pods.problem, missing.length > 0 ? lacking : undefined, ...this.groups.warnings()]
    return [...new Set(all.filter((one) => one !== undefined))]
  }

  /** The scheduler decides what fits; the agent's own machine says nothing about it. */
  async capacity(): Promise<Capacity> {
    return {}
  }

  logProblem(id: string): string | undefined {
    return this.#namespace.output.problemOf(id)
  }

  async start(spec: ComputeSpec, by: Fence, signal: AbortSignal): Promise<void> {
    const { pods, claim, parts } = this.#namespace
    const id = checked(spec.id, spec.task)
    this.#requestedAt.set(id, parts.clock.mono())
    await pods.all(signal)
    if (!this.#podOf(id) && !this.#jobs.has(id)) {
      await claim.check(by, signal)
      await this.#create(spec, by, signal)
    }
    const settled = await pods.until(
      () => {
        const state = this.#stateOf(id)
        if (!state) return this.#jobs.has(id) ? undefined : "removed"
        return state.kind === "waiting" && !state.isOver ? undefined : state
      },
      longestWait,
      signal,
    )
    if (settled === "removed") throw new InsufficientCapacity(`the pod ${id} was removed before it ran`)
    const state = settled ?? this.#stateOf(id)
    if (!state)
      throw new InsufficientCapacity(`its Job has no pod; see kubectl describe job ${objectName(id)}`)
    if (state.kind !== "waiting") return void this.#requestedAt.delete(id)
    // The next command makes a new one, since this pod will never run.
    if (state.isOver) await this.#remove(id, signal)
    throw new InsufficientCapacity(state.because)
  }

  async #create(spec: ComputeSpec, by: Fence, signal: AbortSignal): Promise<void> {
    const namespace = this.#namespace
    const request = await namespace.podRequest(spec, by, signal)
    const metadata = { name: objectName(spec.id), labels: { [agentLabel]: namespace.parts.key } }
    if (request.isConfigured) await namespace.createSecret(spec, by, metadata, signal)
    if (spec.task && (await namespace.permissions.areGranted(signal))) {
      await namespace.create(jobs, jobOf(request), signal)
      this.#jobs.add(spec.id)
      return
    }
    const created = await namespace.create("pods", podOf(request), signal)
    if (created !== undefined) return void namespace.pods.put(created)
    // A pod that exists already is ours when the response to its creation was lost.
    await namespace.pods.refresh(signal)
    if (!this.#podOf(spec.id))
      throw new Error(
        `the namespace ${namespace.parts.api.namespace} has a pod ${spec.id} that this agent did not start; remove it`,
      )
  }

  async stop(id: string, grace: number, signal: AbortSignal): Promise<void> {
    const { pods, logs, claim } = this.#namespace
    await pods.all(signal)
    const pod = this.#podOf(checked(id, true))
    const before = this.#stateOf(id)
    // A Job without a pod must not start one after its task has been reported as failed.
    if (!pod || !before) return this.#jobs.has(id) ? this.#deleteJob(id, signal) : undefined
    const { name, uid } = pod.metadata
    if (before.kind === "ended" && before.isGone) {
      logs.follow(id, name)
      return logs.copied(id)
    }
    await claim.check(undefined, signal)
    this.#stopping.add(id)
    const body = { gracePeriodSeconds: farewellSeconds + Math.ceil(grace / 1_000), preconditions: { uid } }
    await this.#namespace.unlessGone({ method: "DELETE", path: `pods/${name}`, body, signal })
    await pods.until(
      () => {
        const state = this.#stateOf(id)
        if (state?.kind === "waiting") return state.isOver || undefined
        return !state || (state.kind === "ended" && state.isGone) || undefined
      },
      Number.POSITIVE_INFINITY,
      signal,
    )
    await logs.copied(id)
  }

  async list(signal: AbortSignal): Promise<readonly RunningInstance[]> {
    return (await this.#namespace.pods.all(signal)).filter(isSingle).flatMap((pod) => {
      const id = idOf(pod)
      const state = stateOf(pod, this.#stopping.has(id))
      // A pod that never ran is omitted, so the start is retried and reports why it is pending.
      if (state.kind === "waiting") {
        this.#removeAbandoned(id)
        return []
      }
      this.#namespace.logs.follow(id, pod.metadata.name)
      return [described(pod, state)]
    })
  }

  async forget(id: string): Promise<void> {
    const signal = AbortSignal.timeout(30_000)
    await this.#namespace.pods.all(signal)
    // The Secret is created first, and the cluster may then have rejected the pod.
    if (this.#podOf(checked(id, true)) || this.#requestedAt.has(id)) await this.#remove(id, signal)
    this.#namespace.logs.leave(id)
    this.#stopping.delete(id)
    this.#requestedAt.delete(id)
  }

  releaseClaim(signal: AbortSignal): Promise<void> {
    return this.#namespace.claim.release(signal)
  }

  #podOf(id: string): Pod | undefined {
    const { pods } = this.#namespace
    const pod = pods.get(id) ?? pods.find((one) => idOf(one) === id)
    return pod && isSingle(pod) ? pod : undefined
  }

  #stateOf(id: string): PodState | undefined {
    const pod = this.#podOf(id)
    return pod && stateOf(pod, this.#stopping.has(id))
  }

  #removeAbandoned(id: string): void {
    const now = this.#namespace.parts.clock.mono()
    const at = this.#requestedAt.get(id)
    if (at === undefined) this.#requestedAt.set(id, now)
    if (at === undefined || now - at < abandonedAfter) return
    this.#requestedAt.set(id, now)
    this.#remove(id, AbortSignal.timeout(10_000)).catch(() => undefined)
  }

  /** Removes a pod with its Job and configuration, and the finalizer that kept it readable. */
  async #remove(id: string, signal: AbortSignal): Promise<void> {
    const namespace = this.#namespace
    await namespace.unlessGone({ method: "DELETE", path: `secrets/${objectName(id)}`, signal })
    const pod = this.#podOf(id)
    if (this.#jobs.has(id) || pod?.metadata.labels?.["batch.kubernetes.io/job-name"])
      await this.#deleteJob(id, signal)
    if (!pod) return
    await namespace.deletePod(pod, signal)
    const body = { metadata: { finalizers: null } }
    await namespace.unlessGone({ method: "PATCH", path: `pods/${pod.metadata.name}`, body, signal })
    namespace.pods.remove(pod.metadata.name)
  }

  async #deleteJob(id: string, signal: AbortSignal): Promise<void> {
    const body = { propagationPolicy: "Background" }
    await this.#namespace.unlessGone({ method: "DELETE", path: `${jobs}/${objectName(id)}`, body, signal })
    this.#jobs.delete(id)
  }
}

const isSingle = ({ metadata }: Pod): boolean => metadata.labels?.[groupLabel] === undefined

/** Pods of earlier versions are named after their instance. */
const idOf = ({ metadata }: Pod): string => metadata.annotations?.[idAnnotation] ?? metadata.name

const described = (pod: Pod, state: Exclude<PodState, { kind: "waiting" }>): RunningInstance => {
  const known = { id: idOf(pod), startedAt: Date.parse(state.startedAt), memory: undefined }
  return state.kind === "running"
    ? { ...known, state: "running", address: state.address, exit: undefined, differences: differencesOf(pod) }
    : { ...known, state: "ended", address: undefined, exit: state.exit, differences: [] }
}

/** The id of a task may contain the name of a test. */
function checked(id: string, mayBeTask = false): string {
  if (!(mayBeTask ? /^[a-z0-9][\w.-]{0,150}$/ : /^[a-z0-9][a-z0-9-]{0,150}$/).test(id))
    throw new Error(`${id} is not an instance id`)
  return id
}
