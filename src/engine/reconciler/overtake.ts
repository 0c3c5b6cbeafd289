import { changesKey, type Dependencies } from "../dependencies.ts"

/**
 * Calls `act` regularly for as long as a slow observation is pending. Resolves with true as soon as `act` does, and
 * with false when the observation has ended.
 */
export async function overtake(
  observation: Promise<unknown>,
  act: () => Promise<boolean>,
  { clock, pace }: Pick<Dependencies, "clock" | "pace">,
): Promise<boolean> {
  const observed = new AbortController()
  const end = (): void => observed.abort(changesKey)
  observation.then(end, end)
  for (;;) {
    await clock.sleep(pace.busy, observed.signal)
    if (observed.signal.aborted) return false
    if (await act()) return true
  }
}
