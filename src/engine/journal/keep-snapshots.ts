import type { AppName } from "../../core/model/ids.ts"
import type { Event } from "../../core/state/events.ts"
import { errorText } from "../../lib/error-text.ts"
import type { StoredEvent } from "../../ports/journal.ts"
import type { Dependencies } from "../dependencies.ts"
import type { Ledger } from "./ledger.ts"

/** Events after which a new snapshot is due, even during a rollout. */
const every = 250
/** Snapshots per write. */
const together = 100

/** After these events an application usually stays idle for long. */
const ends: ReadonlySet<Event["type"]> = new Set([
  "rollout-succeeded",
  "rolled-back",
  "rollout-failed",
  "rollout-not-proven",
  "rollout-cancelled",
  "rollback-failed",
])

type Kept = Pick<Ledger, "app" | "version" | "hash" | "state">

/** Writes snapshots, seldom and many at once. A lost one only makes the next start slower. */
export class SnapshotKeeper {
  readonly #parts: Pick<Dependencies, "snapshots" | "clock" | "pace" | "log">
  /** The version of each stream's newest snapshot. */
  readonly #keptAt = new Map<AppName, number>()
  readonly #due = new Map<AppName, Kept>()

  constructor(parts: Pick<Dependencies, "snapshots" | "clock" | "pace" | "log">) {
    this.#parts = parts
  }

  /** Records that a snapshot of this version exists. */
  restored({ app, version }: Kept): void {
    this.#keptAt.set(app, version)
  }

  /** Decides after new events whether a snapshot is due. */
  onEvents(ledger: Kept, events: readonly StoredEvent[]): void {
    const since = ledger.version - (this.#keptAt.get(ledger.app) ?? 0)
    if (since >= every || events.some(({ event }) => ends.has(event.type))) this.#due.set(ledger.app, ledger)
  }

  /** Writes until the signal, and once more after it. */
  async keep(signal: AbortSignal): Promise<void> {
    const { clock, pace, log } = this.#parts
    while (!signal.aborted) {
      await clock.sleep(this.#due.size > together ? pace.busy : pace.push, signal)
      try {
        await this.#keepSome()
      } catch (error) {
        log.warn({ part: "snapshots" }, errorText(error))
      }
    }
  }

  async #keepSome(): Promise<void> {
    const some = [...this.#due.values()].slice(0, together)
    const snapshots = some.map(({ app, version, hash, state }) => ({ stream: app, version, hash, state }))
    await this.#parts.snapshots.keep(snapshots)
    for (const { stream, version } of snapshots) {
      this.#keptAt.set(stream, version)
      if (this.#due.get(stream)?.version === version) this.#due.delete(stream)
    }
  }
}
