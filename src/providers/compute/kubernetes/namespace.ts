import { posix } from "node:path"
import type { Digest } from "../../../core/model/ids.ts"
import { payloadFor } from "../../../core/state/configuration-payload.ts"
import { objectName } from "../../../lib/kubernetes-names.ts"
import { agentLabel, ClusterRefused, type ClusterRequest } from "../../../ports/cluster-api.ts"
import { type ComputeSpec, InsufficientCapacity } from "../../../ports/compute.ts"
import type { Fence } from "../../../ports/router.ts"
import { configurationFile } from "../configuration-mounts.ts"
import { ContainerLogs } from "../container-logs.ts"
import { writableFolders } from "../instance-folders.ts"
import { NamespaceClaim } from "./claim.ts"
import { outputStateOf } from "./member.ts"
import { type CacheParts, ObjectCache } from "./object-cache.ts"
import { agentPermissions, Permissions } from "./permissions.ts"
import { isCutOff, Pod } from "./pod.ts"
import { PodOutput } from "./pod-output.ts"
import type { PodRequest } from "./pod-spec.ts"
import { unsupportedIn } from "./unsupported.ts"

export type NamespaceParts = CacheParts & {
  /** Holds `logs/<instance>.log`. */
  readonly dir: string
  /** Unique to this agent. */
  readonly key: string
  /** The address of an image in a registry, with its digest. Throws when no registry has it. */
  readonly imageAt: (digest: Digest, signal: AbortSignal) => Promise<string>
  /** The folder in which the commands of an image start. */
  readonly workingFolderOf?: (digest: Digest, signal: AbortSignal) => Promise<string | undefined>
  /** Whether commits may choose fields of their pods, and so use what the namespace has. */
  readonly podFields: boolean
}

/** The parts that the ReplicaSets, Jobs and single pods of one agent share. */
export class Namespace {
  readonly parts: NamespaceParts
  readonly pods: ObjectCache<Pod>
  readonly claim: NamespaceClaim
  readonly output: PodOutput
  readonly logs: ContainerLogs
  /** Without them, every instance and task is a single pod. */
  readonly permissions: Permissions

  constructor(parts: NamespaceParts) {
    const { api, clock, key } = parts
    this.parts = parts
    this.pods = ObjectCache.of(parts, "pods", `${agentLabel}=${key}`, Pod)
    this.claim = new NamespaceClaim(api, key)
    this.output = new PodOutput(api, clock, (pod) => outputStateOf(this.pods.get(pod)))
    this.logs = new ContainerLogs(parts.dir, this.output, parts.clock)
    this.permissions = new Permissions(api, clock, api.namespace, agentPermissions.groups)
  }

  /** Everything that the pod of a spec needs. Throws if the spec cannot run here. */
  async podRequest(spec: ComputeSpec, by: Fence, signal: AbortSignal): Promise<PodRequest> {
    const { key, imageAt, podFields } = this.parts
    const refusal = unsupportedIn(spec.run, by.app, podFields)
    if (refusal !== undefined) throw new Error(refusal)
    const image = await imageAt(spec.digest, signal)
    const writable = await this.#writablePaths(spec, signal)
    return { spec, by, image, key, writable, isConfigured: spec.configuration !== undefined }
  }

  async #writablePaths({ digest, run }: ComputeSpec, signal: AbortSignal): Promise<readonly string[]> {
    const folders = writableFolders(run)
    if (folders.length === 0) return []
    const base = await this.parts.workingFolderOf?.(digest, signal)
    if (base === undefined)
      throw new Error(
        `run.writable: ${folders.join(", ")} cannot be mounted because this server no longer has the image ${digest}; build its commit again`,
      )
    return folders.map((folder) => posix.join("/", base, folder))
  }

  /** Configuration goes into a Secret, because anyone who can list pods can read variables and annotations. */
  async createSecret(
    spec: ComputeSpec,
    { app }: Fence,
    metadata: object,
    signal: AbortSignal,
  ): Promise<void> {
    await this.unlessGone({ method: "DELETE", path: `secrets/${objectName(spec.id)}`, signal })
    const stringData = {
      ...spec.secretEnv,
      [configurationFile]: `${JSON.stringify(payloadFor(app, spec))}\n`,
    }
    await this.create(
      "secrets",
      { apiVersion: "v1", kind: "Secret", metadata, immutable: true, stringData },
      signal,
    )
  }

  /** Undefined if the object exists already. Throws `InsufficientCapacity` if a quota prevents it. */
  async create(path: string, body: object, signal: AbortSignal): Promise<unknown> {
    try {
      return await this.parts.api.call({ method: "POST", path, body, signal })
    } catch (error) {
      if (!(error instanceof ClusterRefused)) throw error
      // 403 is the response to a quota that is used up, and to missing permissions.
      if (error.status === 403 && error.message.includes("exceeded quota"))
        throw new InsufficientCapacity(error.message)
      if (error.status !== 409) throw error
      return undefined
    }
  }

  /** An unreachable node never confirms a termination, so its pods are removed at once. */
  deletePod(pod: Pod, signal: AbortSignal): Promise<void> {
    const body = isCutOff(pod) ? { gracePeriodSeconds: 0 } : undefined
    return this.unlessGone({ method: "DELETE", path: `pods/${pod.metadata.name}`, body, signal })
  }

  async unlessGone(request: ClusterRequest): Promise<void> {
    try {
      await this.parts.api.call(request)
    } catch (error) {
      if (!(error instanceof ClusterRefused) || error.status !== 404) throw error
    }
  }
}
