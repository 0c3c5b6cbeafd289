import { existsSync, globSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { becomesTrue } from "../../src/testing/wait.ts"
import { kill } from "../../src/tools/demo/on-interruption.ts"
import { removeCgroup } from "../../test/support/cgroups.ts"
import type { Job } from "./job.ts"

/**
 * Gives a job a share of the CPU that follows from its workers. Linux otherwise shares the CPU among sessions, so a
 * job that starts many daemons starves one that serves traffic. This needs root and the CPU cgroups of version 1;
 * elsewhere the command stays as it is. Disposal kills whatever the job has left running in its cgroup.
 */
export function withCpuShare({ command, workers }: Job): AsyncDisposable & Pick<Job, "command"> {
  const cgroup = createCgroup()
  if (cgroup === undefined) return { command, [Symbol.asyncDispose]: async () => undefined }
  writeFileSync(join(cgroup, "cpu.shares"), String(1_024 * workers))
  return {
    command: ["sh", "-c", 'echo $$ >"$0" && exec "$@"', join(cgroup, "cgroup.procs"), ...command],
    async [Symbol.asyncDispose]() {
      await becomesTrue(() => {
        for (const file of globSync(`${cgroup}/**/cgroup.procs`))
          for (const pid of readFileSync(file, "utf8").match(/[1-9]\d*/g) ?? []) kill(Number(pid))
        removeCgroup(cgroup)
        return !existsSync(cgroup)
      }, 10_000)
    },
  }
}

/** It is below the cgroup of this process, whose limits therefore still apply. */
function createCgroup(): string | undefined {
  try {
    const own = /^\d+:cpu(?:,cpuacct)?:(.*)/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1]
    return own && mkdtempSync(join("/sys/fs/cgroup/cpu", own, "immunity-job-"))
  } catch {
    return undefined
  }
}
