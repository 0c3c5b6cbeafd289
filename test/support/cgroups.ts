import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"

/** The root of this machine's cgroups of version 2. */
export const cgroups = ["/sys/fs/cgroup/unified", "/sys/fs/cgroup"].find((at) =>
  existsSync(`${at}/cgroup.controllers`),
)

/** One in each hierarchy of version 1, below that of this process, whose limits therefore still apply. */
export const createVersion1Cgroups = (name: string): readonly string[] =>
  [...readFileSync("/proc/self/cgroup", "utf8").matchAll(/^\d+:(?:name=)?([^:]+):(.*)/gm)].map(
    ([, controller = "", own = ""]) => {
      const path = join("/sys/fs/cgroup", controller, own, name)
      mkdirSync(path)
      for (const file of controller === "cpuset" ? ["cpuset.cpus", "cpuset.mems"] : [])
        writeFileSync(join(path, file), readFileSync(join(dirname(path), file)))
      return path
    },
  )

export function removeCgroup(path: string): void {
  for (const entry of readdirSync(path, { withFileTypes: true }))
    if (entry.isDirectory()) removeCgroup(join(path, entry.name))
  rmdirSync(path)
}
