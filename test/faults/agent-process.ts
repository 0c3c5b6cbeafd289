import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { afterAll, beforeAll } from "vitest"
import { connectAgent, shutdownAgent } from "../../src/agent/client.ts"
import type { Agent } from "../../src/ports/agent.ts"
import { slowMinute, until } from "../../src/testing/wait.ts"
import { processesOf, removeFolder } from "../../src/tools/demo/leftovers.ts"

export type AgentProcess = {
  readonly dir: string
  readonly agent: Agent
  /** Starts another process on the same folder, which `kill` does not end. */
  readonly spawnAgent: () => ChildProcess
  readonly start: () => void
  readonly kill: () => Promise<void>
  readonly errorOutput: () => string
}

/** An agent without a control plane for a group of tests. It has fenced the application `papi` at epoch 1. */
export function agentForTests(): AgentProcess {
  const dir = mkdtempSync(join(tmpdir(), "immunity-killed-"))
  const socketPath = join(dir, "agent", "agent.sock")
  const agent = connectAgent({ server: "local", socketPath })
  let child: ChildProcess
  let errorOutput = ""

  function spawnAgent(): ChildProcess {
    const args = ["agent", "--dir", join(dir, "agent"), "--router-dir", join(dir, "router")]
    const started = spawn("bin/immunity", args, { stdio: ["ignore", "ignore", "pipe"] })
    started.stderr.on("data", (chunk: Buffer) => {
      errorOutput += chunk.toString()
    })
    return started
  }

  function start(): void {
    child = spawnAgent()
  }

  async function kill(): Promise<void> {
    const exited = once(child, "exit")
    child.kill("SIGKILL")
    await exited
  }

  beforeAll(async () => {
    const signal = AbortSignal.timeout(slowMinute)
    start()
    await until("the agent", async () => (await agent.observe(["papi"], signal)).router)
    await agent.fence("papi", 1, signal)
  })

  afterAll(async () => {
    await shutdownAgent(socketPath, AbortSignal.timeout(slowMinute))
    await until("everything to end", () => processesOf(dir).length === 0)
    removeFolder(dir)
  })

  return { dir, agent, spawnAgent, start, kill, errorOutput: () => errorOutput }
}
