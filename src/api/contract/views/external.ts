import { type Static, Type } from "typebox"
import { outcomes } from "../../../core/state/external.ts"
import { VerdictView } from "./analysis.ts"
import { maybe, Tone } from "./common.ts"

const ExternalAnalysisView = Type.Object({
  number: Type.Number(),
  release: Type.String(),
  canary: Type.String(),
  baseline: Type.String(),
  /** The metrics and labels that the selectors led to. */
  series: maybe(Type.String()),
  from: Type.Number(),
  intervals: Type.Number(),
  totalIntervals: Type.Number(),
  /** Absent while it is running. */
  outcome: maybe(Type.Enum(outcomes)),
  tone: Tone,
  word: Type.String(),
  because: Type.String(),
  verdicts: Type.Array(VerdictView),
  rollback: maybe(Type.Object({ state: Type.String(), attempts: Type.Number(), sentence: Type.String() })),
})
export type ExternalAnalysisView = Static<typeof ExternalAnalysisView>

/** An application that another system deploys. */
export const ExternalView = Type.Object({
  mode: Type.String(),
  /** Why the next deployment must not start. */
  blocked: maybe(Type.String()),
  canRollBack: Type.Boolean(),
  /** Newest first. */
  analyses: Type.Array(ExternalAnalysisView),
})
export type ExternalView = Static<typeof ExternalView>
