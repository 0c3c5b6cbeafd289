// A scan costs more with every instance, so a server with many of them scans less often.
import type { RunPolicy } from "../../../core/model/policy.ts"
import type { Duration } from "../../../core/model/time.ts"

export const driftInterval = (instances: number): Duration => clamp(250 * instances, 1_000, 10_000)

/** Memory limits are enforced from this scan, so any limit keeps it frequent. */
export const usageInterval = (instances: readonly Pick<RunPolicy, "memory">[]): Duration =>
  clamp(instances.some(({ memory }) => memory !== undefined) ? 0 : 50 * instances.length, 450, 1_950)

const clamp = (value: number, min: number, max: number): number => Math.min(max, Math.max(min, value))
