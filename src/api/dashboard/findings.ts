import type { Visits } from "../../core/judge/signals/visits.ts"
import { isEndpointMetric } from "../../core/model/endpoint-metrics.ts"
import type { Policy } from "../../core/model/policy.ts"
import type { Sides } from "../../core/model/signals.ts"
import type { DifferingPath, Verdict } from "../../core/model/verdict.ts"
import { wholeRoute } from "../../core/model/visits.ts"
import { coversEndpoint } from "../../core/responses/accepted.ts"
import type { Evaluation } from "../../core/state/rollout.ts"

/** A rollout, or the analysis of a deployment that another system runs. */
export type Judged = {
  readonly policy: Pick<Policy, "metrics" | "signals">
  readonly lastEvaluation?: Pick<Evaluation, "verdicts" | "gaps"> | undefined
}

/** A stored finding of the newest check. A metric that names an endpoint counts as the signal `visitors`. */
export type EndpointFinding = Pick<DifferingPath, "endpoint" | "path" | "state"> & {
  readonly signal: string
  readonly because: string
  /** For `content` and `protection`: the sampled responses that showed it. */
  readonly responses?: Sides<number>
}

const stateRanks: Readonly<Record<EndpointFinding["state"], number>> = {
  proven: 0,
  suspected: 1,
  accepted: 2,
}

/** The findings of all signals and business metrics by endpoint, worst first. */
export function findingsByEndpoint(
  { lastEvaluation, policy }: Judged,
  visits: Visits,
): ReadonlyMap<string, readonly EndpointFinding[]> {
  const findings = (lastEvaluation?.verdicts ?? []).flatMap((verdict) => {
    const metric = policy.metrics.find(({ name }) => name === verdict.metric)
    if (!metric) return findingsOfSignal(verdict)
    return isEndpointMetric(metric) && verdict.kind === "worse"
      ? findingsOfMetric(verdict, metric.source.endpoint, visits)
      : []
  })
  return Map.groupBy(
    findings.toSorted((a, b) => stateRanks[a.state] - stateRanks[b.state]),
    ({ endpoint }) => endpoint,
  )
}

function findingsOfSignal({ metric: signal, paths = [] }: Verdict): readonly EndpointFinding[] {
  const isSampled = signal === "content" || signal === "protection"
  return paths.flatMap(({ endpoint, path, state, because = "", raw, noise }) =>
    endpoint === ""
      ? []
      : {
          signal,
          endpoint,
          path,
          state,
          because,
          ...(isSampled && { responses: { canary: raw, baseline: noise } }),
        },
  )
}

const findingsOfMetric = (
  { because }: Verdict,
  template: string,
  visits: Visits,
): readonly EndpointFinding[] =>
  [...visits.keys()]
    .filter((endpoint) => endpoint !== wholeRoute && coversEndpoint(template, endpoint))
    .map((endpoint) => ({ signal: "visitors", endpoint, path: "visitors", state: "proven", because }))
