import { errorText } from "../../lib/error-text.ts"
import { RemoteError } from "../../protocol/errors.ts"
import type { RouterSnapshot } from "../../protocol/router.ts"
import type { EmbeddedRouter } from "./embedded.ts"

/** `isReady`: the platform sends it traffic. */
export type ReplicaAddress = { readonly name: string; readonly address: string; readonly isReady: boolean }

type Replica = {
  readonly address: string
  readonly router: EmbeddedRouter
  /** The position up to which the access log of each application was read. */
  readonly logPositions: Map<string, number>
  isReady: boolean
  isSynchronizing: boolean
  /** The version of the last snapshot that it accepted; undefined while it is new or after a failed call. */
  version: string | undefined
  problem: string | undefined
}

/** Well below the control plane's timeout, so that a lost replica delays one call and fails none. */
const callTimeout = 2_000
const snapshotTimeout = 5_000

/** The replicas of a router. One that fails a call is skipped until it has accepted a snapshot again. */
export class Replicas {
  readonly #connect: (address: string) => EmbeddedRouter
  readonly #all = new Map<string, Replica>()
  readonly #known = Promise.withResolvers<void>()

  constructor(connect: (address: string) => EmbeddedRouter) {
    this.#connect = connect
  }

  /** Resolves with the first update. */
  get known(): Promise<void> {
    return this.#known.promise
  }

  /** Sets the replicas that exist. */
  update(addresses: readonly ReplicaAddress[]): void {
    this.#known.resolve()
    for (const [name, replica] of this.#all) {
      if (addresses.some((one) => one.name === name && one.address === replica.address)) continue
      void replica.router.close()
      this.#all.delete(name)
    }
    for (const { name, address, isReady } of addresses) {
      const known = this.#all.get(name)
      if (known) known.isReady = isReady
      else
        this.#all.set(name, {
          address,
          isReady,
          router: this.#connect(address),
          logPositions: new Map(),
          isSynchronizing: false,
          version: undefined,
          problem: undefined,
        })
    }
  }

  /** Sends the snapshot to the replicas that lack it, in the background. */
  synchronize(snapshot: RouterSnapshot, version: string): void {
    for (const replica of this.#all.values()) {
      if (replica.version === version || replica.isSynchronizing) continue
      replica.isSynchronizing = true
      replica.router.restore(snapshot, AbortSignal.timeout(snapshotTimeout)).then(
        () => Object.assign(replica, { isSynchronizing: false, version, problem: undefined }),
        (error: unknown) => Object.assign(replica, { isSynchronizing: false }, failure(error)),
      )
    }
  }

  /** The results of the replicas that respond. `extraTime` extends the timeout, in milliseconds. */
  call<T>(act: (router: EmbeddedRouter, signal: AbortSignal) => Promise<T>, extraTime = 0): Promise<T[]> {
    return this.#each(({ router }) => act(router, AbortSignal.timeout(callTimeout + extraTime)))
  }

  /** The next page of each replica's access log. */
  newLogLines(app: string): Promise<string[]> {
    return this.#each(async ({ router, logPositions }) => {
      const page = await router.accessLog(app, logPositions.get(app) ?? 0, AbortSignal.timeout(callTimeout))
      logPositions.set(app, page.next)
      return page.text
    })
  }

  /** Describes the replicas that receive traffic but no commands. */
  unreachable(): readonly string[] {
    return [...this.#all].flatMap(([name, { isReady, problem }]) =>
      isReady && problem !== undefined ? [`the router ${name} does not respond: ${problem}`] : [],
    )
  }

  close(): void {
    this.update([])
  }

  async #each<T>(act: (replica: Replica) => Promise<T>): Promise<T[]> {
    const reachable = [...this.#all.values()].filter(({ problem }) => problem === undefined)
    const results = await Promise.all(
      reachable.map((replica) =>
        act(replica).then(
          (result) => [result],
          (error: unknown): T[] => {
            // The replica works, but has already applied a newer table.
            if (error instanceof RemoteError && error.code === "stale") throw error
            Object.assign(replica, failure(error))
            return []
          },
        ),
      ),
    )
    return results.flat(1) as T[]
  }
}

const failure = (error: unknown): Pick<Replica, "version" | "problem"> => ({
  version: undefined,
  problem: errorText(error),
})
