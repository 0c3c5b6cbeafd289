import type { Difference } from "../../../core/state/events.ts"
import type { RunningInstance } from "../../../ports/compute.ts"
import type { Container } from "../../../ports/containers.ts"
import { DescriptorMeter, type MeteredInstance } from "../descriptor-meter.ts"
import { type Process, processesByNamespace } from "../docker/namespaces.ts"
import { MemoryMeter } from "../memory-meter.ts"
import { proportionalBytes } from "../proc.ts"
import type { GroupContext, Seen } from "./group.ts"
import type { GroupRecord, Member } from "./records.ts"

type Reading = Pick<
  RunningInstance,
  "memory" | "cpuSeconds" | "openFiles" | "connections" | "differences"
> & {
  /** False once the processes of a container are gone, which its engine reports later. */
  readonly isAlive: (container: Container) => boolean
}

/** Reads from /proc what the containers of a group use together, and what has entered them from outside. */
export class GroupMeter {
  readonly #context: Pick<GroupContext, "clock" | "healthCommands">
  readonly #memory: MemoryMeter
  readonly #descriptors: DescriptorMeter
  #metered = new Map<string, MeteredInstance>()
  /** The first processes that have been seen. Without root, none ever is. */
  #visible = new Set<number | undefined>()

  constructor(context: Pick<GroupContext, "clock" | "healthCommands">) {
    this.#context = context
    this.#memory = new MemoryMeter(context.clock, (pid) => proportionalBytes(pid, ["Pss_Anon", "Pss_Shmem"]))
    this.#descriptors = new DescriptorMeter(context.clock)
  }

  /** Takes one look at the machine's processes, for all groups. */
  read(): (record: GroupRecord, seen: Seen) => Reading {
    const [namespaces, metered, wasVisible] = [processesByNamespace(), this.#metered, this.#visible]
    void this.#descriptors.refresh(() => [...metered.values()])
    ;[this.#metered, this.#visible] = [new Map(), new Set()]
    return ({ about: { instance: id }, members, phase, hasSession }, seen) => {
      const parts = members.map((member) => {
        const container = seen.get(member.name)
        const processes = namespaces.of(container?.pid)
        if (processes.length > 0 || wasVisible.has(container?.pid)) this.#visible.add(container?.pid)
        return { member, container, processes }
      })
      const all = parts.flatMap(({ processes }) => processes)
      const own = all.filter(({ entered }) => !entered)
      this.#metered.set(id, { id, pids: own.map(({ pid }) => pid), cpuSeconds: cpuOf(own) })
      const { openFiles, connections } = this.#descriptors.countsOf(id) ?? {}
      return {
        memory: all.length > 0 ? this.#memory.bytesOf(all) : undefined,
        cpuSeconds: all.length > 0 ? cpuOf(all) : undefined,
        ...{ openFiles, connections },
        differences:
          phase === "ready" && !hasSession
            ? parts.flatMap(({ member, container, processes }) =>
                this.#differences(member, container, processes),
              )
            : [],
        isAlive: ({ pid }) => !wasVisible.has(pid) || namespaces.of(pid).length > 0,
      }
    }
  }

  /** The files are not compared, because Compose lets a container change them. */
  #differences(
    member: Member,
    container: Container | undefined,
    processes: readonly Process[],
  ): readonly Difference[] {
    if (container?.state !== "running") return []
    const entered = processes.filter((process) => process.entered)
    // Its health check enters from outside too.
    const strangers = entered.slice(this.#context.healthCommands.countIn(member.container))
    return [
      ...strangers.map(({ name }) => ({ path: `process ${name} in ${member.name}`, what: "added" as const })),
      ...(container.memoryLimit === (member.memory || undefined)
        ? []
        : [{ path: `the memory limit of ${member.name}`, what: "changed" as const }]),
    ]
  }
}

const cpuOf = (processes: readonly Process[]): number =>
  processes.reduce((sum, one) => sum + one.cpuSeconds, 0)
