/** How often operators agreed and disagreed with an action. */
export type Cases = { readonly agreed: number; readonly disagreed: number }

const none: Cases = { agreed: 0, disagreed: 0 }
const nearlyAll = [1 / 250, 1 / 10]
const grid = Array.from({ length: 40 }, (_, i) => (i + 0.5) / 40)

/**
 * Logarithm of an e-value for more agreement than `rate`: it may be checked after every case. `borrowed` cases
 * direct the test and never count as evidence.
 */
export function evidenceAbove(rate: number, { agreed, disagreed }: Cases, borrowed: Cases = none): number {
  // Most weight expects nearly perfect agreement, so that few cases suffice where it is there.
  const rates = [
    ...nearlyAll.map((share) => 1 - (1 - rate) * share),
    ...grid.map((share) => rate + (1 - rate) * share),
  ]
  const weights = rates.map((_, i) =>
    Math.log(i < nearlyAll.length ? 0.8 / nearlyAll.length : 0.2 / grid.length),
  )
  return mixture(rates, weights, rate, { agreed, disagreed }, borrowed)
}

/** The same for less often than `rate`, over that recent stretch of cases in which it is strongest. */
export function evidenceBelow(rate: number, cases: readonly boolean[]): number {
  const rates = grid.map((share) => rate * share)
  const weights = rates.map(() => -Math.log(grid.length))
  let counted = none
  let max = 0
  for (const agreed of cases.toReversed()) {
    counted = { agreed: counted.agreed + Number(agreed), disagreed: counted.disagreed + Number(!agreed) }
    max = Math.max(max, mixture(rates, weights, rate, counted, none))
  }
  return max
}

/** The likelihood of the cases under a mixture of other rates, divided by that under `rate`. */
function mixture(
  rates: readonly number[],
  prior: readonly number[],
  rate: number,
  cases: Cases,
  borrowed: Cases,
): number {
  const likelihood = (q: number, { agreed, disagreed }: Cases) =>
    agreed * Math.log(q) + disagreed * Math.log(1 - q)
  const weights = rates.map((q, i) => (prior[i] ?? 0) + likelihood(q, borrowed))
  const own = likelihood(rate, cases)
  return logSum(rates.map((q, i) => (weights[i] ?? 0) + likelihood(q, cases) - own)) - logSum(weights)
}

function logSum(logs: readonly number[]): number {
  const max = Math.max(...logs)
  return max + Math.log(logs.reduce((sum, log) => sum + Math.exp(log - max), 0))
}
