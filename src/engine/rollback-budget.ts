import type { AppName } from "../core/model/ids.ts"
import type { Duration, Instant } from "../core/model/time.ts"
import type { Application } from "../core/state/application.ts"
import type { Recorded } from "../core/state/events.ts"

const maxRollbacks = 3
const minApplications = 2
const within: Duration = 10 * 60_000

type Rolled = Pick<Application, "app" | "automaticRollbacks">

/**
 * Allows three automatic rollbacks in ten minutes across all applications. More suggest faulty measurements
 * and need an operator. Counted from the journals, so it survives restarts.
 */
export class RollbackBudget {
  /** The times of automatic rollbacks, for applications that had any. */
  readonly #known = new Map<AppName, readonly Instant[]>()
  /** Decided, but perhaps not stored yet. */
  readonly #pending = new Set<{ readonly app: AppName; readonly at: Instant }>()
  readonly #refresh: () => Promise<void>

  /** `refresh` reads the events that other control planes have stored. */
  constructor(refresh: () => Promise<void> = async () => undefined) {
    this.#refresh = refresh
  }

  /** Records the automatic rollbacks of an application's journal. */
  observe({ app, automaticRollbacks }: Rolled): void {
    if (automaticRollbacks.length > 0) this.#known.set(app, automaticRollbacks)
  }

  /** Whether a decision uses the budget. */
  takes(events: readonly Recorded[]): boolean {
    return events.some(takesOne)
  }

  /** Reads the rollbacks of other control planes; call it before the budget is used. */
  refresh(): Promise<void> {
    return this.#refresh()
  }

  /** Why no automatic rollback may begin now; undefined while the budget lasts. */
  spent(now: Instant): string | undefined {
    if (this.#known.size === 0 && this.#pending.size === 0) return undefined
    const known = [...this.#known].flatMap(([app, rollbacks]) => rollbacks.map((at) => ({ app, at })))
    // Regions that roll back together count once, and so does a rollback that is both pending and stored.
    const recent = [...known, ...this.#pending].filter(({ at }) => at > now - within)
    const used = new Set(recent.map(({ app, at }) => `${app} ${at}`)).size
    if (used < maxRollbacks) return undefined
    return `${used} automatic rollbacks in ten minutes across all applications: further rollbacks need an operator for now`
  }

  /** Why all rollouts are slowed down: several applications were recently rolled back. */
  slower(now: Instant): string | undefined {
    const apps = [...this.#known].filter(([, rollbacks]) => rollbacks.some((at) => at > now - within))
    if (apps.length < minApplications) return undefined
    return `${apps.length} applications were rolled back within ten minutes, so every analysis takes twice as long`
  }

  /** Counts a decision's rollback while it is being stored. */
  async during<T>(app: AppName, events: readonly Recorded[], store: () => Promise<T>): Promise<T> {
    const taken = events.find(takesOne)
    const place = taken && { app, at: taken.at }
    if (place) this.#pending.add(place)
    try {
      return await store()
    } finally {
      if (place) this.#pending.delete(place)
    }
  }
}

const takesOne = ({ event }: Recorded): boolean =>
  (event.type === "abort-started" || event.type === "analysis-rollback") && event.automatic === true
