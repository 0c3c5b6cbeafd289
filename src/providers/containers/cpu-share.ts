import type { JobPriority } from "../../ports/sandbox.ts"

/** A tenth of a container's default. Engines convert it for cgroups of version 2. */
export const lowCpuShares = 102

/** The part of a container's `HostConfig` that makes it yield a busy core. */
export const cpuShareFor = (priority: JobPriority | undefined): { readonly CpuShares?: number } =>
  priority === "low" ? { CpuShares: lowCpuShares } : {}
