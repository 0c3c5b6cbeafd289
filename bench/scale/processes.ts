import { type ChildProcess, fork } from "node:child_process"
import { once } from "node:events"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Arrival, Config } from "./simulated-agent.ts"

/** Of /proc: one tick is 10 ms everywhere on Linux. */
const ticksPerSecond = 100

/** The CPU seconds of a process and all its child processes, including ended ones. */
export function cpuOf(pid: number | undefined): number {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8")
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ")
  const own = [11, 12, 13, 14].reduce((sum, at) => sum + Number(fields[at]), 0) / ticksPerSecond
  return own + ofChildren(pid, cpuOf)
}

/** The resident memory of a process and all its child processes, in megabytes. */
export function residentMb(pid: number | undefined): number {
  const kb = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]
  return Math.round(Number(kb ?? 0) / 1024 + ofChildren(pid, residentMb))
}

function ofChildren(pid: number | undefined, of: (pid: number) => number): number {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean)
  return children.reduce((sum, child) => {
    try {
      return sum + of(Number(child))
    } catch {
      // The process has just ended; its CPU time now counts with its parent.
      return sum
    }
  }, 0)
}

/** The simulated agent with its compute and router. */
export class Server {
  readonly arrivals: Arrival[] = []
  /**
   * The applications with a command, kept separately because it is polled often while ten thousand are
   * awaited.
   */
  readonly apps = new Set<string>()
  readonly #child: ChildProcess

  private constructor(child: ChildProcess) {
    this.#child = child
  }

  static async start(dir: string, config: Omit<Config, "dir">): Promise<Server> {
    const file = join(dir, "simulated-agent.json")
    const full: Config = { ...config, dir: join(dir, "agent") }
    writeFileSync(file, JSON.stringify(full))
    const child = fork(new URL("simulated-agent.ts", import.meta.url), [file], { execArgv: [] })
    const server = new Server(child)
    await new Promise<void>((resolve, reject) => {
      child.once("exit", () => reject(new Error("the simulated agent ended")))
      child.on("message", (message: "ready" | Arrival) => {
        if (message === "ready") resolve()
        else {
          server.arrivals.push(message)
          server.apps.add(message.app)
        }
      })
    })
    return server
  }

  forget(): void {
    this.arrivals.length = 0
    this.apps.clear()
  }

  async stop(): Promise<void> {
    const ended = once(this.#child, "exit")
    if (this.#child.kill("SIGKILL")) await ended
  }
}
