import type { Counts, Sides } from "../../model/signals.ts"
import type { Instant } from "../../model/time.ts"
import { recheckTime } from "../cold-start.ts"
import { responseTimes, responseTimesFromASecond } from "./endpoint-checks.ts"
import type { Regression } from "./regression.ts"

/** The slowdown of an endpoint that cold instances explain at this time. */
export type ColdAllowance = { readonly at: Instant; readonly slowdown: "none" | "under-a-second" | "any" }

/** A slowdown that was put down to cold instances. */
export type Excused = { readonly at: Instant; readonly regression: Regression }

/** Requests that hang are a clear failure, which no start explains. */
export const isSlowdown = ({ path, isClear }: Regression): boolean => path === "latency" && !isClear

/** `canary`: the endpoint's counts. A few very slow requests are usual for a start. */
export function isExplained(canary: Counts, { slowdown }: ColdAllowance): boolean {
  const count = (features: ReadonlySet<string>): number =>
    Object.entries(canary).reduce((sum, [feature, n]) => (features.has(feature) ? sum + n : sum), 0)
  return (
    slowdown === "any" ||
    (slowdown === "under-a-second" && 2 * count(responseTimesFromASecond) < count(responseTimes))
  )
}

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
