import type { Report } from "../../model/finding.ts"
import type { Endpoints } from "./endpoints.ts"
import type { LogsState } from "./logs.ts"
import type { ResourcesState } from "./resources.ts"
import type { TraitsState } from "./traits.ts"
import type { Visits } from "./visits.ts"

/** Everything that a comparison has observed for the default signals: a pure fold over stored intervals. */
export type Observed = {
  readonly endpoints: Endpoints
  readonly visits: Visits
  readonly traits: TraitsState
  readonly logs: LogsState
  readonly resources: ResourcesState
}

export type DetectorSettings = {
  /** The signal's own part of the false-alarm budget. */
  readonly alpha: number
  /** Accepted findings are filtered out afterwards; a detector needs this only for their consequences. */
  readonly accept: readonly string[]
  readonly allowsColdStart: boolean
}

export type Detector = (observed: Observed, settings: DetectorSettings) => Report
