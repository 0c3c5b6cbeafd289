import { formatDuration } from "../../model/durations.ts"
import type { Finding, Report, Strength } from "../../model/finding.ts"
import type { Rule } from "../../model/rule.ts"
import type { ResourceSample, Sides, SignalData } from "../../model/signals.ts"
import { thresholds } from "../../model/thresholds.ts"
import type { Summary } from "../../model/verdict.ts"

/** Samples of one instance, oldest first. */
export type Samples = readonly ResourceSample[]

export type ResourcesState = Sides<readonly Samples[]> & { readonly previous: Samples }

export const noResources: ResourcesState = { canary: [], baseline: [], previous: [] }

const maxSamples = 720
const { sustained } = thresholds.resources

/** The state after one more sample of each instance. Instances that are gone are forgotten. */
export function observeResources(
  past: ResourcesState,
  data: Extract<SignalData, { kind: "resources" }>,
): ResourcesState {
  const extend = (side: keyof Sides<Samples>): readonly Samples[] =>
    data[side].map((sample) => {
      const known = past[side].find(([first]) => first?.instance === sample.instance) ?? []
      // Counters start again when the router restarts.
      const continues = (known.at(-1)?.requests ?? 0) <= sample.requests
      return [...(continues ? known : []), sample].slice(-maxSamples)
    })
  return { canary: extend("canary"), baseline: extend("baseline"), previous: data.previous ?? past.previous }
}

type Quantity = Exclude<keyof ResourceSample, "instance">

/** How one quantity of each instance is compared. */
export type ResourceCheck = {
  readonly quantity: Quantity
  readonly rule: Rule
  readonly unit: "MB" | "%"
  readonly value: (samples: Samples) => number
  /** Describes the excess of an instance that has been sampled for long enough, if it has one. */
  readonly excess: (samples: Samples, state: ResourcesState) => string | undefined
  /** Describes what may become an excess. */
  readonly hint?: (samples: Samples, state: ResourcesState) => string | undefined
  /** The sentence for a release without a finding, given the highest value. */
  readonly summary: (highest: number) => string
}

/** A finding needs at least half of the instances: one of many may be running a scheduled job. */
export function resourceReport(all: ResourcesState, check: ResourceCheck): Report {
  const state = reporting(all, check.quantity)
  if (state.canary.length === 0 || state.baseline.length + state.previous.length === 0) {
    const side = state.canary.length === 0 ? "the release's instances" : "a previous release"
    return { findings: [], coverage: "unavailable", summary: `there are no readings of ${side}` }
  }
  const watched = state.canary.filter((samples) => change(samples, "age") >= sustained)
  const found = watched.flatMap((samples) => check.excess(samples, state) ?? [])
  const hints = state.canary.flatMap((samples) => check.hint?.(samples, state) ?? [])
  const finding = (strength: Strength, sentences: readonly string[]): readonly Finding[] =>
    sentences.slice(0, 1).map((because) => ({
      endpoint: "",
      path: check.rule.path,
      severity: check.rule.severity,
      strength,
      because,
      counts: { canary: sentences.length, baseline: 0 },
      logEvidence: 0,
    }))
  const summary = (side: readonly Samples[]): Summary | undefined =>
    side.length === 0 ? undefined : { value: highest(side, check.value), samples: side.flat().length }
  const isChecked = 2 * watched.length >= state.canary.length
  return {
    findings: [
      ...finding("hint", hints),
      ...finding("proven", 2 * found.length >= state.canary.length ? found : []),
    ],
    coverage: isChecked ? "checked" : "too-little-data",
    summary: isChecked
      ? check.summary(highest(state.canary, check.value))
      : `measured for less than ${formatDuration(sustained)}`,
    figures: { unit: check.unit, canary: summary(state.canary), baseline: summary(state.baseline) },
  }
}

function reporting(state: ResourcesState, quantity: Quantity): ResourcesState {
  const known = (samples: Samples): Samples => samples.filter((sample) => sample[quantity] !== undefined)
  const side = (all: readonly Samples[]): readonly Samples[] =>
    all.map(known).filter(({ length }) => length > 0)
  return { canary: side(state.canary), baseline: side(state.baseline), previous: known(state.previous) }
}

/** The previous release from the canary's first age until it was as old and had served as many requests. */
export function atSameAgeAndLoad(previous: Samples, canary: Samples): Samples | undefined {
  const [first, last] = [canary[0], canary.at(-1)]
  if (!first || !last) return undefined
  const from = Math.max(
    0,
    previous.findLastIndex(({ age, requests }) => age <= first.age && requests <= first.requests),
  )
  const to = previous.findIndex(({ age, requests }) => age >= last.age && requests >= last.requests)
  const startsInTime = (previous[from]?.age ?? 0) <= first.age + sustained / 4
  // Under much more load, the previous release had warmed up before its first sample.
  const startsCold = (previous[from]?.requests ?? 0) <= first.requests + change(canary, "requests") / 4
  return to > from && startsInTime && startsCold ? previous.slice(from, to + 1) : undefined
}

/** Four consecutive periods that share their boundary samples. */
export function quarters(samples: Samples): readonly Samples[] {
  const boundary = (i: number): number => Math.round((i * (samples.length - 1)) / 4)
  return [0, 1, 2, 3].map((i) => samples.slice(boundary(i), boundary(i + 1) + 1))
}

export const change = (samples: Samples, quantity: Quantity): number =>
  (samples.at(-1)?.[quantity] ?? 0) - (samples[0]?.[quantity] ?? 0)

export const highest = (all: readonly Samples[], of: (samples: Samples) => number): number =>
  Math.max(0, ...all.map(of))
