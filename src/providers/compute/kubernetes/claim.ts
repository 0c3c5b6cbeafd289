import { Type } from "typebox"
import { type ClusterApi, ClusterRefused } from "../../../ports/cluster-api.ts"
import type { Fence } from "../../../ports/router.ts"
import { readAs } from "./read-as.ts"

const leases = "apis/coordination.k8s.io/v1 leases"
const name = "immunity"

const Lease = Type.Object({
  metadata: Type.Object({
    resourceVersion: Type.String(),
    annotations: Type.Optional(Type.Record(Type.String(), Type.String())),
  }),
  spec: Type.Object({ holderIdentity: Type.Optional(Type.String()) }),
})

/**
 * The Lease `immunity` records the namespace's only agent and each application's highest epoch. It never
 * expires, so a suspended agent cannot resume alongside a second one.
 */
export class NamespaceClaim {
  readonly #api: ClusterApi
  readonly #holder: string

  constructor(api: ClusterApi, holder: string) {
    this.#api = api
    this.#holder = holder
  }

  /** Throws unless this agent may change the namespace, and no newer epoch of the application has. */
  async check(by: Fence | undefined, signal: AbortSignal): Promise<void> {
    for (let tries = 0; ; tries++) {
      const found = await this.#read(signal)
      const holder = found?.spec.holderIdentity
      if (found && holder !== this.#holder)
        throw new Error(
          `the namespace ${this.#api.namespace} belongs to another agent, ${holder}; choose a different --namespace, or stop that agent and delete its lease (kubectl delete lease ${name})`,
        )
      const epoch = by && `immunity.epoch/${by.app}`
      const known = Number((epoch && found?.metadata.annotations?.[epoch]) ?? -1)
      if (by && known > by.epoch)
        throw new Error(`a newer control plane has taken over ${by.app} (epoch ${known}, not ${by.epoch})`)
      if (found && (!by || known === by.epoch)) return
      try {
        return await this.#write(
          found?.metadata.resourceVersion,
          epoch ? { [epoch]: String(by.epoch) } : undefined,
          signal,
        )
      } catch (error) {
        // 409: another writer changed or created it since it was read.
        if (!(error instanceof ClusterRefused) || error.status !== 409 || tries === 5) throw error
      }
    }
  }

  /** Removes the claim, with its epochs: no pod is left that an older control plane could change. */
  async release(signal: AbortSignal): Promise<void> {
    const found = await this.#read(signal)
    if (found?.spec.holderIdentity !== this.#holder) return
    const { resourceVersion } = found.metadata
    const body = { preconditions: { resourceVersion } }
    await this.#api.call({ method: "DELETE", path: `${leases}/${name}`, body, signal })
  }

  async #read(signal: AbortSignal) {
    try {
      const response = await this.#api.call({ method: "GET", path: `${leases}/${name}`, signal })
      return readAs(Lease, response, `the lease ${name}`)
    } catch (error) {
      if (error instanceof ClusterRefused && error.status === 404) return undefined
      throw error
    }
  }

  async #write(
    resourceVersion: string | undefined,
    annotations: Readonly<Record<string, string>> | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const metadata = { name, resourceVersion, annotations }
    const body = {
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata,
      spec: { holderIdentity: this.#holder },
    }
    if (resourceVersion === undefined) await this.#api.call({ method: "POST", path: leases, body, signal })
    else await this.#api.call({ method: "PATCH", path: `${leases}/${name}`, body, signal })
  }
}
