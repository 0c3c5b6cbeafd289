import { setImmediate } from "node:timers/promises"
import type { Clock } from "../../ports/clock.ts"
import {
  descriptorsOf,
  networkNamespaceOf,
  type SocketTable,
  type Steps,
  socketTableOf,
} from "./descriptors.ts"

export type MeteredInstance = {
  readonly id: string
  readonly pids: readonly number[]
  readonly cpuSeconds: number
}

export type DescriptorCounts = { readonly openFiles: number; readonly connections: number | undefined }

type Sample = {
  readonly at: number
  readonly cpuSeconds: number
  readonly counts: DescriptorCounts | undefined
  /** Every port on which it has listened, since accepted connections outlive their listener. */
  readonly ports: ReadonlySet<string>
}

type Tables = Map<string, SocketTable | undefined>

const intervalMs = 10_000
const maxIntervalMs = 60_000
/** CPU time advances in steps of 10 ms, which a nearly idle instance takes long to use. */
const maxIdleAgeMs = 300_000
/** The work of one round; instances that it does not reach come first in the next. */
const budgetMs = 25
const maxBlockingMs = 4

/** Counts the open files and outgoing connections of instances, in the background and within a budget. */
export class DescriptorMeter {
  readonly #clock: Pick<Clock, "mono">
  readonly #samples = new Map<string, Sample>()
  #nextRoundAt = Number.NEGATIVE_INFINITY
  #workMs = 0

  constructor(clock: Pick<Clock, "mono">) {
    this.#clock = clock
  }

  /** The last sample; undefined before the first one, and where /proc cannot be read. */
  countsOf(id: string): DescriptorCounts | undefined {
    return this.#samples.get(id)?.counts
  }

  /** Runs a round if one is due. `running` lists all instances; the others are forgotten. Never rejects. */
  async refresh(running: () => readonly MeteredInstance[]): Promise<void> {
    if (this.#clock.mono() < this.#nextRoundAt) return
    this.#nextRoundAt = Number.POSITIVE_INFINITY
    this.#workMs = 0
    try {
      await this.#round(running())
    } catch {
      // The counts are optional, and the next round tries again.
    }
    const pauseMs = intervalMs * Math.max(1, this.#workMs / budgetMs)
    this.#nextRoundAt = this.#clock.mono() + Math.min(pauseMs, maxIntervalMs)
  }

  async #round(running: readonly MeteredInstance[]): Promise<void> {
    const ids = new Set(running.map(({ id }) => id))
    for (const id of this.#samples.keys()) if (!ids.has(id)) this.#samples.delete(id)
    const steps = this.#sampleAll(this.#due(running))
    for (let isDone = false; !isDone; ) {
      await setImmediate()
      const yieldAt = this.#workMs + maxBlockingMs
      for (let last = this.#clock.mono(); !isDone && this.#workMs < yieldAt; ) {
        isDone = steps.next().done === true
        const now = this.#clock.mono()
        this.#workMs += now - last
        last = now
      }
    }
  }

  /** Oldest sample first. */
  #due(running: readonly MeteredInstance[]): readonly MeteredInstance[] {
    const now = this.#clock.mono()
    const sampledAt = ({ id }: MeteredInstance): number => this.#samples.get(id)?.at ?? -1
    return running
      .filter(({ id, cpuSeconds }) => {
        const last = this.#samples.get(id)
        return !last || last.cpuSeconds !== cpuSeconds || now - last.at >= maxIdleAgeMs
      })
      .sort((a, b) => sampledAt(a) - sampledAt(b))
  }

  *#sampleAll(due: readonly MeteredInstance[]): Steps<void> {
    const tables: Tables = new Map()
    let stopAt: number | undefined
    for (const instance of due) {
      this.#samples.set(instance.id, yield* this.#sample(instance, tables))
      yield
      // The budget starts after the first instance, which pays for a socket table that others may share.
      stopAt ??= this.#workMs + budgetMs
      if (this.#workMs >= stopAt) return
    }
  }

  *#sample({ id, pids, cpuSeconds }: MeteredInstance, tables: Tables): Steps<Sample> {
    const ports = new Set(this.#samples.get(id)?.ports)
    const descriptors = yield* descriptorsOf(pids)
    const counts = descriptors && {
      openFiles: descriptors.files,
      connections:
        descriptors.sockets.size === 0
          ? 0
          : outgoing(descriptors.sockets, yield* tableOf(pids, tables), ports),
    }
    return { at: this.#clock.mono(), cpuSeconds, counts, ports }
  }
}

function* tableOf(pids: readonly number[], tables: Tables): Steps<SocketTable | undefined> {
  for (const pid of pids) {
    const namespace = networkNamespaceOf(pid)
    if (namespace === undefined) continue
    if (!tables.has(namespace)) tables.set(namespace, yield* socketTableOf(pid))
    return tables.get(namespace)
  }
  return undefined
}

/** Adds the ports on which these sockets listen to `ports`, and counts the connections from other ports. */
function outgoing(
  sockets: ReadonlySet<string>,
  table: SocketTable | undefined,
  ports: Set<string>,
): number | undefined {
  if (!table) return undefined
  const inodes = [...sockets]
  for (const port of inodes.flatMap((inode) => table.listening.get(inode) ?? [])) ports.add(port)
  return inodes.flatMap((inode) => table.connected.get(inode) ?? []).filter((port) => !ports.has(port)).length
}
