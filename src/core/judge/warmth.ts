import { thresholds } from "../model/thresholds.ts"
import type { Duration } from "../model/time.ts"

/** How far an instance has come since its first request. */
export type Progress = { readonly age: Duration; readonly requests: number }

const { warmth } = thresholds

/** Whether any instance of this age may be cold, whatever its traffic. `warmup` is the region's own setting. */
export const isYoung = (age: Duration, warmup: Duration = 0): boolean => age < Math.max(warmth.time, warmup)

export const mayBeCold = ({ age, requests }: Progress, warmup?: Duration): boolean =>
  isYoung(age, warmup) || requests < warmth.requests

/** Whether memory that grew this much in this time may be a cache that is still filling. */
export const mayBeFilling = (time: Duration, megabytes: number): boolean =>
  time < warmth.cacheTime && megabytes < warmth.cacheSize

/** Whether a slowdown that was put down to a cold start this long ago has not had the time to show again. */
export const isRechecked = (elapsed: Duration): boolean => elapsed < warmth.recheck

/** The slowdown of an endpoint that cold instances explain. `usual`: up to `warmth.slowdown`. */
export type ColdSlowdown = "none" | "usual" | "any"

/** `explainedMs`: the highest latency that the metrics currently put down to cold instances, or 0. */
export const coldSlowdownAt = (age: Duration, explainedMs: number): ColdSlowdown =>
  explainedMs >= warmth.slowdown ? "any" : isYoung(age) || explainedMs > 0 ? "usual" : "none"

export const isExplained = (slowdown: ColdSlowdown, ms: number): boolean =>
  slowdown === "any" || (slowdown === "usual" && ms < warmth.slowdown)
