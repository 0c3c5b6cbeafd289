import { type Static, Type } from "typebox"
import type { ExplorationReport } from "../../../core/model/exploration.ts"
import { maybe } from "./common.ts"

export {
  type DifferenceGroup,
  type ExplorationReport,
  explorationRules,
  flawKinds,
  type Scene,
} from "../../../core/model/exploration.ts"

export const ExplorationView = Type.Object({
  state: Type.Union([Type.Literal("running"), Type.Literal("explored"), Type.Literal("skipped")]),
  /** The result in one sentence, or why there is none. */
  sentence: Type.String(),
  /** The commit that the release was compared with. */
  baseline: maybe(Type.String()),
  /** It names the log. */
  job: maybe(Type.String()),
})
export type ExplorationView = Static<typeof ExplorationView>

export const ExplorationDetails = Type.Object({
  /** Absent if the server that explored the release is unreachable, or no longer keeps the report. */
  report: maybe(Type.Unsafe<ExplorationReport>(Type.Object({}, { additionalProperties: true }))),
  /** Endpoints that production's users have requested and the explorer has not, the most used first. */
  unreached: Type.Array(Type.String()),
})
export type ExplorationDetails = Static<typeof ExplorationDetails>
