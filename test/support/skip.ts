import { exit } from "../../src/lib/exit.ts"

/** For the fault campaign and benchmarks, which run outside Vitest: one that was asked for and could not run has not passed. */
export function reportSkipped(reason: string): void {
  process.stderr.write(`SKIPPED: ${reason}\n`)
  process.once("exit", (code) => {
    if (code === 0) process.exitCode = exit.skipped
  })
}
