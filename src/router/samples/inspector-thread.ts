import { parentPort } from "node:worker_threads"
import { inspect } from "./inspect.ts"
import type { Sample, SampleTraits } from "./sample.ts"

/** The reply to each sample, in order. */
export type Reply = { readonly found: SampleTraits; readonly cpuMs: number }

parentPort?.on("message", (sample: Sample) => {
  const before = process.threadCpuUsage()
  const found = inspect(sample)
  const { user, system } = process.threadCpuUsage(before)
  parentPort?.postMessage({ found, cpuMs: (user + system) / 1_000 } satisfies Reply)
})
