import type { Measurement, Observation } from "../model/measurement.ts"
import type { MetricPolicy } from "../model/policy.ts"
import type { Tails } from "./histogram.ts"
import { readTails } from "./readings.ts"

/**
 * The observations of one interval. A healthy canary may be worse in the warm-up, so its margins are wider.
 */
export type ObservedInterval = {
  readonly canary: Observation | undefined
  readonly control: Observation | undefined
  readonly phase: "warming" | "judged"
  /** For a latency: both sides' histograms, parsed once because they are long. */
  readonly latencies?: Latencies | undefined
}

type Latencies = { readonly canary: Tails | undefined; readonly control: Tails | undefined }

/** The interval as this metric reads it. */
export const observedInterval = (
  { kind }: MetricPolicy,
  { canary, control: baseline }: Measurement,
  phase: ObservedInterval["phase"],
): ObservedInterval => ({
  canary,
  control: baseline,
  phase,
  latencies:
    kind === "latency-quantile" ? { canary: readTails(canary), control: readTails(baseline) } : undefined,
})

/**
 * The canary's numbers for display: those of the warm-up until judging begins, then only the judged ones.
 * `none`: the empty value.
 */
export function addForDisplay<Numbers, Now>(
  past: { readonly begun: boolean; readonly canary: Numbers },
  current: Now,
  phase: ObservedInterval["phase"],
  add: (past: Numbers, current: Now) => Numbers,
  none: Numbers,
): Numbers {
  if (phase === "warming") return past.begun ? past.canary : add(past.canary, current)
  return add(past.begun ? past.canary : none, current)
}

/** Whether judging has begun after an interval of this phase. */
export const hasBegun = (past: { readonly begun: boolean }, phase: ObservedInterval["phase"]): boolean =>
  past.begun || phase === "judged"

/** Whether an interval belongs to the warm-up before anything was judged. */
export const isInitialWarmUp = (
  past: { readonly begun: boolean },
  phase: ObservedInterval["phase"],
): boolean => phase === "warming" && !past.begun
