import { mkdir } from "node:fs/promises"
import { join } from "node:path"
import type { AppName, Digest } from "../core/model/ids.ts"
import type { InstanceSpec } from "../core/state/effects.ts"
import { readJson, writeAtomically } from "../lib/atomic-file.ts"
import { SerialQueue } from "../lib/serial-queue.ts"

type StoredState = {
  /** The highest known epoch of each application. Only the router checks the order within an epoch. */
  readonly epochs: Readonly<Record<string, number>>
  readonly released: readonly string[]
  /** Ids of started instances; an id is never started again. */
  readonly started: readonly string[]
  readonly specs: Readonly<Record<string, { readonly app: string; readonly spec: InstanceSpec }>>
  /** The applications that built or imported each artifact, by digest. Only they can release it. */
  readonly owners: Readonly<Record<Digest, readonly AppName[]>>
  /** The configuration keys that are secrets, by instance or group. */
  readonly secretKeys: Readonly<Record<string, readonly string[]>>
}

const nothing: StoredState = { epochs: {}, released: [], started: [], specs: {}, owners: {}, secretKeys: {} }
const maxIds = 10_000

/** The agent's durable state; each change is on disk before it takes effect. */
export class AgentState {
  readonly #file: string
  #state: StoredState
  readonly #writes = new SerialQueue()

  private constructor(file: string, state: StoredState) {
    this.#file = file
    this.#state = state
  }

  static async open(dir: string): Promise<AgentState> {
    await mkdir(dir, { recursive: true })
    const file = join(dir, "agent.json")
    return new AgentState(file, {
      ...nothing,
      ...((await readJson(file)) as Partial<StoredState> | undefined),
    })
  }

  /** Why a command of this epoch must be rejected; undefined when it is allowed. */
  reasonToRefuse(app: string, epoch: number): string | undefined {
    const seen = this.#state.epochs[app] ?? 0
    if (epoch >= seen) return undefined
    return (
      `stale: epoch ${epoch} after ${seen}; another control plane now manages ${app}. If there is no other, ` +
      "the database was recreated or replaced manually: use immunity backup and immunity restore to move it"
    )
  }

  /** A new epoch is persisted before the request is acknowledged. */
  async recordEpoch(app: string, epoch: number): Promise<void> {
    if (this.#state.epochs[app] === epoch) return
    this.#state = { ...this.#state, epochs: { ...this.#state.epochs, [app]: epoch } }
    await this.#save()
  }

  wasStarted(id: string): boolean {
    return this.#state.started.includes(id)
  }

  /** Recorded before the start, so that every running instance has a known owner. */
  async recordSpec(app: string, spec: InstanceSpec): Promise<void> {
    this.#state = { ...this.#state, specs: { ...this.#state.specs, [spec.id]: { app, spec } } }
    await this.#save()
  }

  async recordStarted(id: string): Promise<void> {
    if (this.wasStarted(id)) return
    this.#state = { ...this.#state, started: [...this.#state.started, id].slice(-maxIds) }
    await this.#save()
  }

  spec(id: string): { readonly app: string; readonly spec: InstanceSpec } | undefined {
    return this.#state.specs[id]
  }

  get specs(): readonly StoredState["specs"][string][] {
    return Object.values(this.#state.specs)
  }

  wasReleased(id: string): boolean {
    return this.#state.released.includes(id)
  }

  async recordReleased(id: string): Promise<void> {
    if (this.wasReleased(id)) return
    this.#state = { ...this.#state, released: [...this.#state.released, id].slice(-maxIds) }
    await this.#save()
  }

  async recordStopped(id: string): Promise<void> {
    const { [id]: _, ...specs } = this.#state.specs
    this.#state = { ...this.#state, specs }
    await this.#save()
    // Recorded here too, since a crash may have prevented it after the start.
    await this.recordStarted(id)
  }

  get secretKeys(): StoredState["secretKeys"] {
    return this.#state.secretKeys
  }

  async recordSecretKeys(id: string, keys: readonly string[] | undefined): Promise<void> {
    const { [id]: _, ...others } = this.#state.secretKeys
    this.#state = { ...this.#state, secretKeys: keys ? { ...others, [id]: keys } : others }
    await this.#save()
  }

  /** Whether a recorded instance runs from this artifact or is compared with it. */
  isUsed(digest: Digest): boolean {
    return Object.values(this.#state.specs).some(({ spec }) => spec.digest === digest)
  }

  owners(digest: Digest): readonly AppName[] {
    return this.#state.owners[digest] ?? []
  }

  get artifacts(): readonly Digest[] {
    return Object.keys(this.#state.owners) as readonly Digest[]
  }

  ownedBy(app: AppName): readonly Digest[] {
    return this.artifacts.filter((digest) => this.owners(digest).includes(app))
  }

  async addOwner(app: AppName, digests: readonly Digest[]): Promise<void> {
    const added = digests.filter((digest) => !this.owners(digest).includes(app))
    if (added.length === 0) return
    const more = Object.fromEntries(added.map((digest) => [digest, [...this.owners(digest), app]]))
    this.#state = { ...this.#state, owners: { ...this.#state.owners, ...more } }
    await this.#save()
  }

  async removeOwner(app: AppName, digest: Digest): Promise<void> {
    const { [digest]: known = [], ...others } = this.#state.owners
    const left = known.filter((owner) => owner !== app)
    this.#state = { ...this.#state, owners: left.length > 0 ? { ...others, [digest]: left } : others }
    await this.#save()
  }

  #save(): Promise<void> {
    return this.#writes.run(() => writeAtomically(this.#file, JSON.stringify(this.#state)))
  }
}
