import { parentPort } from "node:worker_threads"
import { inspect } from "./inspect.ts"
import type { Findings, Sample } from "./sample.ts"

/** The reply to each sample, in order. */
export type Reply = { readonly findings: Findings; readonly cpuMs: number }

parentPort?.on("message", (sample: Sample) => {
  const before = process.threadCpuUsage()
  const findings = inspect(sample)
  const { user, system } = process.threadCpuUsage(before)
  parentPort?.postMessage({ findings, cpuMs: (user + system) / 1_000 } satisfies Reply)
})
