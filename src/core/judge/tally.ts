import { plusCounts } from "../model/counts.ts"
import type { Counts, Sides } from "../model/signals.ts"

/** The counts of both sides over a comparison. */
export type Tally = {
  /** Counts by the canary's weight at the time. */
  readonly strata: Readonly<Record<number, Sides<Counts>>>
  readonly total: Sides<Counts>
}

const nothing: Sides<Counts> = { canary: {}, baseline: {} }

export const emptyTally: Tally = { strata: {}, total: nothing }

export const addToTally = ({ strata, total }: Tally, weight: number, counts: Sides<Counts>): Tally => ({
  strata: { ...strata, [weight]: addSides(strata[weight] ?? nothing, counts) },
  total: addSides(total, counts),
})

const addSides = (a: Sides<Counts>, b: Sides<Counts>): Sides<Counts> => ({
  canary: plusCounts(a.canary, b.canary),
  baseline: plusCounts(a.baseline, b.baseline),
})

export const sumOfTallies = (tallies: readonly Tally[]): Tally =>
  tallies
    .flatMap(({ strata }) => Object.entries(strata))
    .reduce((sum, [weight, counts]) => addToTally(sum, Number(weight), counts), emptyTally)
