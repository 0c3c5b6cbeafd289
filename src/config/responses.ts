import type { MetricPolicy } from "../core/model/policy.ts"
import { pathProblem } from "../core/responses/accepted.ts"
import type { File } from "./schema.ts"
import { durationOf } from "./units.ts"

const name = "answers"

/** The metric configured by `responses:`, if any. */
export function responsesMetric({ responses, regions }: File): readonly MetricPolicy[] {
  if (!responses || onlyAccepts(responses, regions)) return []
  return [
    {
      name,
      source: {
        type: "answers",
        ask: responses.paths ?? [],
        accept: responses.accept ?? [],
        every: durationOf(responses.every ?? "2s"),
      },
      kind: "answers",
      worse: "up",
      // A different content is one finding among others; a different shape is enough for a rollback.
      critical: false,
      tolerateRatio: 0,
      tolerateDelta: 0,
    },
  ]
}

/** Without a mirror, `accept` alone declares intended changes to the default signals. */
const onlyAccepts = (
  { accept, paths, every }: NonNullable<File["responses"]>,
  regions: File["regions"],
): boolean =>
  accept !== undefined && paths === undefined && every === undefined && regions.every(({ mirror }) => !mirror)

/** Errors in `responses:`, each with its path below that key. */
export function responsesProblems({
  responses,
  judge,
  metrics,
  regions,
}: File): readonly { readonly path: readonly (string | number)[]; readonly message: string }[] {
  if (!responses) return []
  const problems: { readonly path: readonly (string | number)[]; readonly message: string }[] = []
  responses.accept?.forEach((path, i) => {
    const message = pathProblem(path)
    if (message) problems.push({ path: ["accept", i], message })
  })
  if (onlyAccepts(responses, regions)) return problems
  if (judge !== undefined && judge !== "sequential")
    problems.push({
      path: [],
      message: "the Kayenta judge does not support response comparison; remove judge or responses",
    })
  if (typeof metrics === "object" && metrics.list?.[name])
    problems.push({
      path: [],
      message: `the metric name "${name}" is reserved for response comparison; rename it in metrics.list`,
    })
  if (!regions.some(({ mirror }) => mirror !== undefined))
    problems.push({
      path: [],
      message:
        "response comparison needs mirrored requests, but no region has a mirror; add mirror: <region> to a non-production region",
    })
  return problems
}
