import type { Dependencies } from "../dependencies.ts"
import { settlesWithin } from "../with-timeout.ts"

/**
 * Calls `act` regularly for as long as a slow observation is pending. Resolves with true as soon as `act` does, and
 * with false when the observation has ended.
 */
export async function overtake(
  observation: Promise<unknown>,
  act: () => Promise<boolean>,
  { clock, pace }: Pick<Dependencies, "clock" | "pace">,
): Promise<boolean> {
  while (!(await settlesWithin(clock, pace.busy, observation))) if (await act()) return true
  return false
}
