import type { GroupSpec } from "../core/state/effects.ts"
import type { GroupFacts, InstanceFacts } from "../core/state/input.ts"

type Group = { spec: GroupSpec; size: number; created: number; members: readonly InstanceFacts[] }

/** A platform whose members are ready at once, for tests of the core. */
export class MemoryPlatform {
  /** Members that a lower size removed, although Immunity had not drained them. */
  readonly undrained: string[] = []
  readonly #groups = new Map<string, Group>()

  specOf(id: string): GroupSpec | undefined {
    return this.#groups.get(id)?.spec
  }

  apply(spec: GroupSpec): void {
    const group = this.#groups.get(spec.id) ?? { spec, size: spec.size, created: 0, members: [] }
    this.#groups.set(spec.id, group)
    if (group.spec.revision !== spec.revision) group.size = spec.size
    group.spec = spec
    group.members = group.members.filter(({ instance }) => !spec.without.includes(instance))
    this.undrained.push(...group.members.slice(group.size).map(({ instance }) => instance))
    this.resize(spec.id, group.size)
  }

  remove(id: string): void {
    this.#groups.delete(id)
  }

  resize(id: string, size: number): void {
    const group = this.#groups.get(id)
    if (!group) throw new Error(`there is no group ${id}, only ${[...this.#groups.keys()].join(", ")}`)
    const created = (): InstanceFacts => ({
      instance: `${id}-m${++group.created}`,
      group: id,
      state: "ready",
      address: `10.0.0.${group.created}:8080`,
      exit: undefined,
      differences: [],
    })
    group.size = size
    group.members = Array.from({ length: size }, (_, index) => group.members[index] ?? created())
  }

  evict(member: string): void {
    for (const [id, group] of this.#groups) {
      group.members = group.members.filter(({ instance }) => instance !== member)
      this.resize(id, group.size)
    }
  }

  change(member: string, facts: Partial<InstanceFacts>): void {
    for (const group of this.#groups.values())
      group.members = group.members.map((one) => (one.instance === member ? { ...one, ...facts } : one))
  }

  observe(): { readonly groups: readonly GroupFacts[]; readonly members: readonly InstanceFacts[] } {
    return {
      groups: [...this.#groups].map(([id, { spec, size }]) => ({ id, revision: spec.revision, size })),
      members: [...this.#groups.values()].flatMap(({ members }) => members),
    }
  }
}
