import { Readable } from "node:stream"
import type { Recorded } from "../../core/state/events.ts"
import type { Rollout, Stage } from "../../core/state/rollout.ts"
import {
  type ComparisonLine,
  exportComparison,
  hasIntervals,
} from "../../engine/analysis/comparison-export.ts"
import { digestOf, type Proof } from "../../engine/learning/verify.ts"
import type { Api } from "../api.ts"
import type { PathParameters } from "../contract/definition.ts"
import { reads } from "../contract/reads.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { pastComparisons } from "../past-comparisons.ts"
import { stateWithRollout } from "../past-state.ts"
import { stateOf } from "./reads.ts"
import { routeOf } from "./route.ts"

const stages: readonly Stage[] = ["mirroring", "shifting", "baking", "watching"]

/** Measurements for programs that judge them again. */
export function comparisonRoutes(api: Api, parts: ApiParts): void {
  api.route({
    ...routeOf(reads.comparison),
    handler: async ({ params, query }) => readComparison(parts, params, query.stage),
  })
  api.route({
    ...routeOf(reads.proof),
    handler: async ({ params }) => readProof(parts, params.app, Number(params.n)),
  })
  api.route({
    ...routeOf(reads.comparisons),
    handler: async ({ params }, reply) => {
      stateOf(parts, params.app)
      return reply.type(reads.comparisons.type).send(Readable.from(comparisonsOf(parts, params.app)))
    },
  })
}

async function readComparison(
  parts: ApiParts,
  { app, n }: Pick<PathParameters, "app" | "n">,
  wanted = "shifting",
): Promise<readonly ComparisonLine[]> {
  const stage = stages.find((known) => known === wanted)
  if (!stage)
    throw new ApiError(
      "bad-request",
      `stage must be ${stages.join(", ")}, not ${JSON.stringify(wanted.slice(0, 40))}`,
    )
  const state = stateOf(parts, app)
  const rollout = state.rollouts[Number(n)]
  if (!rollout)
    throw new ApiError("unknown-rollout", `${app} has no rollout ${n}, or its measurements have expired`)
  return exportComparison(parts.evidence, state, rollout, stage)
}

async function readProof(parts: ApiParts, app: string, number: number): Promise<Proof> {
  stateOf(parts, app)
  const events = await parts.journal.read(app, 0)
  const state = stateWithRollout(app, events, number)
  const rollout = state?.rollouts[number]
  if (!state || !rollout) throw new ApiError("unknown-rollout", `${app} has no rollout ${number}`)
  // Accepting a change, resuming or another experiment restarts the analysis, so earlier checks need the settings of their time.
  const earlier = events.flatMap(({ event }, i) =>
    restartsAnalysis(event, rollout) ? (stateWithRollout(app, events.slice(0, i), number) ?? []) : [],
  )
  const written = await Promise.all(
    [state, ...earlier].flatMap((then) =>
      stages.map((stage) => exportComparison(parts.evidence, then, then.rollouts[number] ?? rollout, stage)),
    ),
  )
  const evaluations = events.flatMap(({ event }) =>
    event.type === "evaluated" && event.rollout === number ? [event.evaluation] : [],
  )
  return {
    rollout: `${app}#${number}`,
    stages: written.filter(hasIntervals).map((lines) => ({ lines, digests: lines.map(digestOf) })),
    looks: await Promise.all(
      evaluations.map(async (evaluation) => ({
        hash: evaluation.evidence,
        evidence: await parts.evidence.get(evaluation.evidence),
      })),
    ),
  }
}

const restartsAnalysis = (event: Recorded["event"], { number, release }: Rollout): boolean =>
  event.type === "responses-accepted" || event.type === "responses-withdrawn"
    ? event.release === release
    : (event.type === "hold-ended" && event.rollout === number && event.afresh === true) ||
      (event.type === "experiment-started" && event.rollout === number && event.experiment === "comparison")

async function* comparisonsOf(parts: ApiParts, app: string): AsyncGenerator<string> {
  for await (const comparison of pastComparisons(parts, app)) yield `${JSON.stringify(comparison)}\n`
}
