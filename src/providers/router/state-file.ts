import { ChecksummedFile } from "../../lib/checksummed-file.ts"
import { errorText } from "../../lib/error-text.ts"
import { SerialQueue } from "../../lib/serial-queue.ts"
import { report } from "../../protocol/readers.ts"
import type { RoutingTables } from "./routing-tables.ts"

const fileIn = <T extends RoutingTables>(dir: string): ChecksummedFile<T> =>
  new ChecksummedFile(dir, { name: "book", checksum: "first", read: (json) => report<T>()(json, "") })

/** Writes the routing state; the previous one is kept if it was intact. */
export const saveRoutingState = (dir: string, routing: RoutingTables): Promise<void> =>
  fileIn(dir).save(routing)

/** Writes one state after the other, so that the newest is written last. */
export class StateWriter {
  readonly #dir: string
  readonly #writes = new SerialQueue()
  /** Why the last state could not be written. */
  problem: string | undefined

  constructor(dir: string) {
    this.#dir = dir
  }

  save(routing: RoutingTables): Promise<void> {
    return this.#writes.run(async () => {
      try {
        await saveRoutingState(this.#dir, routing)
        this.problem = undefined
      } catch (error) {
        this.problem = `the state cannot be written: ${errorText(error)}`
        throw new Error(`the router did not acknowledge: ${this.problem}; free disk space and retry`)
      }
    })
  }
}

/** The newest intact state; `degraded` reports when a newer one was lost. */
export function loadRoutingState<T extends RoutingTables>(
  dir: string,
  empty: T,
): { readonly routing: T; readonly degraded: string | undefined } {
  const { value, problem } = fileIn<T>(dir).load()
  return { routing: { ...empty, ...value }, degraded: problem }
}
