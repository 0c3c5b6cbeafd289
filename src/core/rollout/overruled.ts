import { historyName } from "../model/signal-table.ts"
import type { Assessment, Symptom } from "../model/symptom.ts"
import { type DifferingPath, type Verdict, worthWaiting } from "../model/verdict.ts"
import { acceptEntry } from "../responses/accepted.ts"
import { crashCount } from "../state/crashes.ts"
import type { Overruled, OverruledMetric } from "../state/overruled.ts"
import { type Rollout, underway } from "../state/rollout.ts"

/** What an operator overrules by declining the rollout's proposal now, together with earlier such answers. */
export function evidenceToOverrule(rollout: Rollout): Overruled {
  const { phase, overruled: before, lastEvaluation, suspicion } = rollout
  const { verdicts = [], decision } = lastEvaluation ?? {}
  const rule = phase.name === "holding" ? phase.hold.rule : undefined
  // The same harm is often proven by one metric while another one still suspects it.
  const found = verdicts.filter(
    (verdict) =>
      (verdict.kind === "worse" || (verdict.kind === "unsure" && verdict.logEvidence >= worthWaiting)) &&
      verdict.metric !== historyName &&
      !isOverruled(rollout, verdict),
  )
  const earlier = before?.metrics ?? []
  const isByRuleAlone = rule !== undefined && rule === decision?.rule && found.every(isUnproven)
  const active = underway(phase)
  const failed = active?.name === "verifying" ? active.tests.filter(({ passed }) => passed === false) : []
  // Any other harm that the region's history shows is a suspicion, and is dismissed as one.
  const isLeak = rule === historyName && !suspicion
  return {
    metrics: [
      ...earlier.filter(({ metric }) => !found.some((verdict) => verdict.metric === metric)),
      ...found.map((verdict) => overrule(verdict, knownOf(rollout, verdict.metric))),
    ],
    rules: [...new Set([...(before?.rules ?? []), ...(isByRuleAlone ? [rule] : [])])],
    crashes: crashCount(rollout),
    tests: [...new Set([...(before?.tests ?? []), ...failed.map(({ name }) => name)])],
    ...((isLeak || before?.leak) && { leak: true }),
  }
}

const isUnproven = ({ kind }: Verdict): boolean => kind !== "worse"

const knownOf = ({ overruled }: Rollout, name: string): OverruledMetric | undefined =>
  overruled?.metrics.find(({ metric }) => metric === name)

const overrule = (verdict: Verdict, before: OverruledMetric | undefined): OverruledMetric => ({
  metric: verdict.metric,
  critical: verdict.critical || (verdict.paths ?? []).some(({ structural }) => structural),
  graverFrom: graverFrom(verdict),
  changes: [...new Set([...(before?.changes ?? []), ...(verdict.paths ?? []).map(acceptEntry)])],
})

/** Twice the present distance from the baseline, or halfway to the worst possible value if that is less. */
function graverFrom({ canary, control: baseline, unit }: Verdict): number | undefined {
  if (!canary || !baseline || canary.value === baseline.value) return undefined
  const distance = Math.abs(canary.value - baseline.value)
  const ceiling = unit === "%" ? 1 - baseline.value : Number.POSITIVE_INFINITY
  const worst = canary.value < baseline.value ? baseline.value : ceiling
  return distance < worst ? Math.min(2 * distance, (distance + worst) / 2) : undefined
}

/** Whether a verdict shows nothing beyond what an operator has overruled. */
export function isOverruled(rollout: Rollout, verdict: Verdict): boolean {
  const known = knownOf(rollout, verdict.metric)
  if (!known || verdict.kind !== "worse") return known !== undefined && verdict.kind === "unsure"
  const isNew = (path: DifferingPath): boolean =>
    path.state === "proven" && !known.changes.includes(acceptEntry(path))
  const isGraver = known.graverFrom !== undefined && leastDistance(verdict) > known.graverFrom
  return !isGraver && (known.critical || !verdict.critical) && !verdict.paths?.some(isNew)
}

/** The near end of the interval where there is one, so that noise does not pass for graver harm. */
const leastDistance = ({ difference, canary, control: baseline }: Verdict): number =>
  difference
    ? Math.max(0, difference.low, -difference.high)
    : Math.abs((canary?.value ?? 0) - (baseline?.value ?? 0))

/** The verdicts for a decision, in which overruled ones count as `ok`. The journal keeps them as they were judged. */
export const withoutOverruled = (rollout: Rollout, verdicts: readonly Verdict[]): readonly Verdict[] =>
  verdicts.map((verdict) => {
    if (!isOverruled(rollout, verdict)) return verdict
    const { metric, critical, because, unit } = verdict
    return { metric, critical, because, unit, kind: "ok", logEvidence: 0, controlAlsoBad: false }
  })

/** The overruled rows of the decision table apply again once the instances have crashed much more often. */
export const overruledRules = (rollout: Rollout): readonly string[] =>
  rollout.overruled && crashCount(rollout) < 2 * rollout.overruled.crashes + 2 ? rollout.overruled.rules : []

/** The region's history shows overruled harm too, which must not raise a suspicion. */
export function withoutOverruledHarm(rollout: Rollout | undefined, assessment: Assessment): Assessment {
  const { symptom, hint: _, ...rest } = assessment
  if (!rollout?.overruled || rollout.suspicion) return assessment
  return !symptom || isOverruledSymptom(rollout, symptom) ? rest : assessment
}

function isOverruledSymptom(rollout: Rollout, symptom: Symptom): boolean {
  const overruledOf = (kind: string): readonly OverruledMetric[] =>
    rollout.policy.metrics.flatMap((metric) => (metric.kind === kind && knownOf(rollout, metric.name)) || [])
  if (symptom.kind === "leak") return rollout.overruled?.leak === true
  if (symptom.kind === "latency") return overruledOf("latency-quantile").length > 0
  if (symptom.kind !== "errors" || symptom.isDown) return false
  return overruledOf("error-proportion").some(({ graverFrom = 1 }) => symptom.rate <= graverFrom)
}
