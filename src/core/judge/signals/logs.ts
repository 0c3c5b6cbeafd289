import type { Sides, SignalData } from "../../model/signals.ts"

export type LogsState = {
  readonly requests: Sides<number>
  readonly repeatedFailures: number
  /** The evidence against an error that only the canary had logged in every interval; absent before the first. */
  readonly maxLogE?: number
  /** By signature, in the order in which they were found. */
  readonly errors: ReadonlyMap<string, LoggedError>
}

type LoggedError = Sides<number> & {
  /** The lines that the canary would have logged at the baseline's rate. */
  readonly expected: number
  readonly logE: number
}

export const noLogs: LogsState = {
  requests: { canary: 0, baseline: 0 },
  repeatedFailures: 0,
  errors: new Map(),
}

const maxErrors = 1_000
/** The bet on an error that only one side logged in an interval: that this side is the canary. */
const bet = 0.98

/** The state after one more interval. An interval is one piece of evidence, however many lines it has. */
export function observeLogs(
  past: LogsState,
  { canary, baseline }: Extract<SignalData, { kind: "logs" }>,
): LogsState {
  // An error follows either requests or instances, so the larger share is assumed.
  const share = Math.min(
    bet,
    Math.max(
      canary.requests / Math.max(1, canary.requests + baseline.requests),
      canary.instances / (canary.instances + baseline.instances),
    ),
  )
  const errors = new Map(past.errors)
  for (const signature of Object.keys({ ...baseline.errors, ...canary.errors }).sort()) {
    if (!errors.has(signature) && errors.size >= maxErrors) continue
    const known = errors.get(signature) ?? { canary: 0, baseline: 0, expected: 0, logE: 0 }
    const onBaseline = baseline.errors[signature] ?? 0
    errors.set(signature, {
      canary: known.canary + (canary.errors[signature] ?? 0),
      baseline: known.baseline + onBaseline,
      expected: known.expected + (onBaseline * share) / (1 - share),
      logE: known.logE + Math.log(onBaseline > 0 ? (1 - bet) / (1 - share) : bet / share),
    })
  }
  return {
    requests: {
      canary: past.requests.canary + canary.requests,
      baseline: past.requests.baseline + baseline.requests,
    },
    repeatedFailures: past.repeatedFailures + canary.repeatedFailures,
    maxLogE: (past.maxLogE ?? 0) + Math.log(bet / share),
    errors,
  }
}
