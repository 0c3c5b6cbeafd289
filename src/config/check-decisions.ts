import { checkTable, type DeadRow } from "../core/decision/check-table.ts"
import { inWords, type Situation } from "../core/decision/decide-action.ts"
import type { DecisionTable, MetricPolicy, Policy } from "../core/model/policy.ts"
import { judgedSignals } from "../core/model/signals.ts"
import type { Yaml } from "./document.ts"
import { didYouMean } from "./problem.ts"
import { decisionsOf } from "./resolve.ts"
import type { File } from "./schema.ts"

/** Reports rows that are invalid, rows that never decide anything, and cases that no row decides. */
export function checkDecisions(yaml: Yaml, file: File, policy: Policy): void {
  if (!file.decisions) return
  const named = new Set(file.decisions.rules.flatMap(({ when }) => Object.keys(when.metric ?? {})))
  const signals = judgedSignals(policy.signals).filter(({ name }) => named.has(name))
  const metrics = [...policy.metrics, ...signals]
  const table: DecisionTable = { fallback: "hold", rules: decisionsOf(file.decisions).rules }
  checkRows(yaml, table, metrics)
  const restricting = table.rules.findIndex(({ then }) => then === "restrict")
  if (restricting >= 0 && !policy.regions.some(({ first }) => first?.length))
    yaml.problem(
      "C202",
      ["decisions", "rules", restricting, "then"],
      "restrict leaves a release to the users in sticky.first, but no region lists any. Add sticky: { cookie: NAME, first: [USER] } to a region, or use then: halt",
    )
  const found = checkTable(table, metrics)
  for (const row of found?.dead ?? []) {
    const at = ["decisions", "rules", table.rules.indexOf(row.rule), "id"]
    if (row.hiddenBy.length === 0) yaml.problem("C306", at, neverMatches(row), "warning")
    else if (row.hiddenBy.every(({ then }) => then === row.rule.then))
      yaml.problem("C307", at, addsNothing(row), "warning")
    else yaml.problem("C301", at, hidden(row))
  }
  if (!file.decisions.default && found?.gaps !== 0) {
    const cases = found ? `${found.gaps} of ${found.cases} cases` : "some cases"
    const example = found?.gap ? `, for example: ${describeSituation(found.gap)}` : ""
    yaml.problem(
      "C302",
      ["decisions"],
      `no default action: ${cases} match no rule and will hold for an operator${example}. Set default: hold, or add a rule`,
      "warning",
      true,
    )
  }
  if (!table.rules.some((rule) => rule.then === "advance")) {
    yaml.problem(
      "C303",
      ["decisions", "rules"],
      `no rule has the action "advance", so every rollout of ${file.app} will wait for an operator; add a rule with then: advance`,
      "warning",
      true,
    )
  }
}

function checkRows(yaml: Yaml, table: DecisionTable, metrics: readonly Pick<MetricPolicy, "name">[]): void {
  const names = metrics.map(({ name }) => name)
  const ids = new Set<string>()
  table.rules.forEach((rule, i) => {
    const at = ["decisions", "rules", i]
    if (ids.has(rule.id))
      yaml.problem("C305", [...at, "id"], `rule ${rule.id} is defined twice; give each rule a unique id`)
    ids.add(rule.id)
    if (rule.when.count !== undefined && rule.when.any === undefined) {
      yaml.problem("C304", [...at, "when", "count"], "count requires any, as in any: worse, count: 2")
    }
    for (const name of Object.keys(rule.when.metric ?? {})) {
      if (names.includes(name)) continue
      const message = `rule ${rule.id} refers to the unknown metric "${name}".${didYouMean(name, names)}`
      yaml.problem("C202", [...at, "when", "metric", name], message, "error", true)
    }
  })
}

function hidden({ rule, hiddenBy }: DeadRow): string {
  const winners = hiddenBy.map(({ id, then }) => `${id} (${then})`).join(" and ")
  return (
    `rule ${rule.id} (${rule.then}) can never fire: whenever it matches, ${winners} matches too and is at least ` +
    "as cautious. Remove it, or narrow the other"
  )
}

const addsNothing = ({ rule, hiddenBy }: DeadRow): string =>
  `rule ${rule.id} is redundant with these metrics: whenever it matches, ${hiddenBy.map(({ id }) => id).join(" or ")} already decides ${rule.then}`

const neverMatches = ({ rule }: DeadRow): string =>
  `rule ${rule.id} can never fire: the configured metrics cannot satisfy its condition (${inWords(rule.when)}); remove it or add a metric`

function describeSituation(situation: Situation): string {
  const metrics = situation.metrics.map(({ name, kind }) => `${name} ${kind}`)
  const others = [
    situation.monitoring === "broken" ? "monitoring broken" : "",
    situation.control === "bad" ? "baseline also unhealthy" : "",
    situation.probes === "failing" ? "probes failing" : "",
    situation.reversible ? "" : "not reversible",
  ].filter((part) => part !== "")
  return [...metrics, ...others].join(", ") || "no metrics"
}
