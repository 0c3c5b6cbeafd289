export type BackoffRange = { readonly firstMs: number; readonly maxMs: number }

/** The delay after a number of consecutive failures: `firstMs` after the first, then doubling up to `maxMs`. */
export const backoffMs = (failures: number, { firstMs, maxMs }: BackoffRange): number =>
  Math.min(maxMs, firstMs * 2 ** Math.min(30, Math.max(0, failures - 1)))

/** 50 to 100% of a delay, for a `fraction` from 0 to 1, so that simultaneous failures are not retried together. */
export const withJitter = (delayMs: number, fraction: number): number =>
  Math.ceil(delayMs * (0.5 + fraction / 2))
