import type { Condition } from "../../core/conditions/condition.ts"
import { decide } from "../../core/decide.ts"
import { type Refusal, refuse } from "../../core/evolve/draft.ts"
import { evolve } from "../../core/evolve.ts"
import type { ObservedCapacity } from "../../core/model/capacity.ts"
import type { AppName } from "../../core/model/ids.ts"
import type { Application } from "../../core/state/application.ts"
import { emptyApplication } from "../../core/state/empty-application.ts"
import type { Command, Fact, Input } from "../../core/state/input.ts"
import type { Limits } from "../../core/state/limits.ts"
import { errorText } from "../../lib/error-text.ts"
import { SerialQueue } from "../../lib/serial-queue.ts"
import type { StoredEvent } from "../../ports/journal.ts"
import type { Snapshot } from "../../ports/snapshots.ts"
import type { Dependencies } from "../dependencies.ts"
import { localTime } from "../local-time.ts"
import { notificationsFor } from "../notifications.ts"
import type { RollbackBudget } from "../rollback-budget.ts"
import { keptOf, keyConflict } from "./idempotency.ts"
import { JournalRewound } from "./journal-rewound.ts"
import type { CacheSlot, StateCache } from "./state-cache.ts"

export type Result =
  | { readonly kind: "done"; readonly events: readonly StoredEvent[]; readonly version: number }
  | { readonly kind: "refused"; readonly refusal: Refusal }
  /** Another control plane holds the lease. */
  | { readonly kind: "not-leader" }

export const killSwitchSet = "the kill switch is set: all changes are suspended"

const unreadableEvent = ({ stream, version, event }: StoredEvent, error: unknown): string =>
  `event ${version} of ${stream} (${String(event.type).slice(0, 60)}) cannot be read by this version: ` +
  `${errorText(error)}. Changes to ${stream} are suspended; its running instances and other applications are unaffected. ` +
  "Start the version that wrote the event, or save a copy (immunity backup) and restore the last good backup into an empty store"

type LedgerCallbacks = {
  readonly onEvents: (events: readonly StoredEvent[]) => void
  /** The store reports that another control plane may hold the lease. */
  readonly fenced: () => void
  /** The servers' last reports of their free capacity. */
  readonly capacity?: () => ObservedCapacity
  readonly blockedJobs?: () => readonly string[]
  readonly serverFaults?: () => Limits["serverFaults"]
  readonly workingFor?: Limits["workingFor"]
  readonly hasBackup?: () => boolean
  /** For the status that notifications include. */
  readonly conditions?: () => readonly Condition[]
}

type LedgerParts = Pick<Dependencies, "journal" | "diskProblem" | "killed" | "wentBack" | "falseAlarms">

/** One application's state and the only way to change it: decide, store, then apply. */
export class Ledger {
  readonly app: AppName
  version = 0
  /** The hash of the last event. */
  hash = ""
  epoch = 0
  /** Why no input is accepted: this version cannot read a stored event. A sentence with the remedy. */
  setAside: string | undefined
  readonly #parts: LedgerParts
  readonly #budget: RollbackBudget
  readonly #callbacks: LedgerCallbacks
  readonly #state: CacheSlot<Application>
  readonly #queue = new SerialQueue()

  constructor(
    app: AppName,
    parts: LedgerParts,
    budget: RollbackBudget,
    callbacks: LedgerCallbacks,
    stateCache: StateCache,
  ) {
    this.app = app
    this.#state = stateCache.slot(emptyApplication(app))
    this.#parts = parts
    this.#budget = budget
    this.#callbacks = callbacks
  }

  get state(): Application {
    return this.#state.get()
  }

  /** Keeps the state unpacked until `giveBack`. */
  borrow(): void {
    this.#state.borrow()
  }

  giveBack(): void {
    this.#state.giveBack()
  }

  /** Reads the state once, without caching it unpacked. */
  peek(): Application {
    return this.#state.peek()
  }

  /** Begins with a snapshot instead of the first event. */
  restore({ state, packed, version, hash }: Snapshot): void {
    if (this.version > 0) return
    if (packed) this.#state.setPacked(packed)
    else this.#state.set(state)
    this.version = version
    this.hash = hash
    this.#budget.observe(state)
    this.#parts.falseAlarms?.observe(state)
  }

  /** Folds the events stored since the last call. The last known event is read again to verify its hash. */
  async catchUp(): Promise<void> {
    this.take(await this.#parts.journal.read(this.app, Math.max(0, this.version - 1)))
  }

  /** Applies stored events, also those of other control planes; known ones are skipped. */
  take(stored: readonly StoredEvent[]): void {
    const other = stored.find(({ version, hash }) => version === this.version && hash !== this.hash)
    if (other) throw this.#wentBack(`event ${other.version} of ${this.app} has changed since it was read`)
    const newEvents = stored.filter(({ version }) => version > this.version)
    for (const event of newEvents) {
      if (event.version !== this.version + 1)
        throw new Error(
          this.setAside ?? `${this.app}: event ${this.version + 1} is missing before ${event.version}`,
        )
      try {
        this.#state.set(evolve(this.state, event))
      } catch (error) {
        this.setAside = unreadableEvent(event, error)
        throw new Error(this.setAside, { cause: error })
      }
      this.version = event.version
      this.hash = event.hash
      this.setAside = undefined
    }
    if (newEvents.length === 0) return
    this.#budget.observe(this.state)
    this.#parts.falseAlarms?.observe(this.state)
    this.#callbacks.onEvents(newEvents)
  }

  /** Decides on an input and stores the resulting events, one input at a time. */
  apply(input: Input, commandId?: string): Promise<Result> {
    return this.#queue.run(() => this.#apply(input, commandId))
  }

  async #apply(input: Input, commandId: string | undefined): Promise<Result> {
    const { at: _at, by: _by, ...command } = input
    let failedAttempts = 0
    let wasKilled = false
    for (let hasCaughtUp = false; ; ) {
      if (this.setAside !== undefined) return { kind: "refused", refusal: refuse("set-aside", this.setAside) }
      const isKilled = wasKilled || this.#parts.killed()
      const decided = decide(this.state, input, {
        nothingNew: this.#parts.diskProblem(),
        serverFaults: this.#callbacks.serverFaults?.(),
        killed: isKilled ? killSwitchSet : undefined,
        noAutomaticRollback: this.#budget.spent(input.at),
        slower: this.#budget.slower(input.at),
        alpha: this.#parts.falseAlarms?.alpha(input.at),
        local: localTime,
        workingFor: this.#callbacks.workingFor,
        hasBackup: this.#callbacks.hasBackup,
        capacity: this.#callbacks.capacity?.(),
        blockedJobs: this.#callbacks.blockedJobs?.(),
      })
      if ("refused" in decided) {
        // A retry after a lost response may be rejected because the first attempt took effect.
        const kept = commandId ? await this.#parts.journal.commandResult(commandId) : undefined
        if (kept !== undefined) return this.#again(kept, command)
        // Another control plane may have written since; never reject a command on stale state.
        const known = this.version
        await this.catchUp()
        if (this.version > known) continue
        return { kind: "refused", refusal: decided.refused }
      }
      if (decided.events.length === 0) return { kind: "done", events: [], version: this.version }
      if (!hasCaughtUp && this.#budget.takes(decided.events)) {
        await this.#budget.refresh()
        hasCaughtUp = true
        continue
      }
      const expected = this.version
      const outcome = await this.#budget.during(this.app, decided.events, () =>
        this.#parts.journal.append({
          stream: this.app,
          expected,
          epoch: this.epoch,
          events: decided.events,
          unlessKilled: !isKilled,
          command: commandId === undefined ? undefined : { id: commandId, result: keptOf(command, expected) },
          outbox: notificationsFor(this.state, decided.events, this.#callbacks.conditions),
        }),
      )
      switch (outcome.kind) {
        case "appended":
          this.take(outcome.stored)
          return { kind: "done", events: outcome.stored, version: this.version }
        case "conflict":
          await this.catchUp()
          // The same command id, stored for another application in the same moment, also conflicts; the
          // second try finds the duplicate.
          if (this.version > expected || failedAttempts++ === 0) continue
          throw this.#wentBack(
            `event ${expected} of ${this.app} was read earlier but is no longer the last event`,
          )
        case "killed":
          wasKilled = true
          continue
        case "duplicate":
          return this.#again(outcome.result, command)
        case "fenced":
          this.#callbacks.fenced()
          return { kind: "not-leader" }
      }
    }
  }

  /** The result for a command whose ID is already stored. */
  #again(kept: unknown, command: Command | Fact): Result {
    const refusal = keyConflict(kept, command)
    return refusal ? { kind: "refused", refusal } : { kind: "done", events: [], version: this.version }
  }

  #wentBack(what: string): JournalRewound {
    const error = new JournalRewound(what)
    this.#parts.wentBack?.(error)
    return error
  }
}
