import { existsSync } from "node:fs"
import { shutdownAgent } from "../../agent/client.ts"
import { socketPath } from "../../agent/server.ts"
import { foldersIn } from "../../installation/folders.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { isListening } from "../../lib/is-listening.ts"
import { lockStore } from "../../store/single-writer.ts"

const timeout = 120_000

/**
 * Stops this machine's agent, router and instances, which outlive `serve`. Throws StoreInUse while the
 * control plane runs, since it would restart them.
 */
export async function stopAgent(options: { readonly dir: string; readonly yes?: boolean }): Promise<void> {
  if (!existsSync(options.dir))
    throw new Stop(exit.usage, `${options.dir} does not exist; name the data folder of serve with --dir`)
  const { agent, store } = foldersIn(options.dir)
  const { release } = lockStore(store)
  try {
    const socket = socketPath(agent)
    if (!(await isListening(socket)))
      throw new Stop(
        exit.broken,
        `no agent is responding at ${socket}, so nothing was stopped. Its router and instances may still be running: run immunity serve to restart the agent, stop serve, and try again`,
      )
    const { consent } = await import("../consent.ts")
    await consent(options, `stop everything that runs from ${options.dir}`, [
      "the router and every instance and service on this machine will stop, so applications will be down",
      "data is kept; immunity serve starts everything again",
    ])
    await shutdownAgent(socket, AbortSignal.timeout(timeout))
    // The agent closes its socket last, after stopping its instances and the router.
    const deadline = performance.now() + timeout
    while (await isListening(socket)) {
      if (performance.now() > deadline)
        throw new Stop(
          exit.running,
          "the agent is still stopping its instances; check its log for the ones that remain",
        )
      await new Promise((resolve) => setTimeout(resolve, 100))
    }
    process.stdout.write("stopped: the agent, its router and every instance\n")
  } finally {
    release()
  }
}
