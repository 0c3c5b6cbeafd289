import type { Duration } from "../../core/model/time.ts"
import type { Clock } from "../../ports/clock.ts"
import type { Compute, RunningInstance } from "../../ports/compute.ts"

/** After a container has changed, its instance may go on changing without an event. */
const settleTime: Duration = 60_000

/**
 * Reuses a list of instances as far as its caller allows, while all of them run and no container changes. Each new
 * one reads the processes of every container.
 */
export function reusedWhileIdle(
  list: Compute["list"],
  changes: () => number | undefined,
  clock: Pick<Clock, "mono">,
): Compute["list"] {
  let changed = { count: changes(), at: clock.mono() }
  let last: { readonly at: Duration; readonly instances: readonly RunningInstance[] } | undefined
  return async (signal, maxAge = 0) => {
    const [count, at] = [changes(), clock.mono()]
    if (count === undefined || count !== changed.count) changed = { count, at }
    const isSettled = last?.instances.every(
      ({ state, address }) => state === "running" && address !== undefined,
    )
    if (last && isSettled && at - changed.at >= settleTime && at - last.at < maxAge) return last.instances
    const instances = await list(signal)
    last = { at, instances }
    return instances
  }
}
