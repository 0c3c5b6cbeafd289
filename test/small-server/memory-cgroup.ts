import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { removeCgroup } from "../support/cgroups.ts"

const own = /^\d+:memory:(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1]
const parent = own === undefined ? undefined : join("/sys/fs/cgroup/memory", own)

/** Version 2 has no limits below a cgroup that contains processes, such as this one. */
export const noMemoryCgroup: string | undefined =
  process.getuid?.() === 0 && parent !== undefined
    ? undefined
    : "needs root, and a memory cgroup of version 1"

/** A memory limit without swap, below the cgroup of this process. It must be empty when it is disposed of. */
export class MemoryCgroup implements Disposable {
  /** Its path in each hierarchy. */
  readonly name = join(own ?? "", `immunity-test-${process.pid}`)
  readonly #dir = join(parent ?? "", `immunity-test-${process.pid}`)
  /** The prefix of a command that runs inside. */
  readonly enter: readonly string[] = [
    "sh",
    "-c",
    'echo $$ >"$0"; exec "$@"',
    join(this.#dir, "cgroup.procs"),
  ]

  constructor(bytes: number) {
    mkdirSync(this.#dir)
    for (const name of ["memory.limit_in_bytes", "memory.memsw.limit_in_bytes"])
      if (existsSync(join(this.#dir, name))) writeFileSync(join(this.#dir, name), String(bytes))
  }

  /** The bytes that the kernel cannot drop. */
  get used(): number {
    return this.#field("memory.stat", "total_rss") + this.#field("memory.stat", "total_shmem")
  }

  get kills(): number {
    return this.#field("memory.oom_control", "oom_kill")
  }

  #field(file: string, name: string): number {
    const text = readFileSync(join(this.#dir, file), "utf8")
    return Number(new RegExp(`^${name} (\\d+)`, "m").exec(text)?.[1])
  }

  [Symbol.dispose](): void {
    removeCgroup(this.#dir)
  }
}
