import { errorText } from "../lib/error-text.ts"
import type { QueuedCommand } from "../ports/command-queue.ts"
import type { Dependencies } from "./dependencies.ts"
import type { Result } from "./journal/ledger.ts"

/** The timeout for a forwarded command; long enough for a failover. */
const patience = 15_000
const atOnce = 20

/** Queues a command for the lease holder and waits for the result. */
export async function forward(
  parts: Pick<Dependencies, "commandQueue" | "clock" | "pace">,
  command: QueuedCommand,
): Promise<Result> {
  const { commandQueue, clock, pace } = parts
  await commandQueue.leave(command)
  const deadline = clock.mono() + patience
  while (clock.mono() < deadline) {
    const response = await commandQueue.take(command.id)
    if (response !== undefined) return response as Result
    // The holder polls the queue at twice this interval, which keeps the delay unnoticeable.
    await clock.sleep(pace.busy / 2)
  }
  // The command may still take effect: a retry with the same id is the same command.
  return { kind: "not-leader" }
}

/** Executes queued commands for applications that are held here. */
export async function takeForwarded(
  parts: Pick<Dependencies, "commandQueue" | "clock" | "log" | "pace">,
  execute: (command: QueuedCommand) => Promise<Result | undefined>,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    await parts.clock.sleep(parts.pace.busy, signal)
    try {
      for (const command of signal.aborted ? [] : await parts.commandQueue.waiting(atOnce)) {
        const result = await execute(command)
        if (result && result.kind !== "not-leader")
          await parts.commandQueue.respond(command.id, short(result))
      }
    } catch (error) {
      parts.log.warn({ part: "orders" }, errorText(error))
    }
  }
}

/** The result omits the events, because the caller reads them from the journal. */
const short = (result: Result): Result => (result.kind === "done" ? { ...result, events: [] } : result)
