/** A child process that replays one task per message. */
import { errorText } from "../../../src/lib/error-text.ts"
import { installVirtualWorld, inVirtualWorld } from "../virtual/world.ts"
import { type Result, run, type Task } from "./run.ts"

export type Row = Task & (Result | { readonly error: string })

const maxMs = 6 * 3_600_000

await installVirtualWorld()
process.on("message", async (task: Task) => {
  const { seed, name, shape, timing, users } = task
  const result = await inVirtualWorld(seed, `${name} ${shape} ${timing} ${users}`, maxMs, () =>
    run(task),
  ).catch((error: unknown) => ({ error: errorText(error) }))
  process.send?.({ ...task, ...result } satisfies Row)
})
