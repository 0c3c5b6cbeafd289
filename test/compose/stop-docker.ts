import { type ChildProcess, spawn } from "node:child_process"
import { readFileSync } from "node:fs"
import { dirname } from "node:path"
import { slowMinute, until } from "../../src/testing/wait.ts"
import { processesOf } from "../../src/tools/demo/leftovers.ts"
import type { RealEngine } from "../support/engine.ts"

/** Returns a function that starts it again as on a server: without live-restore, so that it ends all containers. */
export function stopDocker(engine: RealEngine, signal: NodeJS.Signals): () => Promise<unknown> {
  const found = processesOf(dirname(engine.socket)).find(({ name }) => / dockerd /.test(name))
  if (!found) throw new Error("dockerd is not running")
  const [program = "", ...args] = readFileSync(`/proc/${found.pid}/cmdline`, "utf8").split("\0").slice(0, -1)
  process.kill(found.pid, signal)
  // Like systemd, it starts the daemon again until the previous one has made way.
  let daemon: ChildProcess | undefined
  const start = async (): Promise<string | undefined> => {
    if (!daemon || daemon.exitCode !== null)
      daemon = spawn(
        program,
        args.filter((one) => one !== "--live-restore"),
        { stdio: "ignore" },
      )
    daemon.unref()
    return engine.containers.version(AbortSignal.timeout(5_000)).catch(() => undefined)
  }
  return () => until("Docker", start, 2 * slowMinute)
}
