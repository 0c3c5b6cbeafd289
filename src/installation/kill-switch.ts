import { existsSync } from "node:fs"
import type { Clock } from "../ports/clock.ts"
import type { Killed, KillSwitch } from "../ports/kill-switch.ts"
import type { Log } from "../ports/log.ts"

/** The interval between reads of the shared row, in ms. */
const pollIntervalMs = 1_000

/** The last known state of the kill switch: the local file, and the row that all control planes share. */
export type WatchedKillSwitch = {
  /** Why changes are stopped, in messages; empty while they are allowed. */
  readonly because: () => readonly string[]
  readonly set: (by: string, reason: string) => Promise<void>
  readonly lift: (by: string, reason: string) => Promise<void>
  readonly finished: Promise<void>
}

/**
 * Reads the row before it resolves, then every second until the signal. While the store does not respond, the
 * last state holds: without a store, no decision is possible anyway.
 */
export async function watchKillSwitch(
  row: KillSwitch,
  file: string,
  clock: Clock,
  log: Log,
  signal: AbortSignal,
): Promise<WatchedKillSwitch> {
  let killed: Killed | undefined = await row.read()
  const run = async (): Promise<void> => {
    while (!signal.aborted) {
      await clock.sleep(pollIntervalMs, signal)
      if (signal.aborted) return
      // Parts that depend on the store report its errors.
      const current = await row.read().catch(() => killed)
      if ((current === undefined) !== (killed === undefined))
        log.warn(
          { part: "kill switch", ...current },
          current ? "the kill switch was turned on" : "the kill switch was turned off",
        )
      killed = current
    }
  }
  return {
    because: () => [
      ...(killed === undefined ? [] : [messageOf(killed)]),
      ...(existsSync(file) ? [`the file ${file} exists; remove it to resume`] : []),
    ],
    async set(by, reason) {
      await row.set(by, reason)
      killed = await row.read()
      log.warn({ part: "kill switch", by, reason }, "the kill switch was turned on by a command")
    },
    async lift(by, reason) {
      await row.lift()
      killed = undefined
      log.warn({ part: "kill switch", by, reason }, "the kill switch was turned off by a command")
    },
    finished: run(),
  }
}

const messageOf = ({ by, at, reason }: Killed): string =>
  `set by ${by} at ${new Date(at).toISOString().slice(0, 19).replace("T", " ")} UTC: ${reason}`
