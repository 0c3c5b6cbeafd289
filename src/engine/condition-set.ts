import { type Condition, labelOf, type Subject } from "../core/conditions/condition.ts"
import { errorText } from "../lib/error-text.ts"
import { TimeoutError } from "./with-timeout.ts"

/** Called when a condition begins or changes, and with `hasEnded` when it ends. */
type OnChange = (condition: Condition, hasEnded: boolean) => void

/** At most one condition for each subject, oldest first. */
export class ConditionSet {
  /** Undefined for most applications: ten thousand empty maps would take 1.5 MB. */
  #byLabel: Map<string, Condition> | undefined
  readonly #onChange: OnChange | undefined

  constructor(onChange?: OnChange) {
    this.#onChange = onChange
  }

  get all(): readonly Condition[] {
    return this.#byLabel ? [...this.#byLabel.values()] : []
  }

  has(subject: Subject): boolean {
    return this.#byLabel?.has(labelOf(subject)) ?? false
  }

  /** Without a message, the subject's condition ends. */
  set(subject: Subject, message: string | undefined): void {
    if (message === undefined) this.clear(subject)
    else this.add({ ...subject, message })
  }

  setError(subject: Subject, error: unknown): void {
    const condition = { ...subject, message: errorText(error) }
    this.add(error instanceof TimeoutError ? { ...condition, timedOut: true } : condition)
  }

  add(condition: Condition): void {
    const label = labelOf(condition)
    this.#byLabel ??= new Map()
    const known = this.#byLabel.get(label)
    this.#byLabel.set(label, condition)
    if (known?.message !== condition.message) this.#onChange?.(condition, false)
  }

  clear(subject: Subject): void {
    const known = this.#byLabel?.get(labelOf(subject))
    if (!known) return
    this.#byLabel?.delete(labelOf(subject))
    this.#onChange?.(known, true)
  }

  clearWhere(hasEnded: (condition: Condition) => boolean): void {
    for (const condition of this.all) if (hasEnded(condition)) this.clear(condition)
  }

  /** Drops all conditions without reporting that they have ended. */
  forget(): void {
    this.#byLabel = undefined
  }
}
