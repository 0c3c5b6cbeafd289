import { setTimeout as sleep } from "node:timers/promises"
import { errorText } from "../lib/error-text.ts"
import type { Compute, Groups } from "../ports/compute.ts"

/** Grace period before an instance is killed, in milliseconds; also the compute driver's timeout. */
const grace = 2_000
const timeoutMs = 10_000
const groupTimeoutMs = 600_000

export type ShutdownParts = {
  readonly instances: () => Promise<readonly string[]>
  readonly stopServices?: () => Promise<void>
  readonly compute: Pick<Compute, "groups" | "stop" | "forget" | "removalsEnded" | "releaseClaim">
  /** Stops restarting routers; resolves with the pid of the last one that was started and still runs. */
  readonly stopSupervising: () => Promise<number | undefined>
  /** PIDs of the routers that respond. */
  readonly routers: () => Promise<readonly number[]>
  readonly kill: (pid: number) => void
  /** Removes routing that is not backed by a local process. */
  readonly removeRoutes: (signal: AbortSignal) => Promise<void>
}

/**
 * Stops the instances, then the services and the routers, even if the engine is unresponsive. Returns a message per failure.
 */
export async function shutDown(parts: ShutdownParts): Promise<readonly string[]> {
  const problems: string[] = []
  const tried = async <T>(what: string, act: () => Promise<T>): Promise<T | undefined> => {
    try {
      return await act()
    } catch (error) {
      problems.push(`${what}: ${errorText(error)}`)
      return undefined
    }
  }
  const { compute } = parts
  const ids = (await tried("the instances could not be listed", parts.instances)) ?? []
  await Promise.all(
    ids.map((id) =>
      tried(`${id} could not be stopped`, async () => {
        await compute.stop(id, grace, AbortSignal.timeout(timeoutMs))
        await compute.forget(id)
      }),
    ),
  )
  // Files of a private layer may still be copied. The next agent completes a removal that takes longer.
  await Promise.race([compute.removalsEnded?.(), sleep(timeoutMs, undefined, { ref: false })])
  await tried("the services could not be stopped", async () => parts.stopServices?.())
  const { groups } = compute
  if (groups) await tried("the groups could not be removed", () => removeAll(groups))
  // Keep the claim while any instance remains, so that no other agent runs alongside it.
  if (problems.length === 0)
    await tried("the claim of this agent was not released", async () =>
      compute.releaseClaim?.(AbortSignal.timeout(timeoutMs)),
    )
  const begun = await tried("the supervision of the router was not stopped", parts.stopSupervising)
  const responding = (await tried("the routers could not be listed", parts.routers)) ?? []
  for (const pid of new Set([...responding, ...(begun === undefined ? [] : [begun])]))
    await tried(`the router (PID ${pid}) could not be stopped`, async () => parts.kill(pid))
  await tried("the routes were not removed", () => parts.removeRoutes(AbortSignal.timeout(timeoutMs)))
  return problems
}

/** A platform may need several calls to remove a group, and its members have a grace period of their own. */
async function removeAll(groups: Groups): Promise<void> {
  const signal = AbortSignal.timeout(groupTimeoutMs)
  for (;;) {
    const left = (await groups.list(signal)) ?? []
    if (left.length === 0) return
    await Promise.all(left.map(({ id }) => groups.remove(id, "immunity agent stop", signal)))
    await sleep(500, undefined, { signal })
  }
}
