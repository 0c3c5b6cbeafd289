import { actionFor } from "../../core/decision/decide-action.ts"
import { defaultTable } from "../../core/decision/default-table.ts"
import type { JudgeState } from "../../core/judge/judge.ts"
import { observe, observeWarmUp, sourceBroken, startJudge, verdicts } from "../../core/judge/judge.ts"
import type { Measurement } from "../../core/model/measurement.ts"
import type { Verdict } from "../../core/model/verdict.ts"
import type { Decision, Header, Obs } from "./contract.ts"
import { observationOf, policyOf } from "./translate.ts"

export type Judgement = { readonly decision: Decision; readonly reason: string }

/**
 * The stream's contract allows one false alarm in a hundred rollouts; the product's default is half of that.
 */
const alpha = 0.01

/** Applies the product's judge and default decision table to one stream. */
export class StreamJudge {
  readonly #header: Header
  #judge: JudgeState

  constructor(header: Header) {
    this.#header = header
    this.#judge = startJudge(header.metrics.map(policyOf), { alpha })
  }

  /** Ends one interval; `added`: the increments of each metric and role in it. */
  tick(t: number, end: boolean, added: readonly Obs[]): Judgement {
    const { interval_s, metrics, warmup_s } = this.#header
    const by = Map.groupBy(added, ({ metric, role }) => `${metric} ${role}`)
    const observeInterval = t <= warmup_s ? observeWarmUp : observe
    for (const metric of metrics) {
      const measurement: Measurement = {
        metric: metric.name,
        from: (t - interval_s) * 1000,
        to: t * 1000,
        canary: observationOf(metric, by.get(`${metric.name} canary`)),
        control: observationOf(metric, by.get(`${metric.name} control`)),
      }
      this.#judge = observeInterval(this.#judge, measurement)
    }
    const found = verdicts(this.#judge)
    const { action } = actionFor(defaultTable, found, { sourceBroken: sourceBroken(this.#judge) })
    return summaryOf(action, end, found)
  }
}

/**
 * A stream cannot halt or wait for an operator, so any stop becomes a rollback. Promotion happens only at the
 * end.
 */
export function summaryOf(action: string, end: boolean, found: readonly Verdict[]): Judgement {
  const reason = found
    .filter(({ kind }) => kind === "worse")
    .map(({ metric, because }) => `${metric}: ${because}`)
    .join("; ")
  if (action === "rollback" || action === "halt") return { decision: "rollback", reason }
  if (end && action === "advance") return { decision: "promote", reason: "every metric is ok" }
  return { decision: "hold", reason: "" }
}
