import { connect, type Socket } from "node:net"
import { sleep, until } from "../../../src/testing/wait.ts"
import { processesOf } from "../../../src/tools/demo/leftovers.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { withTestbed } from "./support/testbed.ts"

/** Enough for a hundred users per second, with the reserve that the router keeps for their requests. */
const max = 400

/**
 * F9: processes may open few files, and strangers hold all connections of the router that they can get. The
 * rollout continues, and the same router serves users again as soon as they are gone.
 */
async function useUpDescriptors(findings: Findings, scale: Scale): Promise<void> {
  const before = ["prlimit", `--nofile=${max}:${max}`]
  const gentle = { ...scale, rate: Math.min(scale.rate, 100) }
  await withTestbed(findings, gentle, { before }, async (testbed) => {
    const { cluster } = testbed
    await testbed.begin({ commandsEveryMs: 500 })
    const router = () => processesOf(cluster.dir).find(({ name }) => name.includes("main.js router"))?.pid
    const pid = router()
    const port = cluster.ports[1] ?? 0
    for (let round = 0; round < (scale.runs ?? (scale.quick ? 1 : 3)); round++) {
      const excused = testbed.excuse()
      const strangers = await occupy(port, 2 * max)
      const good = cluster.commit(`good ${round}`, "none")
      const phase = await cluster.until(
        "the rollout to go its way without users being served",
        async () => {
          const app = await cluster.app()
          return (
            app.commits.find(({ commit, state }) => good.startsWith(commit) && state === "built") && "built"
          )
        },
        120_000,
      )
      findings.expect(phase === "built", "the control loop stood still")
      for (const stranger of strangers) stranger.destroy()
      const gone = performance.now()
      await until("an answer", async () => {
        const response = await fetch(`http://127.0.0.1:${port}/items`, { signal: AbortSignal.timeout(2_000) })
        return response.status === 200
      })
      findings.recoveries.push(performance.now() - gone)
      await sleep(1_000)
      excused()
      await cluster.climb(good, "succeeded")
    }
    findings.expect(router() === pid, "the router did not survive")
    findings.expect(cluster.starts === 1, "the control plane did not survive")
    findings.figures.descriptors = max
    await testbed.checkForStrays()
  })
}

async function occupy(port: number, count: number): Promise<readonly Socket[]> {
  const sockets = Array.from({ length: count }, () => {
    const socket = connect({ port, host: "127.0.0.1" })
    socket.on("error", () => undefined)
    return socket
  })
  await sleep(3_000)
  return sockets
}

const noLimits = (): string | undefined =>
  process.platform === "linux" ? undefined : "prlimit is there on Linux only"

export const f09: Fault = {
  id: "F9",
  title: "no descriptors are left",
  missing: noLimits,
  run: useUpDescriptors,
}
