import { createHash } from "node:crypto"
import { canonicalJson } from "../../core/model/canonical-json.ts"
import type { Edition, Verdict } from "../../core/model/verdict.ts"
import type { ComparisonLine } from "../analysis/comparison-export.ts"
import { evaluationsOf, headerOf, type Reevaluation } from "../analysis/reevaluate.ts"

/** Everything that the decisions on one rollout rest on; it can be checked without a server. */
export type Proof = {
  /** `papi#7`. */
  readonly rollout: string
  /** The measurements of each stage, with the sha256 of each line. */
  readonly stages: readonly {
    readonly lines: readonly ComparisonLine[]
    readonly digests: readonly string[]
  }[]
  /** The verdicts of each recorded evaluation, with their hash from the journal. */
  readonly looks: readonly { readonly hash: string; readonly evidence: unknown }[]
}

export type Verified = {
  readonly looks: number
  /** Sentences, the first difference first; empty where every number is as it was judged. */
  readonly differences: readonly string[]
}

type Recorded = { stage?: string; until?: number; verdicts?: unknown; edition?: Edition }

export const digestOf = (value: unknown): string =>
  createHash("sha256").update(canonicalJson(value)).digest("hex")

/** Judges the measurements again and compares each number with what was recorded. */
export function verify({ stages, looks }: Proof): Verified {
  const byEdition = new Map<Edition, readonly Reevaluation[]>()
  const numbers = looks.flatMap(({ evidence }, i) => {
    const { stage, until, verdicts, edition = 1 } = evidence as Recorded
    // A rehearsal stores no responses, so only its hash can be checked.
    if (stage === "rehearsing") return []
    const judged = byEdition.get(edition) ?? stages.flatMap(({ lines }) => evaluationsBy(edition, lines))
    byEdition.set(edition, judged)
    const comparable = (all: unknown): unknown =>
      withoutWording(edition === 1 ? asFirstEdition(all, verdicts) : all)
    // A stage appears once for each of the settings that it was judged under.
    const found = judged
      .filter(({ interval }) => interval.stage === stage && interval.to === until)
      .map((again) => firstDifference(comparable(verdicts), comparable(again.verdicts), ""))
    const differs = found.includes(undefined) ? undefined : (found[0] ?? ": its measurements are missing")
    return differs === undefined ? [] : [`check ${i + 1}${differs}`]
  })
  const changedEvaluations = looks.flatMap(({ hash, evidence }, i) =>
    digestOf(evidence) === hash ? [] : [`check ${i + 1}: its recorded verdicts were changed`],
  )
  const changedLines = stages.flatMap(({ lines, digests }) =>
    lines.flatMap((line, i) =>
      digestOf(line) === digests[i]
        ? []
        : [`${headerOf(lines)?.case}: line ${i + 1}, of type ${line.type}, was changed`],
    ),
  )
  return { looks: looks.length, differences: [...numbers, ...changedEvaluations, ...changedLines] }
}

function evaluationsBy(edition: Edition, lines: readonly ComparisonLine[]): readonly Reevaluation[] {
  const basis = headerOf(lines)?.basis
  return basis ? [...evaluationsOf(lines, { ...basis, edition })] : []
}

/**
 * The first edition had no variants, so it counted the findings in sampled responses differently. It also merged
 * those that several endpoints share, and such a list is not compared.
 */
function asFirstEdition(verdicts: unknown, recorded: unknown): unknown {
  if (!Array.isArray(verdicts) || !Array.isArray(recorded)) return verdicts
  return verdicts.map((verdict: Verdict, i) => {
    const { metric, paths }: Partial<Verdict> = recorded[i] ?? {}
    const isSampled = metric === "content" || metric === "protection"
    const isMerged = isSampled && paths?.some(({ endpoint }) => endpoint === "")
    return {
      ...verdict,
      ...(isSampled && { canary: { ...verdict.canary, value: undefined } }),
      paths: isMerged ? undefined : verdict.paths?.map((path) => ({ ...path, variant: undefined })),
    }
  })
}

/**
 * Drops the explanations, whose wording differs between versions, and `pending`, which older versions recorded
 * only as text. The evidence hash still covers both.
 */
const withoutWording = (verdicts: unknown): unknown =>
  JSON.parse(canonicalJson(verdicts ?? null), (key, value: unknown) => {
    if (key === "because" || key === "pending") return undefined
    return key === "advisory" ? true : value
  })

/** The path of the first value that differs, with both values. */
function firstDifference(recorded: unknown, again: unknown, path: string): string | undefined {
  if (Object.is(recorded, again)) return undefined
  if (!isObject(recorded) || !isObject(again))
    return `${path}: recorded as ${JSON.stringify(recorded)}, recomputed as ${JSON.stringify(again)}`
  for (const key of new Set([...Object.keys(recorded), ...Object.keys(again)])) {
    const name = Array.isArray(recorded) ? nameOf(recorded[Number(key)], key) : key
    const found = firstDifference(recorded[key], again[key], `${path} ${name}`)
    if (found !== undefined) return found
  }
  return undefined
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null

/** Verdicts go by the name of their metric. */
const nameOf = (item: unknown, key: string): string =>
  isObject(item) && typeof item.metric === "string" ? item.metric : key
