/**
 * A gauge's natural variance, estimated across identical instances at the same moment. Available early, and
 * free of shared influences such as load.
 */
export type InstanceVariance = {
  /** The present minute: its number of intervals, and each instance's sum of logarithms. */
  readonly sums: Sides
  readonly intervals: number
  /** Of full minutes: squared deviations from the mean of the side, and their degrees of freedom. */
  readonly squares: number
  readonly free: number
}

type Sides = { readonly canary: readonly number[]; readonly control: readonly number[] }

export const noVariance: InstanceVariance = {
  sums: { canary: [], control: [] },
  intervals: 0,
  squares: 0,
  free: 0,
}

/** Keeps the state small; more instances would add little. */
const maxInstances = 8

/** Adds one interval with the logarithms of both sides' instances, each in the same order. */
export function addToVariance(
  past: InstanceVariance,
  { canary, control: baseline }: Sides,
): InstanceVariance {
  const current = { canary: canary.slice(0, maxInstances), control: baseline.slice(0, maxInstances) }
  const begins = past.intervals === 0
  const alike =
    current.canary.length === past.sums.canary.length && current.control.length === past.sums.control.length
  // With an instance missing, the values cannot be assigned, so the interval is skipped.
  if (!begins && !alike) return past
  const add = (sums: readonly number[], logs: readonly number[]) =>
    begins ? logs : logs.map((log, i) => log + (sums[i] ?? 0))
  return {
    ...past,
    sums: { canary: add(past.sums.canary, current.canary), control: add(past.sums.control, current.control) },
    intervals: past.intervals + 1,
  }
}

/** Ends a minute and adds its deviations. */
export function endVarianceMinute(past: InstanceVariance): InstanceVariance {
  const { sums, intervals } = past
  if (intervals === 0) return past
  const sound = [sums.canary, sums.control].map((side) => soundOnes(side.map((sum) => sum / intervals)))
  return {
    ...noVariance,
    squares: past.squares + sound.reduce((all, side) => all + squaresOf(side), 0),
    free: past.free + sound.reduce((all, { length }) => all + Math.max(0, length - 1), 0),
  }
}

/** An instance at twice or half the others' level is broken, so it does not show how sound ones vary. */
const brokenBeyond = Math.log(2)

function soundOnes(logs: readonly number[]): readonly number[] {
  const middle = median(logs)
  return logs.filter((log) => Math.abs(log - middle) < brokenBeyond)
}

function squaresOf(values: readonly number[]): number {
  const mean = values.reduce((a, b) => a + b, 0) / values.length
  return values.reduce((sum, value) => sum + (value - mean) ** 2, 0)
}

/** The middle value, or the mean of the two in the middle; 0 without values. */
export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b)
  const half = sorted.length >> 1
  const upper = sorted[half] ?? 0
  return sorted.length % 2 === 1 ? upper : ((sorted[half - 1] ?? upper) + upper) / 2
}

/**
 * The variance of a minute of one instance; undefined until two instances of a side were measured together.
 */
export const variance = ({ squares, free }: InstanceVariance): number | undefined =>
  free > 0 ? squares / free : undefined
