import type { MetricPolicy } from "../model/policy.ts"
import type { Bets } from "./bets.ts"
import { bettingRules, openBets, settle } from "./bets.ts"
import type { InstanceVariance } from "./instance-variance.ts"
import { addToVariance, endVarianceMinute, median, noVariance, variance } from "./instance-variance.ts"
import type { Widened } from "./margins.ts"
import { ratioToExclude } from "./margins.ts"
import type { JudgeOptions, Pace } from "./options.ts"

/**
 * Whether the canary's level (CPU, memory, a queue) exceeds the baseline's by more than the tolerance.
 * Samples depend on each other, so the test uses minutes: differences of logarithms over their usual jump.
 */
export type Shift = {
  readonly worse: Bets
  readonly fine: Bets
  /** The present minute: its seconds, and the sum and number of its differences. */
  readonly seconds: number
  readonly sum: number
  readonly count: number
  /** The difference between two halves of the baseline's instances in the present minute. */
  readonly halves: number
  /** The last full minute's difference. */
  readonly last: number | undefined
  /** Sum of the squared jumps between minutes, halved, and their number. */
  readonly squares: number
  readonly jumps: number
  readonly memory: Memory
  /** How much the instances of a side vary. */
  readonly width: InstanceVariance
  /** Values per side in the last interval. */
  readonly sizes: { readonly canary: number; readonly control: number }
  /** Intervals with data on both sides. */
  readonly samples: number
}

/** Sums for the autocorrelation of neighbouring minutes, from the two halves of the baseline. */
type Memory = {
  /** The first difference, subtracted from the others because instances differ permanently. */
  readonly first: number | undefined
  readonly last: number | undefined
  readonly minutes: number
  readonly sum: number
  readonly products: number
  readonly squares: number
}

const minute = 60
/** Bets on a shift by so many standard deviations of a minute. */
const steps = [0.25, 0.5, 1, 1.8]
const betRules = bettingRules([1, 1, 1, 1])
/** The prior standard deviation of a minute's difference, and its weight in jumps. */
const usualSpread = 0.035
const worthOfUsual = 8
/** The limits of one minute's deviation, in standard deviations. */
const max = 3
const maxAgainst = 4
/**
 * No bet follows a minute this many standard deviations below the tolerance: a young process that fills its
 * caches would otherwise use up the wealth that later reveals a leak.
 */
const hopeless = 2
/** The most that one minute may add, as a part of a proof, and as evidence for ok. */
const partOfProof = 2 / 3
const maxImprovement = 3
/** Neighbouring minutes resemble each other, so their jumps show less than all of their variance. */
const resemblance = 1.5
/**
 * A fair bet on independent normal minutes costs half a square; these minutes are neither, so it costs more.
 */
const loss = 0.55
const strangestJump = 9
/** The smallest excess that must be excluded for an ok, as a part of the baseline's level. */
const leastExcluded = 0.1

export const openShift: Shift = {
  worse: openBets(betRules),
  fine: openBets(betRules),
  seconds: 0,
  sum: 0,
  count: 0,
  last: undefined,
  squares: worthOfUsual * usualSpread ** 2,
  jumps: worthOfUsual,
  halves: 0,
  samples: 0,
  width: noVariance,
  sizes: { canary: 0, control: 0 },
  memory: { first: undefined, last: undefined, minutes: 0, sum: 0, products: 0, squares: 0 },
}

export type Levels = { readonly canary: readonly number[]; readonly control: readonly number[] }

/** The evidence after one more interval. Without levels, as in a warm-up, only time passes. */
export function foldShift(
  past: Shift,
  policy: MetricPolicy,
  options: JudgeOptions,
  seen: Levels | undefined,
  pace: Pace,
): Shift {
  const logs = seen && logsOf(seen, policy)
  const difference = logs && differenceOf(logs, policy)
  const sum = past.sum + (difference ?? 0)
  const count = past.count + (difference === undefined ? 0 : 1)
  const halves = past.halves + (seen ? betweenHalves(seen.control, policy) : 0)
  const seconds = past.seconds + pace.seconds
  const samples = past.samples + (difference === undefined ? 0 : 1)
  const width = logs ? addToVariance(past.width, logs) : past.width
  const sizes = logs ? { canary: logs.canary.length, control: logs.control.length } : past.sizes
  if (seconds < minute) return { ...past, sum, count, halves, seconds, samples, width, sizes }
  const next = {
    ...past,
    samples,
    width: endVarianceMinute(width),
    sizes,
    sum: 0,
    count: 0,
    halves: 0,
    seconds: 0,
  }
  if (count === 0) return next
  const folded = foldMinute(next, policy, -Math.log(options.alpha), pace, sum / count)
  return { ...folded, memory: remember(past.memory, halves / count) }
}

/** The mean level of every second instance of the baseline, minus that of the others. */
function betweenHalves(baseline: readonly number[], policy: MetricPolicy): number {
  const logs = baseline.map((value) => Math.log(value + policy.tolerateDelta))
  if (logs.length < 2 || !logs.every(Number.isFinite)) return 0
  const meanOf = (rest: number) => {
    const half = logs.filter((_, i) => i % 2 === rest)
    return half.reduce((a, b) => a + b, 0) / half.length
  }
  return meanOf(0) - meanOf(1)
}

function remember(past: Memory, difference: number): Memory {
  const first = past.first ?? difference
  const current = difference - first
  return {
    first,
    last: current,
    minutes: past.minutes + 1,
    sum: past.sum + current,
    products: past.products + (past.last === undefined ? 0 : past.last * current),
    squares: past.squares + current ** 2,
  }
}

/** The prior autocorrelation, and its weight in minutes. */
const usualMemory = 0.1
const minutesOfUsual = 5
const strongestMemory = 0.97

/** Autocorrelation of neighbouring minutes, 0 to 1, corrected for the bias of a short series. */
function memoryOf({ minutes, sum, products, squares }: Memory): number {
  const mean = minutes > 0 ? sum / minutes : 0
  const variance = squares - minutes * mean ** 2
  if (minutes < 3 || variance <= 0) return usualMemory
  const raw = (products - (minutes - 1) * mean ** 2) / variance
  const corrected = Math.max(0, raw) + (1 + 3 * Math.max(0, raw)) / minutes
  const believed = (minutes * corrected + minutesOfUsual * usualMemory) / (minutes + minutesOfUsual)
  return Math.min(strongestMemory, believed)
}

/** Above this autocorrelation the last minute nearly determines the next one. */
const tooStrong = 0.93
/** Minutes of the baseline after which its autocorrelation is known well enough. */
const enoughMinutes = 20

/** Whether the baseline's minutes are so similar that a comparison would need hours. */
export const isShiftAutocorrelated = ({ memory }: Shift): boolean =>
  memory.minutes >= enoughMinutes && memoryOf(memory) > tooStrong

/** The pessimistic prior of the autocorrelation, and its weight in minutes. */
const priorMemory = 0.8
const priorMinutes = 10
/** No regression is flagged unless the tolerance is at least this multiple of the typical noise. */
const chancesToFit = 2
/** The variance of a median of many, as a multiple of that of their mean, lies between 1.3 and 1.6. */
const ofMedian = 1.4

/**
 * The typical difference by chance between two equal sides over the whole time, as a logarithm; follows from
 * how instances vary and minutes correlate. Undefined without two instances on a side.
 */
function chanceOf({ width, memory, sizes }: Shift): number | undefined {
  const one = variance(width)
  if (one === undefined) return undefined
  const { minutes } = memory
  const suspected = (minutes * memoryOf(memory) + priorMinutes * priorMemory) / (minutes + priorMinutes)
  const alike = Math.min(1, (1 + suspected) / (1 - suspected) / minutes)
  return Math.sqrt(one * alike * (1 / sizes.canary + (sizes.control > 2 ? ofMedian : 1) / sizes.control))
}

/** The typical difference by chance between equal sides, and the tolerance, as parts of the level. */
export type ChanceDifference = { readonly apart: number; readonly tolerated: number }

/**
 * Set when chance alone may reach the tolerance, or the excluded margin where none is tolerated. Undefined
 * otherwise, or when the chance difference is unknown.
 */
export function chanceDifferenceOfShift(shift: Shift, policy: Widened): ChanceDifference | undefined {
  const { tolerated, excluded } = limitsOf(policy)
  const chance = chanceOf(shift) ?? 0
  const limit = tolerated > 0 ? tolerated : excluded
  return chancesToFit * chance > limit
    ? { apart: Math.exp(chance) - 1, tolerated: Math.exp(limit) - 1 }
    : undefined
}

/** How much more the mean varies than that of independent samples: samples of a minute count as one. */
export function scatterOfLevel({ memory, samples }: Shift): number {
  const m = memoryOf(memory)
  return Math.max(1, samples / Math.max(1, memory.minutes)) * ((1 + m) / (1 - m))
}

function foldMinute(past: Shift, policy: MetricPolicy, proof: number, pace: Pace, difference: number): Shift {
  const spread = Math.sqrt(past.squares / past.jumps)
  const memory = memoryOf(past.memory)
  // A single baseline value has no halves to show its autocorrelation, so the pessimistic prior applies.
  const accusing = past.sizes.control < 2 ? Math.max(memory, priorMemory) : memory
  const bet = (limit: number, sign: 1 | -1, memory: number) => {
    // The new part of this minute, and its variation: jumps show 1 − memory of a minute's variance.
    const innovation = past.last === undefined ? 1 / Math.sqrt(1 - memory) : Math.sqrt(1 + memory)
    const remembered = past.last === undefined ? 0 : memory * (past.last - limit)
    const fresh = difference - limit - remembered
    const z = Math.max(-maxAgainst, Math.min(max, (sign * fresh) / (spread * innovation)))
    return steps.map((step) => step * z - loss * step * step)
  }
  const { tolerated, excluded } = limitsOf(policy)
  const staked = past.last === undefined || past.last > tolerated - hopeless * spread
  const jump = past.last === undefined ? undefined : difference - past.last
  const square = jump === undefined ? 0 : Math.min(strangestJump * spread ** 2, (resemblance * jump ** 2) / 2)
  return {
    ...past,
    worse: staked
      ? settle(past.worse, betRules, bet(tolerated, 1, accusing), partOfProof * proof)
      : past.worse,
    fine: settle(past.fine, betRules, bet(excluded, -1, memory), maxImprovement, pace.praiseCeiling),
    last: difference,
    squares: past.squares + square,
    jumps: past.jumps + (jump === undefined ? 0 : 1),
  }
}

/** Log e-value that the canary's level is worse. */
export const logShift = ({ worse }: Shift): number => worse.log

/** Whether a worse level is excluded, at the alpha of promotion. */
export const isShiftExcluded = ({ fine }: Shift, promotionAlpha: number): boolean =>
  fine.log >= -Math.log(promotionAlpha)

/** The tolerance, and the excess that must be excluded for an ok, as parts of the baseline's level. */
export const partsOf = (policy: Widened) => ({
  tolerated: policy.tolerateRatio,
  excluded: Math.max(leastExcluded, 2 * ratioToExclude(policy)),
})

function limitsOf(policy: MetricPolicy): { readonly tolerated: number; readonly excluded: number } {
  const { tolerated, excluded } = partsOf(policy)
  return { tolerated: Math.log(1 + tolerated), excluded: Math.log(1 + excluded) }
}

/**
 * Both sides on a logarithmic scale. The tolerated difference is added to all levels, so that those near 0
 * can be compared. Undefined without data on a side or for a level without a logarithm.
 */
function logsOf({ canary, control: baseline }: Levels, policy: MetricPolicy): Levels | undefined {
  if (canary.length === 0 || baseline.length === 0) return undefined
  const logOf = (value: number) => Math.log(value + policy.tolerateDelta)
  const logs = { canary: canary.map(logOf), control: baseline.map(logOf) }
  return [...logs.canary, ...logs.control].every(Number.isFinite) ? logs : undefined
}

/** The canary's mean beyond the baseline's median, which one noisy instance does not move. */
function differenceOf({ canary, control: baseline }: Levels, policy: MetricPolicy): number {
  const beyond = canary.reduce((a, b) => a + b, 0) / canary.length - median(baseline)
  return policy.worse === "up" ? beyond : -beyond
}
