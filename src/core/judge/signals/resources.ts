import type { ResourceSample, Sides, SignalData } from "../../model/signals.ts"
import type { Duration } from "../../model/time.ts"
import { formatCount, formatNumber } from "../format-numbers.ts"
import type { Change, Regression, SignalResult } from "./regression.ts"

/** Samples of one instance, oldest first. */
type History = readonly ResourceSample[]

export type ResourcesState = Sides<readonly History[]> & { readonly previous: History }

export const noResources: ResourcesState = { canary: [], baseline: [], previous: [] }

const megabyte = 1024 ** 2
/** How long growth or CPU usage must last; start-up work and garbage collection cycles are shorter. */
const sustained: Duration = 120_000
/** Growth that is younger and smaller than this may be a cache that is still filling. */
const filling = { time: 6 * 60_000, megabytes: 512 }
const maxSamples = 720
const tolerated = { growthFactor: 2, levelFactor: 1.25, megabytes: 48, cpuFactor: 3, cores: 0.05 }

/** The state after one more sample of each instance. Instances that are gone are forgotten. */
export function observeResources(
  past: ResourcesState,
  data: Extract<SignalData, { kind: "resources" }>,
): ResourcesState {
  const extend = (side: keyof Sides<History>): readonly History[] =>
    data[side].map((sample) => {
      const known = past[side].find(([first]) => first?.instance === sample.instance) ?? []
      // Counters start again when the router restarts.
      const continues = (known.at(-1)?.requests ?? 0) <= sample.requests
      return [...(continues ? known : []), sample].slice(-maxSamples)
    })
  return { canary: extend("canary"), baseline: extend("baseline"), previous: data.previous ?? past.previous }
}

/** Undefined where instances report no memory, or there is nothing to compare with. */
export function memoryResult(all: ResourcesState, allowsColdStart: boolean): SignalResult | undefined {
  const state = reporting(all, "memoryBytes")
  if (!state) return undefined
  const level = (history: History): number => megabytes(history.at(-1))
  const summary = `no leak found: at most ${formatCount(highest(state.canary, level))} MB per instance`
  const result = resultOf(state, level, "memory", (history) => leakIn(history, state))
  const isFilling = allowsColdStart && state.canary.every(mayBeFilling)
  const regressions = isFilling ? result.regressions.map(awaitLevelling) : result.regressions
  return { ...result, regressions, unit: "MB", summary }
}

const mayBeFilling = (history: History): boolean =>
  change(history, "age") < filling.time && change(history, "memoryBytes") < filling.megabytes * megabyte

const awaitLevelling = (found: Regression): Regression => ({
  ...found,
  isProven: false,
  isPending: true,
  because: `${found.because}; checking whether it levels off after the warm-up`,
})

/** Undefined where instances report no CPU time, or there is nothing to compare with. */
export function cpuResult(all: ResourcesState): SignalResult | undefined {
  const state = reporting(all, "cpuSeconds")
  if (!state) return undefined
  const usage = (history: History): number => cores(recent(history))
  const summary = `no sustained increase found: at most ${percent(highest(state.canary, usage))} of a core per instance`
  return { ...resultOf(state, usage, "cpu", (history) => excessCpuIn(history, state)), unit: "%", summary }
}

function leakIn(history: History, { baseline, previous }: ResourcesState): string | undefined {
  if (change(history, "age") < sustained) return undefined
  // The lowest value of each period is what garbage collection could not free.
  const floors = quarters(history).map((part) => Math.min(...part.map(megabytes)))
  const steps = [...floors.slice(1), megabytes(history.at(-1))].map((level, i) => level - (floors[i] ?? 0))
  const grown = change(history, "memoryBytes") / megabyte
  if (steps.some((step) => step < grown / 8)) return undefined
  const earlier = atSameAgeAndLoad(previous, history)
  const peak = (samples: History): number => Math.max(...samples.map(megabytes))
  const growth = (samples: History): number => peak(samples) - megabytes(samples[0])
  const expected = highest(earlier ? [earlier, ...baseline] : baseline, growth)
  if (grown <= tolerated.growthFactor * expected + tolerated.megabytes) return undefined
  const found = `memory grew steadily by ${formatCount(grown)} MB in ${formatCount(change(history, "age") / 1_000)}s and ${formatCount(change(history, "requests"))} requests`
  if (earlier)
    return `${found} (previous release at the same age and load: ${formatCount(growth(earlier))} MB)`
  // Without a record of the previous release's start, a young process may grow to the size of an old one.
  const [level, warmedUp] = [megabytes(history.at(-1)), highest(baseline, peak)]
  if (baseline.length === 0 || level <= tolerated.levelFactor * warmedUp + tolerated.megabytes)
    return undefined
  return `${found}, to ${formatCount(level)} MB (baseline at most ${formatCount(warmedUp)} MB)`
}

/** Usage that would fail the release if it lasted. */
export function doubtedCpuUsage(all: ResourcesState): readonly Change[] {
  const state = reporting(all, "cpuSeconds")
  const isHigh = state?.canary.some((history) => {
    const window = recent(history, sustained / 4)
    return ownUsage(window) > toleratedUsage(expectedUsage(window, state) ?? Number.POSITIVE_INFINITY)
  })
  return isHigh ? [{ endpoint: "", path: "cpu" }] : []
}

const ownUsage = (history: History): number => cores(history) - perSecond(history, "repeatedSeconds")

const toleratedUsage = (expected: number): number => tolerated.cpuFactor * expected + tolerated.cores

/** The most that the previous release would use at this load; undefined without a record of it. */
function expectedUsage(window: History, { baseline, previous }: ResourcesState): number | undefined {
  const earlier = atSameAgeAndLoad(previous, window)
  const references = [...baseline.map((history) => recent(history)), ...(earlier ? [earlier] : [])].filter(
    ({ length }) => length > 1,
  )
  const load = (samples: History): number => (change(samples, "requests") + 1) / change(samples, "age")
  if (references.length === 0) return undefined
  return highest(references, (samples) => cores(samples) * Math.max(1, load(window) / load(samples)))
}

function excessCpuIn(history: History, state: ResourcesState): string | undefined {
  const window = recent(history)
  if (change(window, "age") < sustained) return undefined
  const expected = expectedUsage(window, state)
  const usage = quarters(window).map(ownUsage)
  // Usage that is still falling is a compiler or a cache warming up.
  const isFalling = (usage.at(-1) ?? 0) < 0.7 * (usage[0] ?? 0)
  if (expected === undefined || isFalling || Math.min(...usage) <= toleratedUsage(expected)) return undefined
  return `an instance used ${percent(cores(window))} of a core for ${sustained / 1_000}s (previous release at the same load: at most ${percent(expected)})`
}

/** The previous release from the canary's first age until it was as old and had served as many requests. */
function atSameAgeAndLoad(previous: History, canary: History): History | undefined {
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

/** A regression needs at least half of the instances: one of many may be running a scheduled job. */
function resultOf(
  state: ResourcesState,
  value: (history: History) => number,
  path: string,
  check: (history: History) => string | undefined,
): Omit<SignalResult, "unit" | "summary"> {
  const found = state.canary.flatMap((history) => check(history) ?? [])
  const [because] = found
  const counts = { canary: found.length, baseline: 0 }
  const regressions: readonly Regression[] =
    because !== undefined && 2 * found.length >= state.canary.length
      ? [{ endpoint: "", path, because, counts, isProven: true, isClear: false, logEvidence: 0 }]
      : []
  const summary = (side: readonly History[]) =>
    side.length === 0 ? undefined : { value: highest(side, value), samples: side.flat().length }
  return { canary: summary(state.canary), baseline: summary(state.baseline), regressions }
}

type Quantity = Exclude<keyof ResourceSample, "instance">

function reporting(state: ResourcesState, quantity: Quantity): ResourcesState | undefined {
  const known = (history: History): History => history.filter((sample) => sample[quantity] !== undefined)
  const side = (all: readonly History[]): readonly History[] =>
    all.map(known).filter(({ length }) => length > 0)
  const [canary, baseline, previous] = [side(state.canary), side(state.baseline), known(state.previous)]
  return canary.length > 0 && baseline.length + previous.length > 0
    ? { canary, baseline, previous }
    : undefined
}

function recent(history: History, length: Duration = sustained): History {
  const since = (history.at(-1)?.age ?? 0) - length
  return history.slice(
    Math.max(
      0,
      history.findLastIndex(({ age }) => age <= since),
    ),
  )
}

/** Four consecutive periods that share their boundary samples. */
function quarters(history: History): readonly History[] {
  const boundary = (i: number): number => Math.round((i * (history.length - 1)) / 4)
  return [0, 1, 2, 3].map((i) => history.slice(boundary(i), boundary(i + 1) + 1))
}

const change = (history: History, quantity: Quantity): number =>
  (history.at(-1)?.[quantity] ?? 0) - (history[0]?.[quantity] ?? 0)
const perSecond = (history: History, quantity: Quantity): number =>
  (1_000 * Math.max(0, change(history, quantity))) / Math.max(1, change(history, "age"))
const cores = (history: History): number => perSecond(history, "cpuSeconds")
const megabytes = (sample: ResourceSample | undefined): number => (sample?.memoryBytes ?? 0) / megabyte
const highest = (all: readonly History[], of: (history: History) => number): number =>
  Math.max(0, ...all.map(of))
const percent = (fraction: number): string => `${formatNumber(Math.round(fraction * 1_000) / 10)}%`
