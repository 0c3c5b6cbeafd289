import { formatCount } from "./format-numbers.ts"

/** `k` of `n` requests or clients. */
export type Proportion = { readonly k: number; readonly n: number }

export const rateOf = ({ k, n }: Proportion): number => (n === 0 ? 0 : k / n)

/** Twice the failures or half the successes. With much traffic, far smaller differences would be significant. */
export const isGross = (canary: number, baseline: number, margin: number): boolean =>
  canary > baseline + margin && (canary >= 2 * baseline || 1 - canary <= (1 - baseline) / 2)

export const outOf = ({ k, n }: Proportion): string => `${formatCount(k)} of ${formatCount(n)}`
