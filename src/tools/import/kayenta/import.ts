import type { ReportLine } from "../../../config/report-line.ts"
import {
  type CanaryAnalysis,
  type CanaryConfig,
  type CanaryMetric,
  readCanaryConfig,
} from "./canary-config.ts"
import { promqlOf } from "./promql.ts"

export type Imported = {
  /** Keys of an immunity.yaml in dry-run. */
  readonly yaml: {
    readonly metrics: {
      readonly http: false
      readonly sources: Readonly<Record<string, object>>
      readonly list: Readonly<Record<string, object>>
    }
    readonly judge: object
    readonly autonomy: { readonly default: "dry-run" }
  }
  readonly report: readonly ReportLine[]
}

type Mapped = {
  readonly name: string
  readonly metric: object
  readonly judge: object
  readonly groups: readonly string[]
  readonly report: readonly ReportLine[]
}

const source = "prometheus"

/**
 * Converts a canary config of Kayenta to a dry-run with the same queries, thresholds and judge; reports all
 * omissions. Throws when it is no canary config, or when no metric is left.
 */
export function importKayenta(body: string, prometheusUrl: string | undefined): Imported {
  const config = readCanaryConfig(body)
  const report: ReportLine[] = []
  const addLine = (kind: ReportLine["kind"], what: string, how: string) => report.push({ kind, what, how })
  const mapped: Mapped[] = []
  for (const metric of config.metrics) {
    const found = mapMetric(
      metric,
      config,
      mapped.map(({ name }) => name),
    )
    if ("problem" in found) addLine("dropped", metric.name, found.problem)
    else {
      mapped.push(found)
      report.push(...found.report)
    }
  }
  if (mapped.length === 0)
    throw new Error(
      `none of its ${config.metrics.length} metrics can be imported:\n${report.map(({ what, how }) => `  ${what}: ${how}`).join("\n")}`,
    )
  if (prometheusUrl === undefined)
    addLine(
      "changed",
      "address",
      "the file contains no Prometheus URL; edit metrics.sources, or pass --prometheus",
    )
  const judgeName = config.judge?.name ?? "none"
  if (judgeName === "NetflixACAJudge-v1.0")
    addLine("mapped", "judge", "NetflixACAJudge-v1.0 is judge: kayenta")
  else
    addLine(
      "changed",
      "judge",
      `${judgeName} is not supported; judge: kayenta uses NetflixACAJudge-v1.0 instead`,
    )
  const limits = thresholds(config, addLine)
  const groups = weights(config, mapped, addLine)
  addLine(
    "changed",
    "looks",
    "evaluated every 50 samples of 5s, over all data since the start; compare.for sets the duration",
  )
  addLine("changed", "actions", "autonomy is dry-run: verdicts are recorded, but no action is taken")
  return {
    yaml: {
      metrics: {
        http: false,
        sources: { [source]: { type: "prometheus", url: prometheusUrl ?? "http://127.0.0.1:9090" } },
        list: Object.fromEntries(mapped.map(({ name, metric }) => [name, metric])),
      },
      judge: {
        type: "kayenta",
        ...limits,
        ...(Object.keys(groups).length > 0 ? { groups } : {}),
        metrics: Object.fromEntries(mapped.map(({ name, judge }) => [name, judge])),
      },
      autonomy: { default: "dry-run" },
    },
    report,
  }
}

function mapMetric(
  metric: CanaryMetric,
  config: CanaryConfig,
  taken: readonly string[],
): Mapped | { readonly problem: string } {
  const { type } = metric.query
  if (type !== "prometheus")
    return {
      problem: `${type} queries cannot be imported; push this metric, or query it with a json source`,
    }
  const found = promqlOf(metric, config.templates ?? {})
  if ("problem" in found) return found
  const name = nameFor(metric.name, taken)
  const analysis = metric.analysisConfigurations?.canary ?? {}
  const { judge, odd } = thresholdsOf(analysis)
  const groups = metric.groups?.length ? metric.groups : ["all"]
  const changes = [
    ...(metric.groups?.length ? [] : ["it had no group, so it was added to the group all"]),
    ...found.changes,
    ...odd,
    ...(metric.scopeName !== undefined && metric.scopeName !== "default"
      ? [`its scope ${metric.scopeName} is ignored; all metrics compare canary and baseline instances`]
      : []),
  ]
  return {
    name,
    metric: {
      source,
      query: found.query,
      kind: "gauge",
      worse: analysis.direction === "decrease" ? "down" : "up",
      critical: analysis.critical ?? false,
      tolerate: toleratedBy(analysis),
    },
    judge: { groups, ...judge },
    groups,
    report: [
      {
        kind: "mapped",
        what: metric.name,
        how: `metrics.list.${name}, with its thresholds in judge.metrics.${name}`,
      },
      ...changes.map((how): ReportLine => ({ kind: "changed", what: metric.name, how })),
    ],
  }
}

/** All settings of Kayenta's judge, written out, for our defaults differ. */
function thresholdsOf(analysis: CanaryAnalysis): { readonly judge: object; readonly odd: readonly string[] } {
  const odd: string[] = []
  const known = ["increase", "decrease", "either"]
  const direction = analysis.direction ?? "either"
  if (!known.includes(direction))
    odd.push(`its direction ${direction} is unknown, so Kayenta's default is used: either`)
  const { nanStrategy = "remove", outliers, effectSize } = analysis
  if (!["remove", "replace"].includes(nanStrategy))
    odd.push(`its nanStrategy ${nanStrategy} is unknown, so Kayenta's default is used: remove`)
  if (nanStrategy === "replace")
    odd.push(
      "missing samples count as zero, but a metric with no data at all is reported as nodata and never passes",
    )
  if (analysis.mustHaveData === true)
    odd.push("without data it counts as failed in the score, and its own verdict is nodata, not worse")
  const effect = effectSize?.effectSize ?? effectSize?.measure ?? "meanRatio"
  const neutral = effect === "cles" ? 0.5 : 1
  return {
    odd,
    judge: {
      direction: known.includes(direction) ? direction : "either",
      ...(nanStrategy === "replace" ? { nan: "replace" } : {}),
      ...(analysis.mustHaveData === true ? { mustHaveData: true } : {}),
      ...(outliers?.strategy === "remove" ? { outliers: outliers.outlierFactor ?? 3 } : {}),
      ...(effect === "cles" ? { effect } : {}),
      allowedIncrease: effectSize?.allowedIncrease ?? neutral,
      allowedDecrease: effectSize?.allowedDecrease ?? neutral,
      ...(effectSize?.criticalIncrease === undefined
        ? {}
        : { criticalIncrease: effectSize.criticalIncrease }),
      ...(effectSize?.criticalDecrease === undefined
        ? {}
        : { criticalDecrease: effectSize.criticalDecrease }),
      ...(analysis.muted === true ? { muted: true } : {}),
    },
  }
}

/** The tolerance for our own judge, in case a user switches to it. */
function toleratedBy({ direction, effectSize }: CanaryAnalysis): string {
  const decrease = effectSize?.allowedDecrease
  const ratio =
    direction === "decrease"
      ? decrease === undefined || decrease <= 0
        ? 1
        : 1 / decrease
      : (effectSize?.allowedIncrease ?? 1)
  return `${Number((Math.max(0, ratio - 1) * 100).toFixed(2))}%`
}

type Report = (kind: ReportLine["kind"], what: string, how: string) => void

function thresholds(
  { classifier }: CanaryConfig,
  report: Report,
): { readonly pass: number; readonly marginal: number } {
  const given = classifier?.scoreThresholds
  if (given) {
    report("mapped", "scoreThresholds", `pass at ${given.pass}, marginal from ${given.marginal}`)
    return { pass: given.pass, marginal: given.marginal }
  }
  report(
    "changed",
    "scoreThresholds",
    "the file has no thresholds, so 95 and 75 from Kayenta's examples are used",
  )
  return { pass: 95, marginal: 75 }
}

/** Weights of groups that still have metrics, scaled to a sum of 100. */
function weights(
  { classifier }: CanaryConfig,
  mapped: readonly Mapped[],
  report: Report,
): Readonly<Record<string, number>> {
  const given = Object.entries(classifier?.groupWeights ?? {})
  const used = new Set(mapped.flatMap(({ groups }) => groups))
  const left = given.filter(([group]) => used.has(group))
  for (const [group, weight] of given)
    if (!used.has(group))
      report(
        "dropped",
        `group ${group}`,
        `none of its metrics could be imported, so its weight of ${weight} is dropped`,
      )
  const sum = left.reduce((total, [, weight]) => total + weight, 0)
  const free = [...used].some((group) => !left.some(([name]) => name === group))
  if (left.length === 0) return {}
  if (sum === 100 || (free && sum < 100)) {
    report("mapped", "groupWeights", left.map(([group, weight]) => `${group} ${weight}`).join(", "))
    return Object.fromEntries(left)
  }
  const scaled = left.map(([group, weight]): [string, number] => [
    group,
    Math.round((weight * 10_000) / sum) / 100,
  ])
  report(
    "changed",
    "groupWeights",
    `the weights add up to ${sum}, so they were scaled to 100: ${scaled.map((one) => one.join(" ")).join(", ")}`,
  )
  // The last weight takes the rest of 100: rounded weights seldom add up, and a full score must be possible.
  return Object.fromEntries(scaled.slice(0, -1))
}

/** `CPU usage (%)` → `cpu_usage`. */
function nameFor(given: string, taken: readonly string[]): string {
  const plain = given
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, "_")
    .replaceAll(/^[^a-z]+|_+$/g, "")
    .slice(0, 50)
  const name = plain === "" ? "metric" : plain
  const free = (n: number): string => {
    const tried = n === 1 ? name : `${name}_${n}`
    return taken.includes(tried) ? free(n + 1) : tried
  }
  return free(1)
}
