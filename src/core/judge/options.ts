import { defaultAlpha } from "../model/false-alarms.ts"
import type { Duration } from "../model/time.ts"
import type { Edition } from "../model/verdict.ts"
import type { StartRecord } from "./previous-start.ts"

export type JudgeOptions = {
  /** The false-alarm probability, over all metrics and evaluations. */
  readonly alpha: number
  /** Probability that a metric beyond its promotion margin is ever called ok. */
  readonly promotionAlpha: number
  /** Canary requests below which neither proportion nor latency is ok. */
  readonly minSamples: number
  /** There is no baseline: the first deploy, or after 100%. Only absolute targets apply then. */
  readonly solo: boolean
  /** Whether to bound extra failures as well, for a ramp. */
  readonly harm?: boolean | undefined
  /** Metrics that are new in this release. Until the baseline has one, only its targets apply. */
  readonly added?: readonly string[] | undefined
  /** Whether new instances get time to warm up beyond the warm-up itself; see `cold-start.ts`. */
  readonly allowsColdStart?: boolean | undefined
  /** By latency metric: how the baseline's release started. */
  readonly previousStarts?: Readonly<Record<string, StartRecord>> | undefined
  /** Only for recomputing the verdicts of an earlier version. */
  readonly edition?: Edition | undefined
}

const defaults: JudgeOptions = { alpha: defaultAlpha, promotionAlpha: 0.05, minSamples: 100, solo: false }

/** Throws a RangeError on an alpha that is no probability or a negative minSamples. */
export function withDefaults(given: Partial<JudgeOptions>): JudgeOptions {
  const options = {
    alpha: given.alpha ?? defaults.alpha,
    promotionAlpha: given.promotionAlpha ?? defaults.promotionAlpha,
    minSamples: given.minSamples ?? defaults.minSamples,
    solo: given.solo ?? defaults.solo,
    ...(given.edition ? { edition: given.edition } : {}),
    ...(given.harm ? { harm: true } : {}),
    ...(given.added?.length ? { added: given.added } : {}),
    ...(given.allowsColdStart ? { allowsColdStart: true, previousStarts: given.previousStarts ?? {} } : {}),
  }
  for (const name of ["alpha", "promotionAlpha"] as const) {
    if (options[name] > 0 && options[name] < 1) continue
    throw new RangeError(
      `judge: ${name} is ${options[name]}, but it is a probability: give a number between 0 and 1, e.g. ${defaults[name]}`,
    )
  }
  if (!(options.minSamples >= 0)) {
    throw new RangeError(`judge: minSamples is ${options.minSamples}: give a number of requests, 0 or more`)
  }
  return options
}

/** The length of an interval, and the most that it may add in natural logarithms. */
export type Pace = {
  readonly seconds: number
  readonly accusation: number
  /** The same where the warm-up already showed as much. */
  readonly confirmed: number
  readonly praise: number
  readonly praiseCeiling: number
}

// Two seconds of the worst evidence are no proof, three may be: requests of one moment often fail together.
// Per second, so that looking more often does not weaken the limit.
const secondsShortOfProof = 2.1

// A short failure fills only a part of a longer interval. Where the warm-up showed the same, such an
// interval may therefore add twice as much: still no proof by itself.
const momentSeconds = 5
const maxMoments = 2

// Excess evidence for ok is given up, so that a late regression need not first make up for a good past.
const praiseToSpare = 3

export function paceOf({ alpha, promotionAlpha }: JudgeOptions, length: Duration): Pace {
  const seconds = length / 1000
  const share = seconds > 0 ? Math.min(1, seconds) : 1
  const proof = -Math.log(alpha)
  const proofOfPraise = -Math.log(promotionAlpha)
  const accusation = (share * proof) / secondsShortOfProof
  return {
    seconds,
    accusation,
    confirmed: accusation * Math.min(maxMoments, Math.max(1, seconds / momentSeconds)),
    praise: (share * proofOfPraise) / secondsShortOfProof,
    praiseCeiling: proofOfPraise + praiseToSpare,
  }
}
