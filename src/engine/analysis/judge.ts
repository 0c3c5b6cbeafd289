import {
  coldLatencyMs,
  type JudgeOptions,
  type JudgeState,
  observe,
  observeBaselineBefore,
  observeWarmUp,
  sourceBroken,
  startJudge,
  tryAgain,
  verdicts,
} from "../../core/judge/judge.ts"
import {
  calibrateKayenta,
  kayentaVerdicts,
  observeKayenta,
  startKayenta,
  tryKayentaAgain,
} from "../../core/judge/kayenta/judge.ts"
import type { Measurement } from "../../core/model/measurement.ts"
import type { Verdict } from "../../core/model/verdict.ts"
import type { JudgedBy } from "../../core/state/effects.ts"

/** A judge as a fold over closed intervals, in the order in which they were stored. */
export interface Judge {
  /** Names of the metrics that it judges; it throws on others. */
  readonly metrics: ReadonlySet<string>
  observe(measurement: Measurement): void
  /** Reads the warm-up, in which a healthy canary may be worse. */
  observeWarmUp(measurement: Measurement): void
  /**
   * Learns how instances differ, from when the baseline was a canary. Skips metrics that it does not judge.
   */
  observeBaselineBefore(measurement: Measurement): void
  /** Marks everything read so far as an earlier attempt. */
  tryAgain(): void
  verdicts(): readonly Verdict[]
  sourceBroken(): boolean
  /** The highest latency that it currently puts down to cold instances; 0 for none. */
  coldLatencyMs(): number
}

/** The built-in judge, or the one that the policy names. Kayenta needs a baseline. */
export function judgeFor({
  metrics,
  minSamples,
  compared,
  judge,
  harm,
  added,
  alpha,
  allowsColdStart,
  previousStarts,
  edition,
}: JudgedBy & Pick<JudgeOptions, "previousStarts" | "edition"> & { readonly compared: boolean }): Judge {
  const own = startJudge(metrics, {
    minSamples,
    solo: !compared,
    harm: harm === true,
    added,
    alpha,
    allowsColdStart: allowsColdStart && judge === undefined,
    previousStarts,
    edition,
  })
  const names = new Set(metrics.map(({ name }) => name))
  if (judge === undefined || !compared)
    return folding<JudgeState>(own, names, {
      observe,
      observeWarmUp,
      observeBaselineBefore,
      tryAgain,
      verdicts,
      sourceBroken,
      coldLatencyMs,
    })
  return folding(startKayenta(own, judge), names, {
    observe: observeKayenta,
    observeWarmUp: calibrateKayenta,
    observeBaselineBefore: (state) => state,
    tryAgain: tryKayentaAgain,
    verdicts: kayentaVerdicts,
    sourceBroken: (state) => sourceBroken(state.own),
    coldLatencyMs: () => 0,
  })
}

function folding<S>(
  first: S,
  metrics: ReadonlySet<string>,
  how: {
    readonly observe: (state: S, measurement: Measurement) => S
    readonly observeWarmUp: (state: S, measurement: Measurement) => S
    readonly observeBaselineBefore: (state: S, measurement: Measurement) => S
    readonly tryAgain: (state: S) => S
    readonly verdicts: (state: S) => readonly Verdict[]
    readonly sourceBroken: (state: S) => boolean
    readonly coldLatencyMs: (state: S) => number
  },
): Judge {
  let state = first
  return {
    metrics,
    observe(measurement) {
      state = how.observe(state, measurement)
    },
    observeWarmUp(measurement) {
      state = how.observeWarmUp(state, measurement)
    },
    observeBaselineBefore(measurement) {
      state = how.observeBaselineBefore(state, measurement)
    },
    tryAgain() {
      state = how.tryAgain(state)
    },
    verdicts: () => how.verdicts(state),
    sourceBroken: () => how.sourceBroken(state),
    coldLatencyMs: () => how.coldLatencyMs(state),
  }
}
