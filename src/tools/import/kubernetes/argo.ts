import { type Static, Type } from "typebox"
import { limitsIn } from "./argo-condition.ts"
import { Manifest } from "./manifest.ts"
import { type Limits, MetricList, unknownDirection, worseOf } from "./metric-list.ts"
import { type KubernetesObject, objectNamed } from "./objects.ts"
import { filledIn, translateQuery } from "./promql.ts"
import { durationText } from "./quantity.ts"
import type { Report } from "./report.ts"
import { type MetricKeys, risingWeights, type Strategy } from "./strategy.ts"
import { reportLeft } from "./unsupported-fields.ts"

const maybe = Type.Optional
const text = maybe(Type.String())
/** Seconds, or a duration of Go such as `1h30m`. */
const Pause = Type.Unsafe<string | number>({
  type: ["string", "integer"],
  pattern: "^([0-9]+|([0-9]+(\\.[0-9]+)?(ms|s|m|h))+)$",
})
const Argument = Type.Object({
  name: Type.String(),
  value: text,
  valueFrom: maybe(Type.Object({ podTemplateHashValue: text })),
})
const Templates = Type.Array(
  Type.Object({ templateName: Type.String(), clusterScope: maybe(Type.Boolean()) }),
)
const Analysis = Type.Object({
  templates: maybe(Templates),
  args: maybe(Type.Array(Argument)),
})
type Analysis = Static<typeof Analysis>
const Metric = Type.Object({ prometheus: maybe(Type.Object({ address: text, query: Type.String() })) })

/** Takes the strategy of a Rollout of Argo Rollouts. */
export function argoStrategy(
  rollout: Manifest,
  objects: readonly KubernetesObject[],
  report: Report,
): Strategy {
  const isBlueGreen = rollout.has("spec.strategy.blueGreen")
  if (isBlueGreen && rollout.has("spec.strategy.canary"))
    throw new Error("spec.strategy has both blueGreen and canary; remove one of them")
  const strategy = rollout.part(`spec.strategy.${isBlueGreen ? "blueGreen" : "canary"}`)
  const found = isBlueGreen ? blueGreen(strategy, report) : canary(strategy, report)
  const metrics = metricsOf(found.analyses, objects, report)
  return { ...found.strategy, metrics }
}

type ImportedStrategy = {
  readonly strategy: Strategy
  readonly analyses: readonly (Analysis & { readonly at: string })[]
}

function blueGreen(strategy: Manifest, report: Report): ImportedStrategy {
  report.mapped(strategy.path, "strategy: blue-green")
  const isManual = strategy.take("autoPromotionEnabled", Type.Boolean()) === false
  if (isManual)
    report.changed(
      strategy.at("autoPromotionEnabled false"),
      "gate: button: approval is requested before the new instances start, not after",
    )
  const analyses = ["prePromotionAnalysis", "postPromotionAnalysis"].flatMap((key) => {
    const analysis = strategy.take(key, Analysis)
    return analysis ? [{ ...analysis, at: strategy.at(key) }] : []
  })
  return {
    strategy: { region: { strategy: "blue-green", ...(isManual ? { gate: "button" } : {}) } },
    analyses,
  }
}

function canary(strategy: Manifest, report: Report): ImportedStrategy {
  const at = strategy.at("steps")
  const max = strategy.take("trafficRouting.maxTrafficWeight", Type.Integer({ minimum: 1 })) ?? 100
  const background = strategy.take("analysis", Analysis)
  const weights: number[] = []
  /** The length of the pauses at each weight, in seconds; infinite for a manual pause. */
  const pauses: number[] = []
  const analyses = background ? [{ ...background, at: strategy.at("analysis") }] : []
  for (const step of strategy.parts("steps")) {
    const weight = step.take("setWeight", Type.Integer({ minimum: 0 }))
    if (weight !== undefined) {
      weights.push(Math.round((weight * 100) / max))
      pauses.push(0)
    } else if (step.has("pause")) {
      const duration = step.take("pause.duration", Pause)
      const last = Math.max(0, pauses.length - 1)
      pauses[last] =
        (pauses[last] ?? 0) + (duration === undefined ? Number.POSITIVE_INFINITY : secondsOf(duration))
    } else if (step.has("experiment")) {
      for (const { templateName } of step.peek("experiment.analyses", Templates) ?? [])
        report.dropped(
          `${step.at("experiment.analyses")}[${templateName}]`,
          "experiments are not imported; add its metrics to metrics.list, which compares them with the baseline",
        )
    } else {
      const analysis = step.take("analysis", Analysis)
      if (analysis) analyses.push({ ...analysis, at: step.at("analysis") })
    }
  }
  if (weights.length === 0) {
    report.changed(at, "no weight is set: one instance at a time, each compared with the old ones")
    return { strategy: { region: {} }, analyses }
  }
  const canary = risingWeights(weights)
  report.mapped(`${at} setWeight ${weights.join(", ")}`, `canary: ${canary.join(", ")}`)
  return { strategy: withPauses(canary, pauses, at, report), analyses }
}

/** An analysis replaces each timed pause, and an approval each manual one. */
function withPauses(
  canary: readonly string[],
  pauses: readonly number[],
  at: string,
  report: Report,
): Strategy {
  const timed = pauses.filter((pause) => pause > 0 && Number.isFinite(pause))
  const endless = pauses.filter((pause) => pause === Number.POSITIVE_INFINITY).length
  const longest = durationText(Math.max(0, ...timed))
  if (timed.length > 0) {
    const how = `compare.for: ${longest}: the analysis time at each weight, extended if the result is inconclusive`
    if (new Set(timed).size > 1) report.changed(`${at} pause ${timed.map(durationText).join(", ")}`, how)
    else report.mapped(`${at} pause ${longest}`, how)
  }
  const needsApproval = endless > 0 && timed.length === 0
  if (needsApproval)
    report.mapped(
      `${at} pause without duration`,
      "autonomy.advance: manual: each step waits for immunity approve",
    )
  else if (endless > 0)
    report.changed(
      `${at} pause without duration`,
      "gate: button: approval is requested once, before any traffic shifts",
    )
  return {
    region: {
      canary,
      ...(timed.length > 0 ? { compare: { for: longest } } : {}),
      ...(endless > 0 && !needsApproval ? { gate: "button" } : {}),
    },
    ...(needsApproval ? { autonomy: { advance: "manual" } } : {}),
  }
}

function secondsOf(written: string | number): number {
  const units: Readonly<Record<string, number>> = { ms: 0.001, s: 1, m: 60, h: 3_600 }
  const parts = [...String(written).matchAll(/([0-9.]+)([a-z]*)/g)]
  return Math.ceil(parts.reduce((sum, [, count, unit = ""]) => sum + Number(count) * (units[unit] ?? 1), 0))
}

function metricsOf(
  analyses: ImportedStrategy["analyses"],
  objects: readonly KubernetesObject[],
  report: Report,
): MetricKeys | undefined {
  const metrics = new MetricList()
  const seen = new Set<string>()
  for (const { templates = [], args = [], at } of analyses)
    for (const { templateName: name, clusterScope } of templates) {
      const use = JSON.stringify([name, clusterScope, args])
      if (seen.has(use)) continue
      seen.add(use)
      const kind = clusterScope ? "ClusterAnalysisTemplate" : "AnalysisTemplate"
      const template = objectNamed(objects, kind, name)
      if (template) importTemplate(template, args, { at: `${at}[${name}]`, metrics, report })
      else
        report.dropped(`${at}[${name}]`, `the ${kind} cannot be read: add it to the file as another document`)
    }
  return metrics.keys
}

function importTemplate(
  object: KubernetesObject,
  given: readonly Static<typeof Argument>[],
  { at, metrics, report }: { readonly at: string; readonly metrics: MetricList; readonly report: Report },
): void {
  const template = new Manifest(structuredClone(object))
  const args = [...(template.take("spec.args", Type.Array(Argument)) ?? []), ...given]
  const values = new Map(
    args.flatMap(({ name, value }) => (value === undefined ? [] : [[`args.${name}`, value]])),
  )
  const latest = args.filter(({ valueFrom }) => valueFrom?.podTemplateHashValue === "Latest")
  const ofCanary = new Set(latest.map(({ name }) => `args.${name}`))
  for (const metric of template.parts("spec.metrics")) {
    const what = `${at}.${metric.name}`
    const { prometheus } = metric.peek("provider", Metric) ?? {}
    const conditions = (["failureCondition", "successCondition"] as const).flatMap((key) => {
      const text = metric.take(key, Type.String())
      return text === undefined
        ? []
        : [{ text, limits: limitsIn(filledIn(text, values), key === "failureCondition") }]
    })
    const written = conditions.map(({ text }) => text).join(", ")
    const limits: Limits = Object.assign({}, ...conditions.map((condition) => condition.limits))
    const worse = worseOf(limits)
    const found = queryOf(prometheus, values, ofCanary)
    if ("problem" in found || !worse) {
      if ("problem" in found) report.dropped(what, found.problem)
      else report.dropped(`${what} ${written}`.trim(), unknownDirection)
      metric.clear()
      continue
    }
    metric.take("provider", Metric)
    const key = metrics.add(metric.name, { ...found, ...limits, worse })
    if (conditions.every((condition) => condition.limits)) report.mapped(`${what} ${written}`, key)
    else
      report.changed(
        `${what} ${written}`,
        `${key}; one condition is not a simple threshold, so it was omitted`,
      )
  }
  reportLeft(template, `${object.kind} ${object.metadata.name} `, report)
}

function queryOf(
  prometheus: Static<typeof Metric>["prometheus"],
  values: ReadonlyMap<string, string>,
  ofCanary: ReadonlySet<string>,
): { readonly url: string; readonly query: string } | { readonly problem: string } {
  if (!prometheus?.address)
    return { problem: "only Prometheus queries are imported; add this one with a source in metrics.sources" }
  const url = filledIn(prometheus.address, values)
  if (url.includes("{{")) return { problem: `its address ${url} needs an argument that has no value here` }
  const found = translateQuery(prometheus.query, values, ofCanary)
  return "problem" in found ? found : { url, ...found }
}
