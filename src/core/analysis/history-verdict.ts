import type { Assessment } from "../model/symptom.ts"
import type { Verdict } from "../model/verdict.ts"
import type { Rollout } from "../state/rollout.ts"

/** A verdict that keeps the window open while the region looks worse than before the release. */
export function historyVerdict(
  { suspicion, dismissed }: Rollout,
  assessment: Assessment = {},
): Verdict | undefined {
  const { symptom, doubt } = assessment
  const isOpen =
    symptom &&
    !dismissed?.includes(symptom.kind) &&
    (symptom.kind === "leak" || symptom.affects !== "baseline")
  const finding = isOpen ? symptom.because : dismissed ? undefined : doubt
  if (suspicion ? suspicion.step !== "retrial" : finding === undefined) return undefined
  const because = suspicion
    ? `checking whether this returns with the release: ${suspicion.symptom.because}`
    : `worse than before the release: ${finding}`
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
