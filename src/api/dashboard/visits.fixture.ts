import { judgeSignals, noSignals, observeSignal } from "../../core/judge/signals/signals.ts"
import type { MetricPolicy } from "../../core/model/policy.ts"
import type { EndpointCounts, SignalsPolicy } from "../../core/model/signals.ts"
import { visit, wholeRoute } from "../../core/model/visits.ts"
import type { Application } from "../../core/state/application.ts"
import type { Rollout, Stage } from "../../core/state/rollout.ts"
import type { Interval } from "../../ports/evidence.ts"
import { atProd3 } from "../../testing/core-scenarios.ts"
import { papiPolicy } from "../../testing/core-world.ts"
import { endpointDataIn, measurementsIn } from "./visits.ts"

/** The router's counts for 200 visitors, of whom so many reached each endpoint with one request. */
export const visitsTo = (reached: Readonly<Record<string, number>>): EndpointCounts => ({
  [wholeRoute]: { [visit.began]: 200 },
  ...Object.fromEntries(
    Object.entries(reached).map(([endpoint, n]) => {
      const kind = endpoint.startsWith("GET") ? visit.page : visit.write
      return [endpoint, { [kind]: n, [visit.succeeded]: n, [visit.requests]: n, "status:200": n }]
    }),
  ),
})

export function intervalOf(
  canary: EndpointCounts,
  baseline: EndpointCounts,
  from = 0,
  stage: Stage = "shifting",
): Interval {
  const signal = { kind: "endpoints", weight: 0.5, canary, baseline } as const
  const measurements = [{ metric: "signal:endpoints", from, to: from + 1, signal }]
  return { stage, step: 0, from, to: from + 1, judged: true, measurements }
}

/** A rollout whose newest check has the judge's verdicts on these intervals. */
export function judged(
  intervals: readonly Interval[],
  { metrics = [], accept = [] }: { metrics?: readonly MetricPolicy[]; accept?: readonly string[] } = {},
): { readonly app: Application; readonly rollout: Rollout } {
  const signals: SignalsPolicy = {
    enabled: ["endpoints"],
    inspected: ["visitors", "content", "protection"],
    accept,
  }
  const settings = { signals, metrics }
  const state = endpointDataIn(measurementsIn(intervals)).reduce(
    (past, data) => observeSignal(past, data, settings),
    noSignals,
  )
  const { world, rollout } = atProd3(papiPolicy(settings))
  world.evaluate(judgeSignals(state, settings).verdicts, 1_000)
  const { lastEvaluation } = rollout()
  const newest = intervals.at(-1)
  if (!lastEvaluation || !newest) throw new Error("nothing was evaluated")
  return {
    app: world.state,
    rollout: { ...rollout(), lastEvaluation: { ...lastEvaluation, stage: newest.stage, at: newest.to } },
  }
}
