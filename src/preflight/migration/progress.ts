import { formatDuration } from "../../core/model/durations.ts"
import type { Duration } from "../../core/model/time.ts"

/** A moment at which a command was working, and the CPU time that it had used by then. */
export type Progress = { readonly at: number; readonly cpuSeconds: number }

/** A command that waits for a host on the network would otherwise use up its whole timeout. */
const maxIdle: Duration = 120_000

/** Health checks and retries use less than this within `maxIdle`, and a start that compiles assets uses more. */
const workingCpuSeconds = 3

/** The CPU time is that of the running processes, so it falls when one step of a script has ended. */
export function latestProgress(known: Progress | undefined, now: Progress, usesDatabase: boolean): Progress {
  const isWorking = !known || usesDatabase || Math.abs(now.cpuSeconds - known.cpuSeconds) >= workingCpuSeconds
  return isWorking ? now : known
}

/** Why the command is stopped, as a clause that continues "the command"; undefined while it may go on. */
export const whyStalled = ({ at }: Progress, now: number): string | undefined =>
  now - at > maxIdle ? `used neither a database nor the CPU for ${formatDuration(maxIdle)}` : undefined
