import { Type } from "typebox"
import { durationOf, durationPattern } from "../../../core/model/durations.ts"
import type { Manifest } from "./manifest.ts"
import { MetricList, unknownDirection, worseOf } from "./metric-list.ts"
import { checked, type KubernetesObject, objectNamed } from "./objects.ts"
import { translateQuery } from "./promql.ts"
import { durationText } from "./quantity.ts"
import type { Report } from "./report.ts"
import { type MetricKeys, risingWeights, type Strategy } from "./strategy.ts"

const maybe = Type.Optional
const Percent = Type.Integer({ minimum: 0, maximum: 100 })
const Interval = Type.String({ pattern: durationPattern })
const Limit = maybe(Type.Number({ minimum: 0 }))
const Range = Type.Object({ min: Limit, max: Limit })
const Metric = Type.Object({
  name: Type.String(),
  interval: maybe(Interval),
  threshold: maybe(Type.Number()),
  thresholdRange: maybe(Range),
  templateRef: maybe(Type.Object({ name: Type.String(), namespace: maybe(Type.String()) })),
  templateVariables: maybe(Type.Record(Type.String(), Type.String())),
})
type Metric = Type.Static<typeof Metric>
const Webhook = Type.Object({ name: Type.String(), type: maybe(Type.String()) })
const Template = Type.Object({
  spec: Type.Object({
    provider: Type.Object({
      type: Type.String(),
      address: maybe(Type.String()),
      secretRef: maybe(Type.Object({ name: Type.String() })),
    }),
    query: Type.String(),
  }),
})

/** Takes the analysis and the service of a Canary of Flagger. */
export function flaggerStrategy(
  canary: Manifest,
  objects: readonly KubernetesObject[],
  report: Report,
): Strategy {
  const analysis = canary.part(canary.has("spec.canaryAnalysis") ? "spec.canaryAnalysis" : "spec.analysis")
  const interval = durationText(durationOf(analysis.take("interval", Interval) ?? "1m") / 1_000)
  const gate = webhooks(analysis, report)
  const hosts = (canary.take("spec.service.hosts", Type.Array(Type.String())) ?? []).filter(
    (host) => host !== "*",
  )
  if (hosts.length > 0) report.mapped(`spec.service.hosts ${hosts.join(", ")}`, "host")
  const response = canary.take("spec.service.timeout", Interval)
  if (response !== undefined) report.mapped(`spec.service.timeout ${response}`, "timeouts.response")
  return {
    region: {
      ...steps(analysis, interval, report),
      ...(gate ? { gate } : {}),
      ...(hosts.length > 0 ? { host: hosts } : {}),
    },
    metrics: metrics(canary, analysis, objects, report),
    ...(response === undefined ? {} : { timeouts: { response } }),
  }
}

function steps(analysis: Manifest, interval: string, report: Report): Strategy["region"] {
  const iterations = analysis.take("iterations", Type.Integer())
  const list = analysis.take("stepWeights", Type.Array(Percent))
  const step = analysis.take("stepWeight", Percent)
  const max = analysis.take("maxWeight", Percent) ?? 100
  if (iterations) {
    const bake = durationText((durationOf(interval) * iterations) / 1_000)
    report.changed(
      analysis.at(`iterations ${iterations}`),
      `strategy: blue-green, with ${bake} of analysis after the switch; tests can run against the new instances before it`,
    )
    return { strategy: "blue-green", bake }
  }
  if (!list && !step) {
    report.changed(
      analysis.at("stepWeight"),
      "absent: one instance at a time, each compared with the old ones",
    )
    return { compare: { for: interval } }
  }
  const weights =
    list ??
    Array.from({ length: Math.ceil(max / (step ?? max)) }, (_, i) => Math.min(max, (i + 1) * (step ?? max)))
  const canary = risingWeights(weights)
  report.mapped(
    analysis.at(list ? `stepWeights ${list.join(", ")}` : `stepWeight ${step}, maxWeight ${max}`),
    `canary: ${canary.join(", ")}`,
  )
  report.mapped(analysis.at(`interval ${interval}`), "compare.for: the minimum analysis time at each weight")
  return { canary, compare: { for: interval } }
}

/** Webhooks are not imported, except that a manual gate becomes an approval. */
function webhooks(analysis: Manifest, report: Report): "button" | undefined {
  const hooks = analysis.take("webhooks", Type.Array(Webhook)) ?? []
  for (const { name, type = "rollout" } of hooks) {
    const what = `${analysis.at("webhooks")}[${name}] ${type}`
    if (type.startsWith("confirm-"))
      report.changed(what, "gate: button: approval is requested once, before any traffic shifts")
    else if (type === "pre-rollout")
      report.dropped(
        what,
        "rewrite it as a test, which receives the URL of the new instances in IMMUNITY_URL",
      )
    else if (type === "rollout")
      report.dropped(what, "it is not called, because the analysis uses real traffic")
    else report.dropped(what, "it is not called; use notify to inform other services when a rollout ends")
  }
  return hooks.some(({ type }) => type?.startsWith("confirm-")) ? "button" : undefined
}

function metrics(
  canary: Manifest,
  analysis: Manifest,
  objects: readonly KubernetesObject[],
  report: Report,
): MetricKeys | undefined {
  const metrics = new MetricList()
  for (const metric of analysis.take("metrics", Type.Array(Metric)) ?? []) {
    const what = `${analysis.at("metrics")}[${metric.name}]`
    // `threshold` is a minimum only for the built-in success rate.
    const isRate = !metric.templateRef && metric.name === "request-success-rate"
    const { min, max } =
      metric.thresholdRange ?? (isRate ? { min: metric.threshold } : { max: metric.threshold })
    if (metric.templateRef) {
      const found = fromTemplate(canary, metric, objects, report)
      const worse = worseOf({ min, max })
      if ("problem" in found) report.dropped(what, found.problem)
      else if (!worse) report.dropped(what, unknownDirection)
      else report.mapped(what, metrics.add(metric.name, { ...found, worse, min, max }))
    } else if (metric.name === "request-success-rate") {
      const least = min ?? 0
      const max = `${Number((100 - least).toFixed(3))}pp`
      metrics.change("error_rate", { max })
      report.mapped(
        `${what} at least ${least}%`,
        `metrics.list.error_rate: at most ${max} of the requests fail`,
      )
    } else if (metric.name === "request-duration") {
      const limit = max ?? metric.threshold
      metrics.change("latency_p99", { ...(limit === undefined ? {} : { max: `${limit}ms` }), critical: true })
      report.mapped(`${what}${limit === undefined ? "" : ` at most ${limit} ms`}`, "metrics.list.latency_p99")
    } else report.dropped(what, "it has no templateRef, and Flagger has no metric of that name")
  }
  return metrics.keys
}

/** The query of a MetricTemplate, with the variables that Flagger fills in. */
function fromTemplate(
  canary: Manifest,
  { templateRef, templateVariables = {}, interval = "1m" }: Metric,
  objects: readonly KubernetesObject[],
  report: Report,
) {
  const name = templateRef?.name ?? ""
  const template = objectNamed(objects, "MetricTemplate", name)
  if (!template)
    return { problem: `the MetricTemplate ${name} cannot be read: add it to the file as another document` }
  const { spec } = checked(Template, template, `the MetricTemplate ${name}`)
  if (spec.provider.type !== "prometheus" || spec.provider.address === undefined)
    return {
      problem: `${spec.provider.type} queries are not imported; add this one with a source in metrics.sources`,
    }
  if (spec.provider.secretRef)
    report.dropped(
      `the MetricTemplate ${name}: secretRef ${spec.provider.secretRef.name}`,
      "store the credentials with immunity metrics key, and set `key` on the source",
    )
  const target = canary.peek("spec.targetRef.name", Type.String()) ?? ""
  const values = new Map([
    ["name", canary.peek("metadata.name", Type.String()) ?? ""],
    ["namespace", canary.peek("metadata.namespace", Type.String()) ?? "default"],
    ["target", target],
    ["service", canary.peek("spec.service.name", Type.String()) ?? target],
    ["interval", interval],
    ...Object.entries(templateVariables).map(([key, value]): [string, string] => [`variables.${key}`, value]),
  ])
  const found = translateQuery(spec.query, values, new Set(["target", "name"]))
  return "problem" in found ? found : { url: spec.provider.address, query: found.query }
}
