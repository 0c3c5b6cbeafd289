import type { Assessment } from "../model/symptom.ts"
import type { Verdict } from "../model/verdict.ts"
import { isHeldForHarm, type Rollout } from "../state/rollout.ts"

/** A verdict that keeps the window open while the region looks worse than before the release. */
export function historyVerdict(rollout: Rollout, assessment: Assessment = {}): Verdict | undefined {
  const because = concernAbout(rollout, assessment)
  if (because === undefined) return undefined
  return {
    metric: "history",
    kind: "unsure",
    pending: true,
    critical: false,
    because,
    unit: "1",
    logEvidence: 0,
    controlAlsoBad: false,
  }
}

function concernAbout(rollout: Rollout, { symptom, doubt, isPending }: Assessment): string | undefined {
  const { suspicion, dismissed } = rollout
  if (suspicion?.step === "retrial")
    return `checking whether this returns with the release: ${suspicion.symptom.because}`
  // A report without a hold lets the rollout continue, as for a hotfix.
  if (suspicion)
    return isHeldForHarm(rollout) ? `worse than before the release: ${suspicion.symptom.because}` : undefined
  if (isPending) return "waiting for the first measurement of the region since the control plane took over"
  if (!symptom)
    return doubt === undefined || dismissed ? undefined : `worse than before the release: ${doubt}`
  // A canary that is better than a failing baseline is the way out.
  const isBaselineOnly = symptom.kind !== "leak" && symptom.affects === "baseline"
  return isBaselineOnly || dismissed?.includes(symptom.kind)
    ? undefined
    : `worse than before the release: ${symptom.because}`
}
