import { type Static, Type } from "typebox"
import { maybe } from "./common.ts"

/** A scheduled command in one region. */
export const ScheduleView = Type.Object({
  name: Type.String(),
  region: Type.String(),
  schedule: Type.String(),
  zone: Type.String(),
  /** The release that would run it now. */
  commit: Type.String(),
  server: maybe(Type.String()),
  /** Absent while it is scaled to 0. */
  nextAt: maybe(Type.Number()),
  /** Its schedule and next run, or why it does not run. */
  sentence: Type.String(),
})
export type ScheduleView = Static<typeof ScheduleView>

export const ScheduleHistory = Type.Object({
  ...ScheduleView.properties,
  /** Why runs may be missing from the list. */
  problem: maybe(Type.String()),
  /** Newest first. */
  runs: Type.Array(
    Type.Object({
      /** Also the name of its log. */
      job: Type.String(),
      dueAt: Type.Number(),
      startedAt: Type.Number(),
      endedAt: maybe(Type.Number()),
      commit: maybe(Type.String()),
      state: Type.Enum(["running", "succeeded", "failed"]),
      failure: maybe(Type.String()),
    }),
  ),
})
export type ScheduleHistory = Static<typeof ScheduleHistory>
