import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"
import { controlMethods } from "../../src/protocol/router.ts"
import { type Connection, call, overSocket } from "../../src/protocol/rpc.ts"
import { ended, freeAddress, startEmbedded, status } from "./drivers.ts"
import { now } from "./load.ts"
import { summary } from "./summary.ts"

/** The control socket of the embedded router in this folder. */
const control = (dir: string): Connection => ({
  peer: "router",
  open: overSocket(join(dir, "control.sock")),
  unreachable: (cause) => cause,
})

const deadline = (): AbortSignal => AbortSignal.timeout(60_000)

/** Replaces the workers several times; returns the milliseconds until the new ones served. */
export async function replaceWorkers(dir: string, times: number): Promise<readonly number[]> {
  const workers = async () => (await call(control(dir), controlMethods.state, undefined, deadline())).workers
  const took: number[] = []
  const replaced: number[] = []
  for (let time = 0; time < times; time++) {
    const before = await workers()
    const began = now()
    await call(control(dir), controlMethods.replaceWorkers, undefined, deadline())
    took.push(now() - began)
    replaced.push(...before)
    await pause(500)
  }
  // Old workers end with their last client; until then they may still serve users.
  while ((await workers()).some((pid) => replaced.includes(pid))) await pause(50)
  return took
}

/**
 * Kills and restarts the router without a control plane; returns the milliseconds from each start to the
 * first response.
 */
export async function restarts(parent: string, backend: string, times: number) {
  const dir = join(parent, "restart")
  const listen = await freeAddress()
  let child = startEmbedded(dir)
  const untilResponding = async () => {
    const deadline = now() + 30_000
    while ((await status(listen)) !== 200) {
      if (now() > deadline) throw new Error("the router did not serve within 30 s of its start")
      await pause(2)
    }
  }
  const route = {
    route: "bench/users",
    listen,
    salt: "bench",
    sticky: { by: "none" as const },
    pools: [{ pool: "one", weight: 100, instances: [{ id: "one", address: backend }] }],
    stable: "one",
  }
  const command = { app: "bench", epoch: 1, generation: 1, routes: [route] }
  const took: number[] = []
  try {
    while (
      !(await call(control(dir), controlMethods.setTable, command, deadline()).then(
        () => true,
        () => false,
      ))
    )
      await pause(20)
    await untilResponding()
    for (let time = 0; time < times; time++) {
      child.kill("SIGKILL")
      await ended(child)
      // Its workers end by themselves, but would respond until then.
      while ((await status(listen)) !== undefined) await pause(5)
      const began = now()
      child = startEmbedded(dir)
      await untilResponding()
      took.push(now() - began)
    }
  } finally {
    child.kill("SIGTERM")
    await ended(child)
  }
  return summary(took)
}
