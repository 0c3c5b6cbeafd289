import { errorText } from "../../lib/error-text.ts"
import type { StoredEvent } from "../../ports/journal.ts"
import type { Dependencies } from "../dependencies.ts"
import { type FeedPosition, wentBack } from "./journal-rewound.ts"

const page = 500

type Following = Pick<Dependencies, "journal" | "clock" | "pace" | "log" | "wentBack">

/**
 * Reads all stored events in order. Each read begins with the last known event: a restored database may have
 * assigned its sequence to another one.
 */
export class JournalFeed {
  readonly #parts: Following
  readonly #take: (event: StoredEvent) => void
  #position: FeedPosition = { sequence: 0, event: undefined }
  #reading: Promise<void> | undefined

  constructor(parts: Following, take: (event: StoredEvent) => void) {
    this.#parts = parts
    this.#take = take
  }

  /** Marks everything up to this sequence as known. */
  startAfter(sequence: number): void {
    this.#position = { sequence, event: undefined }
  }

  /** Hands over all events stored by now. A call during a read waits for it, then reads again. */
  async catchUp(): Promise<void> {
    await this.#reading?.catch(() => undefined)
    this.#reading ??= this.#read().finally(() => {
      this.#reading = undefined
    })
    await this.#reading
  }

  async #read(): Promise<void> {
    for (;;) {
      const position = this.#position
      const known = position.sequence > 0 ? 1 : 0
      const events = await this.#parts.journal.feed(position.sequence - known, page + known)
      const lost = known > 0 ? wentBack(position, events[0]) : undefined
      if (lost) {
        this.#parts.wentBack?.(lost)
        throw lost
      }
      for (const event of events.slice(known)) this.#take(event)
      const last = events.at(-1)
      if (last) this.#position = { sequence: last.sequence, event: last }
      if (events.length < page + known) return
    }
  }

  /** Reads the events of other control planes until the signal. */
  async follow(signal: AbortSignal): Promise<void> {
    const { clock, pace, log } = this.#parts
    while (!signal.aborted) {
      await clock.sleep(pace.idle, signal)
      try {
        if (!signal.aborted) await this.catchUp()
      } catch (error) {
        log.warn({ part: "journal" }, errorText(error))
      }
    }
  }
}
