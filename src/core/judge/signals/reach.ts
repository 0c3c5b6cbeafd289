import type { Sides } from "../../model/signals.ts"
import { visit } from "../../model/visits.ts"
import { logSum } from "../bets.ts"
import type { Tally } from "../tally.ts"
import { countOf, routeOf, type Visits } from "./visits.ts"

/** The visitors who reached an endpoint at one weight. `odds`: canary visitors for each baseline visitor. */
type Stratum = Sides<number> & { readonly odds: number }

export type Reach = readonly Stratum[]

/**
 * The odds are those of the configured weight, or the observed ones where these speak less against the canary,
 * as after the loss of an instance. `worse`: the direction that will be tested.
 */
export function reachOf(
  visits: Visits,
  { strata }: Tally,
  features: readonly string[],
  worse: "up" | "down" = "down",
): Reach {
  return Object.entries(strata).flatMap(([key, total]) => {
    const weight = Number(key)
    const route = routeOf(visits).strata[weight]
    const began = route && countOf({ total: route }, visit.began)
    if (!began?.canary || !began.baseline) return []
    const odds = [weight / (1 - weight), began.canary / began.baseline]
    return [
      { ...countOf({ total }, ...features), odds: worse === "down" ? Math.min(...odds) : Math.max(...odds) },
    ]
  })
}

/** The canary's visitors, and how many there would be if it did as well as the baseline. */
export function expectation(reach: Reach): { observed: number; expected: number; deviation: number } {
  const sum = (of: (stratum: Stratum) => number): number => reach.reduce((all, one) => all + of(one), 0)
  return {
    observed: sum(({ canary }) => canary),
    expected: sum(({ baseline, odds }) => baseline * odds),
    deviation: Math.sqrt(1 + sum(({ baseline, odds }) => baseline * odds * (1 + odds))),
  }
}

export const withSidesSwapped = (reach: Reach): Reach =>
  reach.map(({ canary, baseline, odds }) => ({ canary: baseline, baseline: canary, odds: 1 / odds }))

/** Guesses at the canary's reach as a multiple of the tolerated one. A dead button leaves almost nobody. */
const guesses: readonly (readonly [factor: number, weight: number])[] = [
  [0.01, 0.5],
  [0.2, 0.15],
  [0.45, 0.15],
  [0.7, 0.1],
  [0.85, 0.1],
]

/**
 * The log e-value against "the canary's visitors reach it at least `ratio` times as often". Each visitor who gets
 * there is one toss of the coin that assigned the release, however long the way took and whoever else came.
 */
export function fewerLogE(reach: Reach, ratio: number): number {
  if (ratio <= 0) return 0
  const logRatio = (factor: number): number =>
    reach.reduce(
      (sum, { canary, baseline, odds }) =>
        sum +
        canary * Math.log(factor) +
        (canary + baseline) * Math.log((1 + ratio * odds) / (1 + factor * ratio * odds)),
      0,
    )
  return logSum(guesses.map(([factor, weight]) => Math.log(weight) + logRatio(factor)))
}
