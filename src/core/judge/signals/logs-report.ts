import { sumOf } from "../../model/counts.ts"
import { alphaShareOf } from "../../model/false-alarms.ts"
import type { Finding } from "../../model/finding.ts"
import { countOfNoun, formatCount } from "../../model/format-numbers.ts"
import { signalTable } from "../../model/signal-table.ts"
import { thresholds } from "../../model/thresholds.ts"
import type { Detector } from "./detector.ts"

/** Lines per request below which a new error does not stop a release. */
const minRate = 0.01
/** One failed request may log the same error in several layers. */
const linesPerFailure = 3

export const logsReport: Detector = ({ logs }, { alpha }) => {
  const { requests, repeatedFailures, maxLogE } = logs
  if (maxLogE === undefined)
    return {
      findings: [],
      coverage: "unavailable",
      summary: "the logs of both releases could not be compared",
    }
  const errors = [...logs.errors.values()]
  // An error that replaces one of the baseline's was only reworded.
  const reworded = 2 * sumOf(errors, ({ canary, expected }) => (canary === 0 ? expected : 0))
  const tolerated = minRate * requests.canary + reworded + linesPerFailure * repeatedFailures
  const findings = [...logs.errors].flatMap(
    ([signature, { canary, baseline, logE }], i): readonly Finding[] => {
      if (canary <= tolerated || logE < Math.log(thresholds.evidence.hint)) return []
      const logEvidence = logE + Math.log(alphaShareOf(i))
      return [
        {
          endpoint: "",
          path: `log ${signature}`,
          severity: signalTable.log_errors.rules.newError.severity,
          strength: logEvidence >= -Math.log(alpha) ? "proven" : "hint",
          because:
            `"${signature}" was logged ${formatCount(canary)} times in ${formatCount(requests.canary)} requests ` +
            `(baseline ${formatCount(baseline)} in ${formatCount(requests.baseline)})`,
          counts: { canary, baseline },
          logEvidence,
        },
      ]
    },
  )
  const lines = {
    canary: sumOf(errors, ({ canary }) => canary),
    baseline: sumOf(errors, ({ baseline }) => baseline),
  }
  const counted = `${countOfNoun(lines.canary, "error line")} (baseline ${formatCount(lines.baseline)})`
  const isChecked = maxLogE >= -Math.log(alpha * alphaShareOf(0))
  return {
    findings,
    coverage: isChecked ? "checked" : "too-little-data",
    summary: isChecked
      ? `no frequent new error found in ${counted}`
      : `${counted}, in too short a time for a proof`,
    figures: {
      unit: "1",
      canary: { value: lines.canary, samples: requests.canary },
      baseline: { value: lines.baseline, samples: requests.baseline },
    },
  }
}
