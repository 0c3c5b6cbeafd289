import type { Sides, SignalData } from "../../model/signals.ts"
import { formatCount } from "../format-numbers.ts"
import { alphaShareOf, type Change, hint, type Regression, type SignalResult } from "./regression.ts"

export type LogsState = {
  readonly requests: Sides<number>
  readonly repeatedFailures: number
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
/** Lines per request below which a new error does not stop a release. */
const minRate = 0.01
/** One failed request may log the same error in several layers. */
const linesPerFailure = 3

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
    errors,
  }
}

const sumOf = ({ errors }: LogsState, of: (error: LoggedError) => number): number =>
  [...errors.values()].reduce((all, error) => all + of(error), 0)

/** The lines of one error that do not stop a release. */
function toleratedLines(state: LogsState): number {
  // An error that replaces one of the baseline's was only reworded.
  const reworded = 2 * sumOf(state, ({ canary, expected }) => (canary === 0 ? expected : 0))
  return minRate * state.requests.canary + reworded + linesPerFailure * state.repeatedFailures
}

export function doubtedLogErrors(state: LogsState): readonly Change[] {
  const tolerated = toleratedLines(state)
  return [...state.errors].flatMap(([signature, { canary, logE }]) =>
    canary > tolerated && logE >= hint ? { endpoint: "", path: `log ${signature}` } : [],
  )
}

export function logsResult(state: LogsState, alpha: number): SignalResult {
  const { errors, requests } = state
  const tolerated = toleratedLines(state)
  const regressions = [...errors].flatMap(
    ([signature, { canary, baseline, logE }], i): readonly Regression[] => {
      const logEvidence = logE + Math.log(alphaShareOf(i))
      if (canary <= tolerated || logEvidence < -Math.log(alpha)) return []
      const because =
        `"${signature}" was logged ${formatCount(canary)} times in ${formatCount(requests.canary)} requests ` +
        `(baseline ${formatCount(baseline)} in ${formatCount(requests.baseline)})`
      const counts = { canary, baseline }
      return [
        {
          endpoint: "",
          path: `log ${signature}`,
          because,
          counts,
          isProven: true,
          isClear: false,
          logEvidence,
        },
      ]
    },
  )
  const lines = {
    canary: sumOf(state, ({ canary }) => canary),
    baseline: sumOf(state, ({ baseline }) => baseline),
  }
  return {
    unit: "1",
    canary: { value: lines.canary, samples: requests.canary },
    baseline: { value: lines.baseline, samples: requests.baseline },
    regressions,
    summary: `no frequent new error found in ${formatCount(lines.canary)} error lines (baseline ${formatCount(lines.baseline)})`,
  }
}
