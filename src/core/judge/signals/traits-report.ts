import { strongestOfEach } from "../../findings/judgement.ts"
import type { Finding, Report } from "../../model/finding.ts"
import { countOfNoun, formatCount } from "../../model/format-numbers.ts"
import type { Sides } from "../../model/signals.ts"
import { thresholds } from "../../model/thresholds.ts"
import { isAccepted } from "../../responses/accepted.ts"
import { successes } from "../../responses/outcomes.ts"
import { count } from "../../responses/rules.ts"
import {
  looksChanged,
  maxRulesPerTrait,
  minBaseline,
  rulesFor,
  showsNewFailure,
} from "../../responses/trait-rules.ts"
import { examined, examinedAccess, maxTraits } from "../../responses/traits.ts"
import { unpairedFinding } from "../unpaired.ts"
import type { Detector } from "./detector.ts"
import type { TraitEvidence, TraitsState } from "./traits.ts"

const { evidence } = thresholds

/** Anonymous access has one trait for each of a router's 300 endpoints, and often few requests. */
const standards = {
  access: { alphaShare: 0.5 / 300, suspected: Math.log(evidence.suspicion) },
  others: {
    alphaShare: 0.5 / (maxTraits * maxRulesPerTrait),
    suspected: Math.log(evidence.sampledSuspicion),
  },
}

/** The samples of one endpoint that prove a change of all its responses. */
const needed: Sides<number> = { canary: 11, baseline: minBaseline }

export const traitsReport =
  (signal: "content" | "protection"): Detector =>
  ({ traits: state, endpoints }, { alpha, accept }) => {
    const samples = samplesOf(state, examined[signal])
    const findings = strongestOfEach(
      [...state.traits.values()].flatMap((trait) => findingsIn(trait, signal, alpha)),
    )
    const open = findings.filter((one) => one.strength !== "hint" && !isAccepted(accept, one))
    const isChecked =
      isEnough(samples) &&
      [...endpoints.byName.values()].some(({ total }) =>
        isEnough({ canary: count(total.canary, successes), baseline: count(total.baseline, successes) }),
      )
    const sampled = `${countOfNoun(samples.canary, "sampled response")} (baseline ${formatCount(samples.baseline)})`
    const subject = signal === "content" ? "no broken content" : "no lost protection"
    const isSampled = samples.canary > 0 && samples.baseline > 0
    return {
      findings,
      coverage: isChecked ? "checked" : endpoints.intervals > 0 ? "too-little-data" : "unavailable",
      summary: isChecked ? `${subject} found in ${sampled}` : `${sampled}, too few of any one endpoint`,
      unchecked: signal === "protection" && isChecked ? accessGap(state) : undefined,
      figures: isSampled
        ? {
            unit: "1",
            canary: { value: open.length, samples: samples.canary },
            baseline: { value: 0, samples: samples.baseline },
          }
        : undefined,
    }
  }

const isEnough = ({ canary, baseline }: Sides<number>): boolean =>
  canary >= needed.canary && baseline >= needed.baseline

const samplesOf = ({ examined: { total } }: TraitsState, feature: string): Sides<number> => ({
  canary: total.canary[feature] ?? 0,
  baseline: total.baseline[feature] ?? 0,
})

function accessGap(state: TraitsState): Report["unchecked"] {
  const samples = samplesOf(state, examinedAccess)
  return isEnough(samples)
    ? []
    : [
        {
          subject: "access",
          because: `${countOfNoun(samples.canary, "anonymous request")} for something that needs a sign-in`,
        },
      ]
}

const never = Number.POSITIVE_INFINITY

function findingsIn(trait: TraitEvidence, signal: string, alpha: number): readonly Finding[] {
  const { alphaShare, suspected } = trait.kind === "access" ? standards.access : standards.others
  return rulesFor(trait).flatMap((rule) => {
    if (rule.signal !== signal) return []
    const [isChanged, isNew] = [looksChanged(rule, trait.total), showsNewFailure(trait, rule, trait.total)]
    if (!isChanged && !isNew) return []
    return (
      unpairedFinding(rule, trait.endpoint, trait, {
        hint: isNew ? -never : Math.log(evidence.sampledHint),
        suspected: isChanged ? suspected : never,
        proven: -Math.log(alpha),
        alphaShare,
        isLasting: ([typical = ""]) => (trait.intervals[typical] ?? 0) >= evidence.intervals,
      }) ?? []
    )
  })
}
