import { type Static, Type } from "typebox"
import { maybe, StatusView, Tone } from "./common.ts"
import { ExternalView } from "./external.ts"
import { DrillView, RegionView } from "./region.ts"
import { RolloutSummary } from "./rollout.ts"
import { ScheduleView } from "./schedule.ts"

export const LockView = Type.Object({
  id: Type.Number(),
  scope: Type.String(),
  at: Type.Number(),
  by: Type.String(),
  because: Type.String(),
  rollout: maybe(Type.Number()),
  evidence: maybe(Type.String()),
  /** Unlocking requires a preventive action. */
  preventiveAction: maybe(Type.Boolean()),
})
export type LockView = Static<typeof LockView>

/** Whether a region's next migration can be tried, preceded by a snapshot, and undone with it. */
export const ProtectionView = Type.Object({
  region: Type.String(),
  state: Type.Enum(["passed", "accepted", "missing", "unchecked"]),
  sentence: Type.String(),
  action: maybe(Type.String()),
})
export type ProtectionView = Static<typeof ProtectionView>

/** One region in the picture of the pipeline. */
export const PipelineRegionView = Type.Object({
  region: Type.String(),
  tone: Tone,
  /** The state of what serves there, in few words: `healthy`. */
  word: Type.String(),
  serving: maybe(Type.Object({ number: Type.Number(), commit: Type.String(), subject: Type.String() })),
  ready: Type.Number(),
  size: Type.Number(),
  /** The region's newest rollout, if it is in progress or has failed. */
  rollout: maybe(
    Type.Object({
      number: Type.Number(),
      commit: Type.String(),
      subject: Type.String(),
      tone: Tone,
      word: Type.String(),
      /** Its share of traffic, in percent. */
      weight: Type.Number(),
    }),
  ),
  waitsFor: maybe(Type.String()),
})
export type PipelineRegionView = Static<typeof PipelineRegionView>

export const CommitView = Type.Object({
  commit: Type.String(),
  subject: Type.String(),
  author: Type.String(),
  at: Type.Number(),
  state: Type.String(),
  tone: Tone,
  detail: Type.String(),
  job: maybe(Type.String()),
})
export type CommitView = Static<typeof CommitView>

const ServiceView = Type.Object({
  region: Type.String(),
  name: Type.String(),
  /** Names its log; absent if an external address replaces it. */
  id: maybe(Type.String()),
  /** starting, ready, failed, stopped, unknown or external. */
  state: Type.String(),
  sentence: Type.String(),
})
export type ServiceView = Static<typeof ServiceView>

export const AppView = Type.Object({
  /** Absent if there are none. */
  services: maybe(Type.Array(ServiceView)),
  /** Absent if there are none. */
  schedules: maybe(Type.Array(ScheduleView)),
  app: Type.String(),
  /** Set once it was renamed: every name that refers to it. The first one begins the IDs of its instances and jobs. */
  names: maybe(Type.Array(Type.String())),
  version: Type.Number(),
  source: Type.String(),
  branch: Type.String(),
  folder: maybe(Type.String()),
  /** The checks of the Git host that a commit must pass. */
  checks: maybe(Type.Array(Type.String())),
  external: Type.Optional(ExternalView),
  /** The application whose branch it shows, and when it is removed. */
  preview: maybe(Type.Object({ of: Type.String(), until: Type.Number() })),
  ...StatusView.properties,
  paused: maybe(Type.String()),
  /**
   * Why the application is not changed and accepts no command but resume: its servers are ahead of this
   * journal.
   */
  behind: maybe(Type.String()),
  /** The consequences of resuming, line by line; absent where nothing can be resumed. */
  resume: maybe(Type.Array(Type.String())),
  /** The instances that run in addition to the serving ones, in one sentence; absent when there are none. */
  cost: maybe(Type.String()),
  /** The drill that runs or is being cleared. */
  drill: maybe(DrillView),
  /** Finished drills, newest first. */
  drills: Type.Array(DrillView),
  locks: Type.Array(LockView),
  pipeline: Type.Array(PipelineRegionView),
  regions: Type.Array(RegionView),
  commits: Type.Array(CommitView),
  /** The latest rebuild. `state`: building, built as `release`, identical to the live release, or failed `because`. */
  rebuild: maybe(
    Type.Object({
      commit: Type.String(),
      job: Type.String(),
      state: Type.String(),
      release: maybe(Type.String()),
      because: maybe(Type.String()),
    }),
  ),
  rollouts: Type.Array(RolloutSummary),
  quarantined: Type.Array(Type.Object({ commit: Type.String(), because: Type.String() })),
  problems: Type.Array(
    Type.Object({
      part: Type.String(),
      problem: Type.String(),
      code: maybe(Type.Literal("timeout")),
      /** The kind of condition, such as `start-failed`; absent from servers that predate it. */
      kind: maybe(Type.String()),
      /** It only explains a delay that ends by itself. */
      informational: maybe(Type.Boolean()),
    }),
  ),
  /** Conditions that do not stop instances, each with its fix. */
  warnings: Type.Optional(Type.Array(Type.String())),
  /** Whether a bad release would be rolled back without a command. Absent before the first rollout. */
  rollback: maybe(Type.Object({ isAutomatic: Type.Boolean(), sentence: Type.String() })),
  /** Absent if there are neither backups nor production data. `takenAt`: of the newest complete one. */
  backup: maybe(
    Type.Object({
      state: Type.Enum(["missing", "unverified", "restored", "failing"]),
      sentence: Type.String(),
      takenAt: maybe(Type.Number()),
    }),
  ),
  /** Absent without `release.copy`. */
  protection: Type.Optional(Type.Array(ProtectionView)),
  /** The consequences of a removal, one sentence each, and why a removal is not possible now. */
  removal: Type.Object({ consequences: Type.Array(Type.String()), refused: maybe(Type.String()) }),
  /** Set once removal is requested. After it finishes, only the history remains. */
  removed: maybe(
    Type.Object({
      at: Type.Number(),
      by: Type.String(),
      reason: Type.String(),
      endedAt: maybe(Type.Number()),
    }),
  ),
})
export type AppView = Static<typeof AppView>

export const AppSummary = Type.Object({
  app: Type.String(),
  ...StatusView.properties,
  pipeline: Type.Array(PipelineRegionView),
})
export type AppSummary = Static<typeof AppSummary>
