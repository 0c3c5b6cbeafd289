import type { Row as LiveRow } from "../incidents/run-case.ts"
import type { Settings as LiveSettings } from "../incidents/settings.ts"

export type Settings = Omit<LiveSettings, "rehearse"> & {
  readonly seed: number
  readonly windowMs: number | undefined
  /** The time between two measurements. */
  readonly measureMs: number
}

/** The result of one run. */
export type Result = Pick<
  LiveRow,
  "outcome" | "seconds" | "affected" | "because" | "isLate" | "namesCause" | "experiments"
>

export type Row = Result & Pick<LiveRow, "name" | "set" | "isBad"> & Pick<Settings, "rate" | "seed">

/** Everything about a result that must not change unnoticed. */
export const describeOutcome = ({ outcome, isLate, namesCause }: Result): string =>
  `${outcome}${isLate ? " after the rollout" : ""}${namesCause === false ? ", cause not named" : ""}`
