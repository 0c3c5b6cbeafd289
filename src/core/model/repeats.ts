/**
 * `expected`: every response was as the order predicted. `recovered`: the release no longer fails. `shared`: the previous
 * release fails too. `unusable`: any other response, as for a session that the instance does not know.
 */
export type RepeatOutcome = "expected" | "recovered" | "shared" | "unusable"

/** A failed request that a router keeps in memory. `type` is the feature of its usual content type. */
export type FailedRead = { readonly request: number; readonly type: string }

/** Asks a router for one round of repeats. */
export type RepeatOrder = FailedRead & {
  readonly round: number
  /** The pool that is expected to return 500. */
  readonly failing?: string | undefined
  /** The pool that is expected to return 200 with the usual content type. */
  readonly working?: string | undefined
  /** Paths that are never repeated. */
  readonly deny: readonly string[]
}

export type RepeatResult = { readonly round: number; readonly outcome: RepeatOutcome }
