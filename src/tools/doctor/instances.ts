import { join } from "node:path"
import { connectAgent } from "../../agent/client.ts"
import { socketPath } from "../../agent/server.ts"
import type { Diagnosis } from "./diagnosis.ts"

/** The warnings of the agent in a data folder, or in the folder of a joined server; none if no agent runs. */
export async function instanceFindings(dir: string): Promise<readonly Diagnosis[]> {
  const warnings = await Promise.all(
    [join(dir, "agent"), dir].map((folder) => warningsOf(folder).catch(() => [])),
  )
  return warnings.flat().map((message) => ({ about: "instances", state: "note", says: message }))
}

async function warningsOf(folder: string): Promise<readonly string[]> {
  const agent = connectAgent({ server: "local", socketPath: socketPath(folder) })
  return (await agent.observe([], AbortSignal.timeout(5_000))).warnings ?? []
}
