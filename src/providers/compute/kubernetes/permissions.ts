import type { Clock } from "../../../ports/clock.ts"
import type { ClusterApi } from "../../../ports/cluster-api.ts"

/** A verb on a resource, as `kubectl auth can-i` takes them: `create replicasets.apps`. */
export type Permission = `${string} ${string}`

const recheckMs = 30_000

const all = (resource: string, ...verbs: readonly string[]): readonly Permission[] =>
  verbs.map((verb): Permission => `${verb} ${resource}`)

/** Every permission that the agent uses, by feature. The Roles in deploy/kubernetes grant exactly these. */
export const agentPermissions = {
  pods: [
    ...all("pods", "list", "watch", "create", "patch", "delete"),
    ...all("pods/log", "get"),
    ...all("secrets", "create", "delete"),
    ...all("leases.coordination.k8s.io", "get", "create", "patch", "delete"),
  ],
  groups: [
    ...all("replicasets.apps", "list", "watch", "create", "patch", "delete"),
    ...all("poddisruptionbudgets.policy", "create", "patch"),
    ...all("horizontalpodautoscalers.autoscaling", "create", "patch"),
    ...all("jobs.batch", "create", "delete"),
    ...all("events", "create"),
  ],
  autoscalerStatus: all("horizontalpodautoscalers.autoscaling", "list", "watch"),
  nodes: all("nodes", "list", "watch"),
  gateway: [
    ...all("httproutes.gateway.networking.k8s.io", "get", "list", "create", "patch", "delete"),
    ...all("services", "list", "create", "patch", "delete"),
    ...all("endpointslices.discovery.k8s.io", "list"),
  ],
} as const

/** Permissions that a feature needs. They may be granted while the agent runs, and are then assumed to stay. */
export class Permissions {
  readonly #api: ClusterApi
  readonly #clock: Clock
  readonly #namespace: string
  #missing: readonly Permission[]
  #check: { readonly at: number; readonly done: Promise<void> } | undefined
  #isKnown = false

  /** `namespace` is empty for resources of the whole cluster. */
  constructor(api: ClusterApi, clock: Clock, namespace: string, needed: readonly Permission[]) {
    this.#api = api
    this.#clock = clock
    this.#namespace = namespace
    this.#missing = needed
  }

  /** The names of those that are known to be missing. */
  get missing(): readonly string[] {
    return this.#isKnown ? this.#missing : []
  }

  /** Rejects only while the API server has never responded. */
  async areGranted(signal: AbortSignal): Promise<boolean> {
    if (this.#missing.length === 0) return true
    const at = this.#clock.mono()
    if (!this.#check || at - this.#check.at > recheckMs) {
      const done = this.#review(signal)
      this.#check = { at, done }
      done.catch(() => {
        if (!this.#isKnown) this.#check = undefined
      })
    }
    if (!this.#isKnown) await this.#check.done
    return this.#missing.length === 0
  }

  async #review(signal: AbortSignal): Promise<void> {
    const check = (permission: Permission) => isAllowed(this.#api, this.#namespace, permission, signal)
    const [first] = this.#missing
    // One request is enough while nothing has changed.
    if (this.#isKnown && first && !(await check(first))) return
    const allowed = await Promise.all(this.#missing.map(check))
    this.#missing = this.#missing.filter((_, index) => !allowed[index])
    this.#isKnown = true
  }
}

/** `namespace` is empty for resources of the whole cluster. */
export async function isAllowed(
  api: ClusterApi,
  namespace: string,
  permission: Permission,
  signal: AbortSignal,
): Promise<boolean> {
  const [, verb, resource, group, subresource] = /^(\w+) (\w+)(?:\.(.+)|\/(.+))?$/.exec(permission) ?? []
  const body = {
    apiVersion: "authorization.k8s.io/v1",
    kind: "SelfSubjectAccessReview",
    spec: { resourceAttributes: { namespace, verb, resource, group, subresource } },
  }
  const path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"
  const review = await api.call({ method: "POST", path, body, signal })
  return (review as { readonly status: { readonly allowed: boolean } }).status.allowed
}
