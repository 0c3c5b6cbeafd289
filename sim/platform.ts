import type { GroupSpec } from "../src/core/state/effects.ts"
import type { AgentGroup } from "../src/ports/agent.ts"
import type { SimInstance } from "./instance.ts"

type SimGroup = { readonly app: string; epoch: number; spec: GroupSpec; size: number; created: number }

type Host = {
  readonly instances: ReadonlyMap<string, SimInstance>
  readonly launch: (app: string, spec: GroupSpec, id: string) => void
  readonly stop: (id: string) => void
  /** Removes an instance without draining it. */
  readonly evict: (id: string) => void
}

/** A model of a platform that keeps groups at their size, such as Kubernetes. */
export class Platform {
  readonly groups = new Map<string, SimGroup>()
  /** Whether an autoscaler has changed any size. */
  hasAutoscaled = false
  readonly #host: Host

  constructor(host: Host) {
    this.#host = host
  }

  membersOf(group: string): readonly SimInstance[] {
    return [...this.#host.instances.values()].filter((one) => one.group === group && !one.stopped)
  }

  apply({ app, epoch }: { readonly app: string; readonly epoch: number }, spec: GroupSpec): void {
    const group = this.groups.get(spec.id) ?? {
      app,
      epoch,
      spec,
      size: spec.size,
      created: this.#host.instances.size,
    }
    this.groups.set(spec.id, group)
    if (spec.revision !== group.spec.revision) group.size = spec.size
    group.spec = spec
    group.epoch = epoch
    for (const id of spec.without) this.#host.stop(id)
    this.converge()
  }

  remove(id: string): void {
    for (const { spec } of this.membersOf(id)) this.#host.stop(spec.id)
    this.groups.delete(id)
  }

  /** Changes the size of one group that serves traffic, within the bounds that Immunity set. */
  autoscale(pick: number): void {
    const serving = [...this.groups.values()].filter(({ spec }) => spec.serves)
    const group = serving[pick % Math.max(1, serving.length)]
    if (!group) return
    group.size = group.spec.min + (pick % 3)
    this.hasAutoscaled = true
    this.converge()
  }

  /** Creates missing members, and evicts the newest of too many. */
  converge(): void {
    for (const [id, group] of this.groups) {
      const members = this.membersOf(id)
      for (const { spec } of members.slice(group.size)) this.#host.evict(spec.id)
      for (let count = members.length; count < group.size; count++)
        this.#host.launch(group.app, group.spec, `${id}-m${++group.created}`)
    }
  }

  observe(): readonly AgentGroup[] {
    return [...this.groups].map(([id, { app, spec, size }]) => ({ id, app, revision: spec.revision, size }))
  }
}
