import type { Counts, Sides } from "../../model/signals.ts"
import type { Instant } from "../../model/time.ts"
import { graceTime, recheckTime } from "../cold-start.ts"
import { count, responseTimes, responseTimesFromASecond } from "./endpoint-checks.ts"
import type { Regression } from "./regression.ts"

/** The slowdown of an endpoint that cold instances explain at this time. */
export type ColdAllowance = { readonly at: Instant; readonly slowdown: "none" | "under-a-second" | "any" }

/** `coldMs`: the highest latency that the metrics currently put down to cold instances, or 0. */
export function coldAllowance(at: Instant, judgedSince: Instant, coldMs: number): ColdAllowance {
  const isYoung = at < judgedSince + graceTime
  return { at, slowdown: coldMs >= 1_000 ? "any" : isYoung || coldMs > 0 ? "under-a-second" : "none" }
}

/** A slowdown that was put down to cold instances. */
export type Excused = { readonly at: Instant; readonly regression: Regression }

/** Requests that hang are a clear failure, which no start explains. */
export const isSlowdown = ({ path, isClear }: Regression): boolean => path === "latency" && !isClear

/** `canary`: the endpoint's counts. A few very slow requests are usual for a start. */
export const isExplained = (canary: Counts, { slowdown }: ColdAllowance): boolean =>
  slowdown === "any" ||
  (slowdown === "under-a-second" &&
    2 * count(canary, responseTimesFromASecond) < count(canary, responseTimes))

export const withoutResponseTimes = ({ canary, baseline }: Sides<Counts>): Sides<Counts> => ({
  canary: Object.fromEntries(Object.entries(canary).filter(([feature]) => !responseTimes.has(feature))),
  baseline,
})

/** Keeps the window open for as long as an excused slowdown needs to show again. */
export const pendingSlowdown = (excused: Excused | undefined, now: Instant): readonly Regression[] =>
  excused && now < excused.at + recheckTime
    ? [
        {
          ...excused.regression,
          isProven: false,
          isPending: true,
          logEvidence: 0,
          because: `${excused.regression.because} while new instances warm up; checking whether it levels off`,
        },
      ]
    : []
