export type Settings = {
  readonly rate: number
  readonly size: string
  /** The duration of analysis and bake; absent: the default. */
  readonly window: string | undefined
  /** How long the first release serves. */
  readonly historyMs: number
  /** How long a bad release is watched after it has succeeded. */
  readonly maxWatchMs: number
  /** `only`: the traffic stops at the commit, and the run ends with the rehearsal. */
  readonly rehearse?: "on" | "only" | undefined
}
