import { memoryNeeded, serviceMemory } from "../../../core/model/job-memory.ts"
import { megabyte } from "../../../lib/free-memory.ts"

/** In bytes. `group` and `workers` are what a trial has measured. */
export type Footprint = { readonly group: number; readonly workers: number; readonly services: number }

/** What fits beside production's one instance. */
export type Sizing = {
  /** A new release can start beside the previous one. */
  readonly overlaps: boolean
  /** The previous release can keep running after a rollout. */
  readonly keepsPrevious: boolean
  readonly hasSandbox: boolean
}

/** For a product that was not measured. */
export const usualContainer = 150 * megabyte
/** An application grows once it has users. */
const growth = 1.5

/** `free`: the memory that the server has for this application. A build must always find room. */
export function sizingFor({ group, workers, services }: Footprint, free: number): Sizing {
  const region = (groups: number): number => growth * (groups * group + workers) + services * serviceMemory
  const fits = (needed: number): boolean => needed + memoryNeeded("build") <= free
  return {
    overlaps: region(2) <= free,
    // During a rollout, the kept release is a third one.
    keepsPrevious: fits(region(3)),
    hasSandbox: fits(2 * region(3)),
  }
}
