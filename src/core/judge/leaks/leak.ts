import type { Resource } from "../../model/history.ts"
import { thresholds } from "../../model/thresholds.ts"

/** A resource of one process over a period. */
export type Growth = {
  readonly amount: number
  /** Its lowest values in consecutive parts of the period, which is what garbage collection could not free. */
  readonly floors: readonly number[]
}

export const stepsOf = (floors: readonly number[]): readonly number[] =>
  floors.slice(1).map((floor, i) => floor - (floors[i] ?? 0))

/** Every part has added at least half of its share, unlike a single jump or a cache that is full. */
export const isSteady = ({ amount, floors }: Growth): boolean =>
  amount > 0 && stepsOf(floors).every((step, _, { length }) => step >= amount / (2 * length))

/** The needs of the previous release. Memory is in MB. */
export type Usual = {
  /** Its own growth over as long a time. */
  readonly growth: number
  /** Growth that is no surprise in a process of its size. */
  readonly headroom: number
}

/** Whether steady growth of this amount is a leak, during a rollout or after it. */
export const isLeak = (resource: Resource, amount: number, { growth, headroom }: Usual): boolean =>
  amount > thresholds.resources[resource] + Math.max(thresholds.resources.growth * growth, headroom)
