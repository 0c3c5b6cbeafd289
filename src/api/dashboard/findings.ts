import { withFeatures } from "../../core/judge/signals/features.ts"
import { noTraits, observeTraits } from "../../core/judge/signals/traits.ts"
import type { Visits } from "../../core/judge/signals/visits.ts"
import { isEndpointMetric } from "../../core/model/endpoint-metrics.ts"
import type { Measurement } from "../../core/model/measurement.ts"
import type { Policy } from "../../core/model/policy.ts"
import type { Sides } from "../../core/model/signals.ts"
import type { DifferingPath, Verdict } from "../../core/model/verdict.ts"
import { wholeRoute } from "../../core/model/visits.ts"
import { coversEndpoint } from "../../core/responses/accepted.ts"
import { looksChanged, proportionsOf, rulesFor } from "../../core/responses/trait-rules.ts"
import { isTraitFeature } from "../../core/responses/traits.ts"
import { endpointDataIn } from "./visits.ts"

/** A rollout, or the analysis of a deployment that another system runs. */
export type Judged = {
  readonly policy: Pick<Policy, "metrics" | "signals">
  readonly lastEvaluation?: { readonly verdicts: readonly Verdict[] } | undefined
}

/** Something that the newest check found at one endpoint. */
export type Finding = Pick<DifferingPath, "endpoint" | "path" | "state"> & {
  /** A metric that names an endpoint counts as `visitors`. */
  readonly signal: string
  readonly because: string
}

/** A finding of `content` or `protection` also has the number of sampled responses that showed it. */
export type EndpointFinding = Finding & { readonly responses?: Sides<number> }

const stateRanks: Readonly<Record<Finding["state"], number>> = { proven: 0, suspected: 1, accepted: 2 }

/** The findings of all signals and business metrics by endpoint, worst first. `checked`: the check's measurements. */
export function findingsByEndpoint(
  { lastEvaluation, policy }: Judged,
  checked: readonly Measurement[],
  visits: Visits,
): ReadonlyMap<string, readonly EndpointFinding[]> {
  const findings = (lastEvaluation?.verdicts ?? []).flatMap((verdict) => {
    const metric = policy.metrics.find(({ name }) => name === verdict.metric)
    if (!metric) return findingsOfSignal(verdict, checked)
    return isEndpointMetric(metric) && verdict.kind === "worse"
      ? findingsOfMetric(verdict, metric.source.endpoint, visits)
      : []
  })
  return Map.groupBy(
    findings.toSorted((a, b) => stateRanks[a.state] - stateRanks[b.state]),
    ({ endpoint }) => endpoint,
  )
}

function findingsOfSignal(
  { metric: signal, paths = [] }: Verdict,
  checked: readonly Measurement[],
): readonly EndpointFinding[] {
  const isSampled = signal === "content" || signal === "protection"
  return paths.flatMap(({ endpoint, path, state, because = "", raw, noise }): readonly EndpointFinding[] => {
    const finding = { signal, endpoint, path, state, because }
    if (endpoint === "") return isSampled ? atEachEndpoint(finding, checked) : []
    return [isSampled ? { ...finding, responses: { canary: raw, baseline: noise } } : finding]
  })
}

/** A widespread change names no endpoint, and its proof is about the clearest one alone. */
function atEachEndpoint(finding: Finding, checked: readonly Measurement[]): readonly EndpointFinding[] {
  const { traits } = endpointDataIn(checked).reduce(
    (past, data) => observeTraits(past, withFeatures(data, isTraitFeature)),
    noTraits,
  )
  return [...traits.values()].flatMap((trait) => {
    const rule = rulesFor(trait).find((one) => one.path === finding.path && looksChanged(one, trait.total))
    if (!rule) return []
    const { canary, baseline } = proportionsOf(rule, trait.total)
    return {
      ...finding,
      endpoint: trait.endpoint,
      state: finding.state === "accepted" ? "accepted" : "suspected",
      because: `${finding.path} changed here and at other endpoints; see the signal ${finding.signal}`,
      responses: { canary: canary.k, baseline: baseline.k },
    } as const
  })
}

const findingsOfMetric = ({ because }: Verdict, template: string, visits: Visits): readonly Finding[] =>
  [...visits.keys()]
    .filter((endpoint) => endpoint !== wholeRoute && coversEndpoint(template, endpoint))
    .map((endpoint) => ({ signal: "visitors", endpoint, path: "visitors", state: "proven", because }))
