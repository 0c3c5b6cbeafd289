import { fractionOf } from "../core/model/chance.ts"
import type { Duration } from "../core/model/time.ts"
import { backoffMs, withJitter } from "../lib/backoff.ts"

/**
 * The pause before the next try: doubles per failure (from 1) up to `longest`, of which 50 to 100% by `who`.
 * This spreads simultaneous failures, and is deterministic for the simulator.
 */
export function backOff(
  who: string,
  failures: number,
  { first, longest }: { readonly first: Duration; readonly longest: Duration },
): Duration {
  return withJitter(backoffMs(failures, { firstMs: first, maxMs: longest }), fractionOf(`${who} ${failures}`))
}
