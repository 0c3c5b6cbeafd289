import { actionFor, stopsRelease } from "../decision/decide-action.ts"
import type { Draft } from "../evolve/draft.ts"
import type { Symptom } from "../model/symptom.ts"
import type { Duration } from "../model/time.ts"
import type { Verdict } from "../model/verdict.ts"
import { errorVerdict } from "../rollout/failing-baseline.ts"
import type { AnalysisFact } from "../state/input.ts"
import type { Decision, Rollout } from "../state/rollout.ts"
import { regionSuspicionOf } from "../state/suspicion.ts"
import { blameLate } from "./blame.ts"
import { restart } from "./fresh-instances.ts"
import { attribute, reportHarm, startExperiment } from "./suspicions.ts"

/** The shortest comparison that may clear a release, so that a cold kept pool has had time to warm up. */
const minDuration: Duration = 60_000

const recordEvery: Duration = 15_000

/** Acts on the judge's verdicts about the stable release and the kept one. */
export function handleComparison(draft: Draft, fact: AnalysisFact): void {
  const rollout = draft.rollout(fact.rollout)
  const suspicion = rollout && regionSuspicionOf(rollout)
  if (!rollout || suspicion?.step !== "comparison") return
  const { number, evaluations, lastEvaluation } = rollout
  const { symptom, since } = suspicion
  const { stage, verdicts, evidence, observed } = fact
  if (fact.comparedSince !== undefined && fact.comparedSince < since) return
  const decision = decisionFrom(rollout, symptom, fact)
  if (decision.action === "rollback" && symptom.kind === "errors" && rollout.restartedAt === undefined) {
    const because = "the previous release did better, so both are compared again on fresh instances"
    startExperiment(draft, rollout, "restart", symptom, because)
    return restart(draft, rollout)
  }
  const recordedAt = lastEvaluation?.stage === stage && lastEvaluation.at >= since ? lastEvaluation.at : 0
  if (decision.action === "extend" && draft.at - recordedAt < recordEvery) return
  const evaluation = { number: evaluations + 1, at: draft.at, stage, verdicts, decision, evidence }
  draft.conclude({ type: "evaluated", rollout: number, observed, evaluation }, decision.because)
  if (decision.action === "hold")
    reportHarm(draft, rollout, symptom, attribute(rollout, symptom, decision.because))
  if (decision.action !== "rollback") return
  const finding = `${symptom.because}, and the previous release did better when it got traffic again (${decision.because})`
  blameLate(draft, rollout, symptom, finding, evidence)
}

/** `hold`: the kept release is no better. `extend`: it is too early to say. */
function decisionFrom(rollout: Rollout, symptom: Symptom, fact: AnalysisFact): Decision {
  const proofs = fact.verdicts.flatMap((verdict) => proofOf(rollout, symptom, verdict) ?? [])
  const { action, rule, because: proof } = actionFor(rollout.policy.decisions, proofs)
  // This only establishes the cause. The table is asked again for the harm itself.
  if (proofs.length > 0 && stopsRelease(action))
    return { action: "rollback", rule, because: proof, autonomy: "auto" }
  const shared = sharedFinding(rollout, symptom, fact)
  const because = shared ?? "comparing the release with the previous one"
  return { action: shared === undefined ? "extend" : "hold", rule: "watch", because, autonomy: "auto" }
}

/** The part of a verdict that shows the symptom. Any other difference between the releases has passed the rollout. */
function proofOf({ policy }: Rollout, symptom: Symptom, verdict: Verdict): Verdict | undefined {
  if (verdict.kind !== "worse") return undefined
  const [metricKind, path] =
    symptom.kind === "errors" ? ["error-proportion", "errors"] : ["latency-quantile", "latency"]
  const metric = policy.metrics.find(({ name }) => name === verdict.metric)
  if (metric) return metric.kind === metricKind ? verdict : undefined
  const endpoint = symptom.kind === "errors" ? symptom.endpoint : undefined
  const shown = verdict.paths?.find(
    (one) =>
      one.state === "proven" &&
      // Requests that hang end as errors.
      (one.path === path || one.variant === "hanging") &&
      (endpoint === undefined || one.endpoint === endpoint),
  )
  return shown && { ...verdict, critical: shown.structural, because: shown.because ?? verdict.because }
}

/** Open tabs and sessions stay on their release, so the kept one may get hardly any requests. */
const minRequests = 30

function isKeptAsSlow({ policy }: Rollout, verdicts: readonly Verdict[]): boolean {
  const latencies = verdicts.filter(({ metric }) =>
    policy.metrics.some(({ name, kind }) => name === metric && kind === "latency-quantile"),
  )
  return (
    latencies.length > 0 &&
    latencies.every(
      ({ canary: current, control: kept }) =>
        current && kept && kept.samples >= minRequests && kept.value >= 0.75 * current.value,
    )
  )
}

/** Says that the kept release is no better, once that is clear; undefined until then. */
function sharedFinding(
  rollout: Rollout,
  symptom: Symptom,
  { verdicts, observed }: AnalysisFact,
): string | undefined {
  const { canary: current, control: kept } = errorVerdict(rollout, verdicts) ?? {}
  if (!current || !kept) return undefined
  const isKeptFailing = kept.value * kept.samples >= 10
  if (isKeptFailing && kept.value > 0.1 + 2 * current.value)
    return "the previous release failed even more often"
  const isShared =
    symptom.kind === "errors"
      ? isKeptFailing && kept.value >= 0.75 * current.value
      : isKeptAsSlow(rollout, verdicts)
  return isShared && observed >= minDuration ? "the previous release was equally bad" : undefined
}
