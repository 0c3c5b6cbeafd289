import {
  type Action,
  actionsByCaution,
  type Condition,
  type DecisionTable,
  type Rule,
  type RuleAction,
} from "../model/policy.ts"
import { type Verdict, type VerdictKind, verdictLabels, worstRegression } from "../model/verdict.ts"

/** The input of the decision table. */
export type Situation = {
  readonly metrics: readonly {
    readonly name: string
    readonly kind: VerdictKind
    readonly critical: boolean
  }[]
  readonly monitoring: "ok" | "broken"
  /** `bad`: the baseline breaks the same target, so the release is not the cause. */
  readonly control: "ok" | "bad"
  readonly probes: "ok" | "failing"
  readonly reversible: boolean
}

/** The inputs of the table besides verdicts. By default, nothing is wrong and the release can be rolled back. */
export type Facts = {
  readonly sourceBroken?: boolean | undefined
  /** Describes how the release's instances crash or fail their probes, if they do. */
  readonly failingInstances?: string | undefined
  readonly isIrreversible?: boolean | undefined
}

/** The only way from verdicts to an action, before, during and after a rollout. The reason names what was found. */
export function actionFor(table: DecisionTable, verdicts: readonly Verdict[], facts: Facts = {}): Chosen {
  const chosen = decideAction(table, {
    metrics: verdicts.map(({ metric, kind, critical }) => ({ name: metric, kind, critical })),
    monitoring: facts.sourceBroken ? "broken" : "ok",
    control: verdicts.some((verdict) => verdict.controlAlsoBad) ? "bad" : "ok",
    probes: facts.failingInstances === undefined ? "ok" : "failing",
    reversible: !facts.isIrreversible,
  })
  const worst = worstRegression(verdicts)
  if (worst) return { ...chosen, because: `${worst.metric}: ${worst.because}` }
  if (stopsRelease(chosen.action)) return { ...chosen, because: facts.failingInstances ?? chosen.because }
  const missing = chosen.action === "hold" && verdicts.find(({ kind }) => kind === "nodata")
  return missing
    ? { ...chosen, because: `metric ${missing.metric} has no data (${missing.because})` }
    : chosen
}

export const stopsRelease = (action: Action): boolean => action === "rollback" || action === "halt"

export type Chosen = { readonly action: Action; readonly rule: string; readonly because: string }

/**
 * The most cautious action among the matching rows wins (DMN's hit policy `priority`), so the order never
 * matters; among equals the first row gives the reason. A new row never makes the system bolder.
 */
export function decideAction(table: DecisionTable, situation: Situation): Chosen {
  let chosen: Rule | undefined
  for (const rule of table.rules)
    if (matches(rule.when, situation) && (!chosen || caution(rule.then) > caution(chosen.then))) chosen = rule
  if (!chosen)
    return { action: table.fallback, rule: "default", because: "no row of the decision table matches" }
  const { id, when, then, because = inWords(when) } = chosen
  return { action: then === "restrict" ? "halt" : then, rule: id, because }
}

/** Whether the halt that this row decides leaves the release to the users in `sticky.first`. */
export const restricts = ({ rules }: DecisionTable, row: string | undefined): boolean =>
  rules.some(({ id, then }) => id === row && then === "restrict")

const adjectives = { ...verdictLabels, nodata: "missing data" }

const caution = (action: RuleAction): number => actionsByCaution.indexOf(action)

/** Whether all parts of a condition hold now. */
export function matches(when: Condition, situation: Situation): boolean {
  const of = (kind: VerdictKind) => situation.metrics.filter((metric) => metric.kind === kind)
  if (when.critical && !of(when.critical).some((metric) => metric.critical)) return false
  if (when.any && of(when.any).length < (when.count ?? 1)) return false
  if (when.all && (situation.metrics.length === 0 || of(when.all).length < situation.metrics.length))
    return false
  for (const [name, kind] of Object.entries(when.metric ?? {})) {
    if (!of(kind).some((metric) => metric.name === name)) return false
  }
  if (when.monitoring && when.monitoring !== situation.monitoring) return false
  if (when.control && when.control !== situation.control) return false
  if (when.probes && when.probes !== situation.probes) return false
  return when.reversible === undefined || when.reversible === situation.reversible
}

/** A condition as a sentence. */
export function inWords(when: Condition): string {
  const parts: string[] = []
  if (when.critical) parts.push(`a critical metric is ${adjectives[when.critical]}`)
  if (when.any) {
    const count = when.count ?? 1
    parts.push(
      count === 1
        ? `a metric is ${adjectives[when.any]}`
        : `${count} or more metrics are ${adjectives[when.any]}`,
    )
  }
  if (when.all) parts.push(`every metric is ${adjectives[when.all]}`)
  for (const [name, kind] of Object.entries(when.metric ?? {})) parts.push(`${name} is ${adjectives[kind]}`)
  if (when.monitoring) parts.push(`monitoring is ${when.monitoring}`)
  if (when.control)
    parts.push(when.control === "bad" ? "the baseline is also failing" : "the baseline is healthy")
  if (when.probes)
    parts.push(when.probes === "failing" ? "instances crash or fail their probes" : "probes pass")
  if (when.reversible !== undefined)
    parts.push(when.reversible ? "the release can be rolled back" : "the release cannot be rolled back")
  return parts.length > 0 ? parts.join(", ") : "always"
}
