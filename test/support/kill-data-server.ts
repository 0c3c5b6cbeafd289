import { spawn } from "node:child_process"
import { once } from "node:events"
import { expect } from "vitest"
import type { DataServer } from "./data-server.ts"

/** Runs a method of a server in another process, which is killed a while after it has reported a step. */
export async function killDuring(server: DataServer, call: string, step: string, delayMs = 0): Promise<void> {
  const script = `const { DataServer } = await import(${JSON.stringify(new URL("data-server.ts", import.meta.url))})
    process.getBuiltinModule("node:module").flushCompileCache()
    const server = Object.assign(new DataServer(${JSON.stringify(server.dir)}), { variables: ${JSON.stringify(server.variables)} })
    const kill = () => process.kill(process.pid, "SIGKILL")
    server.progress.push = (text) => text.startsWith("${step}") && (${delayMs} ? setTimeout(kill, ${delayMs}) : kill())
    await server.${call}`
  const child = spawn(process.execPath, ["--input-type=module", "-e", script], { stdio: "inherit" })
  expect(await once(child, "exit")).toEqual([null, "SIGKILL"])
  await expect.poll(() => server.copies).toEqual([])
}
