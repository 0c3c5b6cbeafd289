import type { MetricPolicy, Policy, RegionPolicy } from "../core/model/policy.ts"
import { acceptedIn } from "./accept.ts"
import type { File } from "./schema.ts"
import { durationOf } from "./units.ts"

const name = "answers"

/** The metric configured by `responses:`, if any. */
export function responsesMetric(file: File): readonly MetricPolicy[] {
  const { responses, regions } = file
  if (!responses || needsNoMirror(responses, regions)) return []
  return [
    {
      name,
      source: {
        type: "answers",
        ask: responses.paths ?? [],
        accept: acceptedIn(file) ?? [],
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

/** Whether the key is only about rehearsals or, without a mirror, only declares intended changes. */
function needsNoMirror(
  { accept, paths, every, rehearse, deny }: NonNullable<File["responses"]>,
  regions: File["regions"],
): boolean {
  if (every !== undefined) return false
  const hasMirror = regions.some(({ mirror }) => mirror)
  if (rehearse !== undefined) return !hasMirror || (accept ?? paths) === undefined
  if (deny !== undefined && (accept ?? paths) === undefined) return true
  return accept !== undefined && paths === undefined && !hasMirror
}

export function rehearsalPolicy(
  file: File,
  regions: readonly RegionPolicy[],
): Pick<Policy, "rehearsal" | "neverRepeated"> {
  const { responses, signals } = file
  if (!responses?.rehearse) return responses?.deny ? { neverRepeated: responses.deny } : {}
  const { paths = [], deny = [] } = responses
  const isOn = (signal: "content" | "protection"): boolean =>
    signals === "none" || signals?.[signal] !== false
  const neverMirrored = regions.flatMap(({ mirror }) => mirror?.deny ?? [])
  return {
    rehearsal: {
      paths,
      accept: acceptedIn(file) ?? [],
      deny: [...new Set([...deny, ...neverMirrored])],
      signals: { content: isOn("content"), protection: isOn("protection") },
    },
  }
}

/** Errors in `responses:`, each with its path below that key. */
export function responsesProblems({
  responses,
  judge,
  metrics,
  regions,
}: File): readonly { readonly path: readonly (string | number)[]; readonly message: string }[] {
  if (!responses) return []
  const problems: { readonly path: readonly (string | number)[]; readonly message: string }[] = []
  if (needsNoMirror(responses, regions)) return problems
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
        "response comparison needs mirrored requests, but no region has a mirror; add mirror: <region> to a non-production region, or rehearse: true to compare responses before the first user",
    })
  return problems
}
