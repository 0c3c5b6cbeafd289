import { allowance, defaultAlpha, defaultFalseAlarms, spentAt } from "../core/model/false-alarms.ts"
import type { AppName } from "../core/model/ids.ts"
import type { Instant } from "../core/model/time.ts"
import type { Application } from "../core/state/application.ts"

type Judged = Pick<Application, "app" | "falseAlarms">

/** One budget of false alarms over all applications. Counted from the journals, so a restart keeps it. */
export class FalseAlarmBudget {
  /** Expected false alarms in thirty days. */
  readonly max: number
  readonly #known = new Map<AppName, Judged["falseAlarms"]>()
  /** The sum at `#at`. All terms decay equally, so no application has to be reread. */
  #sum = 0
  #at: Instant = 0

  constructor(max = defaultFalseAlarms) {
    this.max = max
  }

  observe({ app, falseAlarms }: Judged): void {
    const before = this.#known.get(app)
    if (!falseAlarms || falseAlarms === before) return
    const now = Math.max(this.#at, falseAlarms.at)
    this.#sum = this.spent(now) + spentAt(falseAlarms, now) - spentAt(before, now)
    this.#at = now
    this.#known.set(app, falseAlarms)
  }

  spent(now: Instant): number {
    return Math.max(0, spentAt({ expected: this.#sum, at: this.#at }, now))
  }

  /** The probability of a false alarm for a new comparison, where the usual one is too much. */
  alpha(now: Instant): number | undefined {
    return allowance(defaultAlpha, this.max, this.spent(now))
  }
}
