import type { Clock } from "../ports/clock.ts"
import type { Append, AppendOutcome } from "../ports/journal.ts"
import { StoreFull } from "../ports/store-full.ts"
import { appendBatch, type Decided } from "./append-batch.ts"
import type { Dialect } from "./dialect.ts"
import { StoreFailed, StoreReadOnly, StoreUnreachable } from "./errors.ts"

/** Called around each commit of an append, so that a test can end the process exactly there. */
export type OnPersisted = (point: "before-append" | "after-append", version: number) => void

/** Appends per transaction: more would save nothing, and all wait for the last. */
const appendsTogether = 200
/** Events per transaction, unless a single append has more. */
const eventsTogether = 500

type Waiting = {
  readonly append: Append
  readonly resolve: (outcome: AppendOutcome) => void
  readonly fail: (error: unknown) => void
}

/** Appends that share a transaction. */
class AppendGroup {
  readonly #take: () => readonly Waiting[]
  #members: readonly Waiting[] | undefined
  /**
   * `deciding`: certainly nothing is stored. `committing`: all or nothing is, and only the database knows.
   */
  state: "waiting" | "deciding" | "committing" = "waiting"

  constructor(take: () => readonly Waiting[]) {
    this.#take = take
  }

  /** Closes the group: later appends join the next one, whose transaction may be queued from now on. */
  members(): readonly Waiting[] {
    this.#members ??= this.#take()
    return this.#members
  }
}

/**
 * The only way into the journal. Transactions wait for each other, so each takes all appends that are waiting
 * when its turn comes; an append never waits for others to join.
 */
export class AppendQueue {
  readonly #dialect: Dialect
  readonly #clock: Clock
  readonly #onPersisted: OnPersisted
  readonly #withDiskSpace: <T>(write: () => Promise<T>) => Promise<T>
  #waiting: Waiting[] = []
  /** A transaction waits for its turn and will take the waiting appends. */
  #isComing = false

  /** `ifSpace` frees reserved disk space for one more try, if there is any. */
  constructor(
    dialect: Dialect,
    clock: Clock,
    onPersisted: OnPersisted,
    ifSpace: <T>(write: () => Promise<T>) => Promise<T>,
  ) {
    this.#dialect = dialect
    this.#clock = clock
    this.#onPersisted = onPersisted
    this.#withDiskSpace = ifSpace
  }

  append(append: Append): Promise<AppendOutcome> {
    return new Promise((resolve, fail) => {
      this.#waiting.push({ append, resolve, fail })
      this.#begin()
    })
  }

  #begin(): void {
    if (this.#isComing || this.#waiting.length === 0) return
    this.#isComing = true
    const take = () => {
      const members = this.#take()
      this.#isComing = false
      // Appends that did not fit wait for the next transaction, which can be queued now.
      this.#begin()
      return members
    }
    void this.#write(new AppendGroup(take))
  }

  /** Selects the next group, first come, first served; each stream and each command appears once. */
  #take(): readonly Waiting[] {
    const taken = new Set<string>()
    const group: Waiting[] = []
    const later: Waiting[] = []
    let events = 0
    for (const waiting of this.#waiting) {
      const { stream, command, events: more } = waiting.append
      const names = [`stream ${stream}`, ...(command ? [`command ${command.id}`] : [])]
      const fits =
        group.length === 0 || (group.length < appendsTogether && events + more.length <= eventsTogether)
      if (fits && !names.some((name) => taken.has(name))) {
        group.push(waiting)
        events += more.length
      } else later.push(waiting)
      for (const name of names) taken.add(name)
    }
    this.#waiting = later
    return group
  }

  async #write(group: AppendGroup): Promise<void> {
    try {
      const outcomes = await this.#withDiskSpace(() => this.#transaction(group))
      for (const [i, { resolve }] of group.members().entries()) {
        const outcome = outcomes[i]
        if (outcome) resolve(outcome)
      }
    } catch (error) {
      const members = group.members()
      if (group.state === "deciding" && members.length > 1 && !failsAll(error)) {
        // One append caused the failure, so the halves are tried separately. In sequence, because parallel
        // transactions could take every connection, and the leases need one.
        const middle = members.length >> 1
        for (const half of [members.slice(0, middle), members.slice(middle)])
          await this.#write(new AppendGroup(() => half))
        return
      }
      for (const { resolve, fail } of members) {
        // Another writer took the place between our read and our write.
        if (this.#dialect.isTaken(error)) resolve({ kind: "conflict" })
        else fail(error)
      }
    }
  }

  async #transaction(group: AppendGroup): Promise<readonly AppendOutcome[]> {
    const dialect = this.#dialect
    const trx = await dialect.db.startTransaction().execute()
    let decided: readonly Decided[]
    try {
      await dialect.lockForAppend(trx)
      const appends = group.members().map(({ append }) => append)
      group.state = "deciding"
      decided = await appendBatch(trx, appends, this.#clock, dialect)
      this.#persist("before-append", decided)
      group.state = "committing"
      await trx.commit().execute()
    } catch (error) {
      // Closes the group before the rollback, which may never end on a dead connection.
      group.members()
      await trx
        .rollback()
        .execute()
        .catch(() => {})
      throw error
    }
    this.#persist("after-append", decided)
    return decided.map(({ outcome }) => outcome)
  }

  #persist(point: "before-append" | "after-append", decided: readonly Decided[]): void {
    for (const { outcome, version } of decided)
      if (outcome.kind === "appended") this.#onPersisted(point, version)
  }
}

/** Whether an error concerns the store and not a single append. */
const failsAll = (error: unknown): boolean =>
  [StoreFailed, StoreFull, StoreReadOnly, StoreUnreachable].some((kind) => error instanceof kind)
