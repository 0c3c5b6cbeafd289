import { Type } from "typebox"
import type { OwnMetric } from "../core/state/external.ts"
import { Yaml } from "./document.ts"
import { metricsOf } from "./metrics.ts"
import type { Problem } from "./problem.ts"
import { metricReferences } from "./read-policy.ts"
import { type File, FileSchema } from "./schema.ts"

/** The file may be a whole immunity.yaml, or hold nothing else. */
const MetricsFile = Type.Object({ metrics: FileSchema.properties.metrics })

/** Reads the entries of `metrics.list` for an analysis of a deployment that another system runs. */
export function readAnalysisMetrics(
  text: string,
  file: string,
): { readonly metrics: readonly OwnMetric[] } | { readonly problems: readonly Problem[] } {
  const yaml = new Yaml(text, file)
  yaml.checkWith(MetricsFile)
  if (yaml.hasErrors) return { problems: yaml.problems }
  const { metrics: section } = yaml.value as Pick<File, "metrics">
  if (typeof section !== "object" || Object.keys(section.list ?? {}).length === 0) {
    yaml.problem("C102", ["metrics"], "the file defines no metric; add one under metrics.list")
    return { problems: yaml.problems }
  }
  metricReferences(yaml, { metrics: section })
  if (yaml.hasErrors) return { problems: yaml.problems }
  const metrics = metricsOf({ metrics: { ...section, http: false } }).flatMap(({ source, ...metric }) => {
    const refuse = (message: string): [] => {
      yaml.problem("C102", ["metrics", "list", metric.name], `${metric.name} ${message}`, "error", true)
      return []
    }
    if (source.type !== "prometheus")
      return refuse(
        "cannot be analyzed, because only Prometheus is read; give it a source of type prometheus",
      )
    const { query, bad, unit } = source
    return [query, bad ?? query].every((one) => one.includes(`\${instance}`))
      ? { ...metric, query, bad, unit }
      : refuse(`would be the same for both versions; add instance="\${instance}" to its queries`)
  })
  return yaml.hasErrors ? { problems: yaml.problems } : { metrics }
}
