import { actionFor } from "../decision/decide-action.ts"
import { judgementOf } from "../findings/judgement.ts"
import type { Finding, Judgement, Report } from "../model/finding.ts"
import type { Action } from "../model/policy.ts"
import { historyName, historySignal } from "../model/signal-table.ts"
import { type Assessment, isRate } from "../model/symptom.ts"
import { isHeldForHarm, type Rollout } from "../state/rollout.ts"
import { usageSuspicionOf } from "../state/suspicion.ts"

/** The `history` signal during a rollout. It keeps the window open while the region looks worse than before. */
export const judgeHistory = (rollout: Rollout, assessment: Assessment = {}): Judgement | undefined => {
  const report = reportOf(rollout, assessment)
  return report && judgementOf(historyName, report, [])
}

function reportOf(rollout: Rollout, assessment: Assessment): Report | undefined {
  const { suspicion, dismissed } = rollout
  const { symptom, hint, isPending, comparison } = assessment
  const waitFor = (because: string): Report => reportWith({ strength: "suspected", isPending: true, because })
  const worse = (because: string, isAwaited: boolean): Report =>
    isAwaited
      ? waitFor(`worse than before the release: ${because}`)
      : { findings: [], coverage: "unavailable", summary: `the region is already failing: ${because}` }
  if (suspicion?.step === "retrial")
    return waitFor(`checking whether this returns with the release: ${suspicion.symptom.because}`)
  if (usageSuspicionOf(rollout) && suspicion)
    return suspicion.step === "reported"
      ? { findings: [], coverage: "unavailable", summary: `unconfirmed: ${suspicion.symptom.because}` }
      : waitFor(`comparing the affected clients on both releases: ${suspicion.symptom.because}`)
  if (suspicion?.step === "restart" || suspicion?.step === "swap" || suspicion?.step === "recheck")
    return waitFor(`checking whether the release causes this: ${suspicion.symptom.because}`)
  // A report without a hold lets the rollout continue, as for a hotfix.
  if (suspicion) return worse(suspicion.symptom.because, isHeldForHarm(rollout))
  if (isPending)
    return waitFor("waiting for the first measurement of the region since the control plane took over")
  // A canary that is better than a failing baseline is the way out.
  const isBaselineOnly = symptom && isRate(symptom) && symptom.affects === "baseline"
  if (symptom) return worse(symptom.because, !isBaselineOnly && !dismissed?.includes(symptom.kind))
  return hint === undefined ? comparison && { ...comparison, findings: [] } : worse(hint, !dismissed)
}

/** The decision table's action for a symptom that the release is proven to cause. */
export function actionForHarm(
  { policy }: Pick<Rollout, "policy">,
  severity: Finding["severity"] = "failure",
): Action {
  const { verdicts } = judgementOf(historyName, reportWith({ strength: "proven", severity, because: "" }), [])
  return actionFor(policy.decisions, verdicts).action
}

const reportWith = (finding: Pick<Finding, "strength" | "because"> & Partial<Finding>): Report => ({
  findings: [
    {
      ...historySignal.rules.harm,
      endpoint: "",
      counts: { canary: 0, baseline: 0 },
      logEvidence: 0,
      ...finding,
    },
  ],
  coverage: "checked",
  summary: "",
})
