import type { InstanceShare } from "../model/measurement.ts"

/**
 * How much equal instances differ permanently, learned from the baseline. Each is compared with the others of
 * the same interval and summed over time, so that load and short fluctuations do not count.
 */
export type Differences = readonly InstanceSum[]

/** The sums of one instance. */
type InstanceSum = {
  readonly id: string
  /** The expected number of bad requests, or the number of values. */
  readonly due: number
  /** Bad requests beyond the expected ones, or logarithms beyond the mean of all instances. */
  readonly beyond: number
  /** For values: the sum of squared logarithms beyond the mean. */
  readonly squares: number
}

export const noDifferences: Differences = []

/** Keeps the state small; more instances would add little. */
const maxInstances = 32

/** The sums after one interval of equal instances. Fewer than two show no difference. */
export function addInstances(
  past: Differences,
  kind: "share" | "level",
  seen: readonly InstanceShare[],
): Differences {
  if (seen.length < 2) return past
  const all = seen.reduce((sum, { n }) => sum + n, 0)
  const mean = seen.reduce((sum, each) => sum + each.sum, 0) / all
  if (kind === "share" && !(mean > 0)) return past
  const sums = new Map(past.map((each) => [each.id, each]))
  for (const { id, n, sum, squares } of seen) {
    const known = sums.get(id)
    if (!known && sums.size >= maxInstances) continue
    const before = known ?? { id, due: 0, beyond: 0, squares: 0 }
    sums.set(id, {
      id,
      due: before.due + (kind === "share" ? n * mean : n),
      beyond: before.beyond + sum - n * mean,
      squares: before.squares + (kind === "share" ? 0 : squares - 2 * mean * sum + n * mean * mean),
    })
  }
  return [...sums.values()]
}

/** Guesses at the standard deviation of an instance's effect, relative to the level, with their priors. */
const guesses = [
  [0.02, 0.4],
  [0.05, 0.35],
  [0.1, 0.19],
  [0.2, 0.05],
  [0.4, 0.008],
  [0.8, 0.002],
] as const

/** The assumed share of broken instances, whose values do not show how far sound ones differ. */
const broken = 0.02
const brokenDeviation = 3

/** With fewer expected events an instance's own rate, and the median of all, mean little. */
const enoughForMedian = 5

/** The probabilities of the guesses before any comparison. */
const priors: readonly number[] = guesses.map(([, prior]) => prior)

/**
 * The probabilities of the guesses after the data; they sum to 1. `scatter` ≥ 1: how strongly single values
 * depend on each other.
 */
function beliefs(spread: Differences, kind: "share" | "level", scatter: number): readonly number[] {
  const variance = (kind === "share" ? 1 : withinOf(spread)) * scatter
  const effects = spread.map(({ due, beyond }) => ({ effect: beyond / due, worth: due / variance }))
  const centre =
    median(effects.map(({ worth }) => worth)) < enoughForMedian
      ? 0
      : median(effects.map(({ effect }) => effect))
  const logs = guesses.map(([deviation, prior]) =>
    effects.reduce((sum, { effect, worth }) => {
      const off = effect - centre
      const sound = (1 - broken) * density(off, deviation ** 2 + 1 / worth)
      return sum + Math.log(sound + broken * density(off, brokenDeviation ** 2 + 1 / worth))
    }, Math.log(prior)),
  )
  const max = Math.max(...logs)
  const weights = logs.map((log) => Math.exp(log - max))
  const all = weights.reduce((a, b) => a + b, 0)
  return weights.map((weight) => weight / all)
}

/** The variance of single values within an instance. */
function withinOf(spread: Differences): number {
  const [due, squares] = spread.reduce(
    ([n, sum], each) => [n + each.due, sum + each.squares - each.beyond ** 2 / each.due],
    [0, 0],
  )
  return Math.max(squares / due, 1e-6)
}

/** Instances per side; 0 where the source does not separate them. */
export type Sides = { readonly canary: number; readonly control: number }

export const areInstancesKnown = ({ canary, control: baseline }: Sides): boolean => canary > 0 && baseline > 0

/** The learned difference between instances, or the prior one without data. */
export type Learned = {
  /** The ratio by which a sound side is worse with probability `risk` at most. */
  readonly ratio: number
  /** The same ratio before any data, as a lower limit for sides without data. */
  readonly unseen: () => number
  /** The typical deviation of one instance from the others, as a part of the level. */
  readonly typical: number
  readonly instances: number
}

/**
 * How much worse than the baseline an equal canary may be, with an error probability of `risk`. Uses the
 * priors for fewer than two known instances; undefined when the source does not separate them.
 */
export function learnedFrom(
  spread: Differences,
  kind: "share" | "level",
  scatter: number,
  sides: Sides,
  risk: number,
): Learned | undefined {
  if (spread.length < 2 && !areInstancesKnown(sides)) return undefined
  const believed = spread.length < 2 ? priors : beliefs(spread, kind, scatter)
  const both = Math.sqrt(1 / Math.max(1, sides.canary) + 1 / Math.max(1, sides.control))
  const typical = Math.sqrt(
    guesses.reduce((sum, [deviation], i) => sum + (believed[i] ?? 0) * deviation ** 2, 0),
  )
  return {
    ratio: ratioWith(believed, both, risk),
    unseen: () => ratioWith(priors, both, risk),
    typical,
    instances: spread.length,
  }
}

/** The ratio that two sides exceed with probability `risk`, when `both` scales their deviation. */
function ratioWith(believed: readonly number[], both: number, risk: number): number {
  const beyond = (distance: number) =>
    guesses.reduce(
      (sum, [deviation], i) => sum + (believed[i] ?? 0) * normalTail(distance / (deviation * both)),
      0,
    )
  let [low, high] = [0, 8]
  for (let i = 0; i < 24; i++) {
    const middle = (low + high) / 2
    if (beyond(middle) > risk) low = middle
    else high = middle
  }
  return Math.exp(high) - 1
}

const density = (x: number, variance: number): number =>
  Math.exp(-(x * x) / (2 * variance)) / Math.sqrt(2 * Math.PI * variance)

/** Share of the standard normal distribution above `x` ≥ 0, to 1e-7 (Abramowitz and Stegun, 26.2.17). */
function normalTail(x: number): number {
  const t = 1 / (1 + 0.2316419 * x)
  const sum = t * (0.31938153 + t * (-0.356563782 + t * (1.781477937 + t * (-1.821255978 + t * 1.330274429))))
  return density(x, 1) * sum
}

function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b)
  const half = sorted.length >> 1
  const upper = sorted[half] ?? 0
  return sorted.length % 2 === 1 ? upper : ((sorted[half - 1] ?? upper) + upper) / 2
}
