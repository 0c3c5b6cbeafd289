import type { Clock } from "../../../ports/clock.ts"
import type { ClusterApi } from "../../../ports/cluster-api.ts"

/** A verb on a resource, as `kubectl auth can-i` takes them: `create replicasets.apps`. */
type Permission = `${string} ${string}`

const recheckMs = 30_000

const all = (resource: string, ...verbs: readonly string[]): readonly Permission[] =>
  verbs.map((verb): Permission => `${verb} ${resource}`)

export const groupPermissions: readonly Permission[] = [
  ...all("replicasets.apps", "list", "watch", "create", "patch", "delete"),
  ...all("poddisruptionbudgets.policy", "create", "patch"),
  ...all("horizontalpodautoscalers.autoscaling", "create", "patch"),
  ...all("jobs.batch", "create", "delete"),
  ...all("events", "create"),
]

export const autoscalerPermissions: readonly Permission[] = all(
  "horizontalpodautoscalers.autoscaling",
  "list",
  "watch",
)

export const nodePermissions: readonly Permission[] = all("nodes", "list", "watch")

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
    const [first] = this.#missing
    // One request is enough while nothing has changed.
    if (this.#isKnown && first && !(await this.#isAllowed(first, signal))) return
    const allowed = await Promise.all(this.#missing.map((permission) => this.#isAllowed(permission, signal)))
    this.#missing = this.#missing.filter((_, index) => !allowed[index])
    this.#isKnown = true
  }

  async #isAllowed(permission: Permission, signal: AbortSignal): Promise<boolean> {
    const [verb, resource, group = ""] = permission.split(/[ .]/)
    const body = {
      apiVersion: "authorization.k8s.io/v1",
      kind: "SelfSubjectAccessReview",
      spec: { resourceAttributes: { namespace: this.#namespace, verb, resource, group } },
    }
    const path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"
    const review = await this.#api.call({ method: "POST", path, body, signal })
    return (review as { readonly status: { readonly allowed: boolean } }).status.allowed
  }
}
