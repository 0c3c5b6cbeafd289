import type { AppName } from "../core/model/ids.ts"
import type { Command } from "../core/state/input.ts"

/** A command received by a control plane that does not hold the application's lease. */
export type QueuedCommand = {
  /** The idempotency key: a command that is queued twice takes effect once. */
  readonly id: string
  readonly app: AppName
  readonly command: Command
  readonly by: string
}

/** Forwards commands to the lease holder and returns the results. */
export interface CommandQueue {
  leave(command: QueuedCommand): Promise<void>
  /** Up to `limit` pending commands, oldest first. */
  waiting(limit: number): Promise<readonly QueuedCommand[]>
  /** The result must be plain JSON. */
  respond(id: string, response: unknown): Promise<void>
  /** Returns the result and deletes the command; undefined while it is pending. */
  take(id: string): Promise<unknown>
}
