import type { Condition } from "../core/conditions/condition.ts"
import type { Duration, Instant } from "../core/model/time.ts"
import { type Presences, reviewAlerts } from "../core/status/alerts.ts"
import type { Ledger } from "./journal/ledger.ts"
import { alertTargets } from "./notifications.ts"

const reviewEvery: Duration = 5_000

const none: Presences = new Map()

/** Reviews an application's status during its turns, and stores the alerts that follow from it. */
export class AlertReviewer {
  /** When the next review is due even if nothing happens. */
  wakeAt: Instant | undefined
  #presences = none
  #reviewedAt = 0

  async review(ledger: Ledger, conditions: () => readonly Condition[], at: Instant): Promise<void> {
    const { state: app } = ledger
    this.wakeAt = undefined
    if (alertTargets(app).length === 0 && !app.alerts?.length) return
    if (at < this.#reviewedAt + reviewEvery) {
      this.wakeAt = this.#reviewedAt + reviewEvery
      return
    }
    this.#reviewedAt = at
    const { presences, changes, repeatAt } = reviewAlerts(
      { app, conditions: conditions(), at },
      this.#presences,
    )
    this.#presences = presences.size > 0 ? presences : none
    const isChanging = [...presences].some(
      ([subject, { goneAt }]) => goneAt !== undefined || !app.alerts?.some((one) => one.subject === subject),
    )
    if (isChanging) this.wakeAt = at + reviewEvery
    else if (repeatAt !== undefined) this.wakeAt = Math.max(repeatAt, at + reviewEvery)
    if (changes.length > 0) await ledger.apply({ type: "status-changed", changes, at, by: "immunity" })
  }
}
