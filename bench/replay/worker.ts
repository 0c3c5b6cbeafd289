/** A child process that replays one case per message. Its clocks, randomness and network are virtual. */
import { errorText } from "../../src/lib/error-text.ts"
import { allCases } from "../incidents/sets.ts"
import { replayCase } from "./replay-case.ts"
import type { Result, Row, Settings } from "./row.ts"
import { replaySharedCase } from "./shared/replay-case.ts"
import { installVirtualWorld, inVirtualWorld } from "./virtual/world.ts"

export type Task = { readonly name: string; readonly settings: Settings }

const maxRunMs = 24 * 3_600_000

await installVirtualWorld()
process.on("message", async (task: Task) => process.send?.(await replay(task)))

async function replay({ name, settings }: Task): Promise<Row> {
  const of = allCases.find((known) => known.name === name)
  if (!of) throw new Error(`there is no case "${name}"`)
  const { rate, seed } = settings
  const result = await inVirtualWorld(seed, name, maxRunMs, () =>
    "code" in of ? replayCase(of, settings) : replaySharedCase(of, settings),
  ).catch(
    (error: unknown): Result => ({ outcome: "error", seconds: 0, affected: 0, because: errorText(error) }),
  )
  return { name, set: of.set, isBad: of.isBad, rate, seed, ...result }
}
