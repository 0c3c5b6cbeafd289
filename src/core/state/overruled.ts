/** The evidence on which an operator declined to halt or roll back. It does not stop the rollout again. */
export type Overruled = {
  readonly metrics: readonly OverruledMetric[]
  /** Rows of the decision table that stopped the release although no metric was worse. */
  readonly rules: readonly string[]
  /** How often its instances had crashed by then. */
  readonly crashes: number
  /** The names of failed tests. */
  readonly tests: readonly string[]
  readonly leak?: true | undefined
}

export type OverruledMetric = {
  readonly metric: string
  readonly critical: boolean
  /** The distance from the baseline, in the metric's unit, from which the harm is much graver. */
  readonly graverFrom?: number | undefined
  /** The findings of a signal, in the syntax of `accept`. */
  readonly changes: readonly string[]
}
