import { bucketsPerOctave, type Histogram, type Observation } from "../model/measurement.ts"
import { mergeHistograms } from "./histogram.ts"

export type WideHistogram = Extract<Observation, { kind: "histogram" }> & {
  readonly edges: readonly number[]
}

/** With fewer edges in common, most slowdowns would be invisible. */
const minCommonEdges = 3

/**
 * Both sums in the buckets that all of their parts resolve, as when a release changes its instrumentation.
 * Undefined if the layouts have too little in common.
 */
export function sumOnCommonEdges(
  canary: readonly WideHistogram[],
  baseline: readonly WideHistogram[],
): { readonly canary: WideHistogram; readonly control: WideHistogram } | undefined {
  const layouts = [...canary, ...baseline].map(({ edges }) => edges)
  const edges = layouts.reduce((common, layout) => common.filter((edge) => layout.includes(edge)))
  if (edges.length < minCommonEdges && layouts.some(({ length }) => length > edges.length)) return undefined
  const last = (edges.at(-1) ?? 0) + bucketsPerOctave
  const sum = (parts: readonly WideHistogram[]): WideHistogram => ({
    kind: "histogram",
    edges,
    buckets: parts
      .flatMap(({ buckets }) => buckets)
      .map(([bucket, count]): Histogram => [[edges.find((edge) => edge >= bucket) ?? last, count]])
      .reduce(mergeHistograms, []),
  })
  return { canary: sum(canary), control: sum(baseline) }
}
