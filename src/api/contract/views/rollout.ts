import { type Static, Type } from "typebox"
import { AccountView, EvaluationView, ResponsesView, Series } from "./analysis.ts"
import { maybe, StatusView, Tone } from "./common.ts"
import { ExplorationView } from "./exploration.ts"

const WaitView = Type.Object({
  /** The reason for the wait. */
  for: Type.String(),
  since: Type.Number(),
  until: maybe(Type.Number()),
  /** The next step after the wait. */
  then: Type.String(),
})

const MigrationView = Type.Object({
  /** `contract`: the migration removes something that releases older than the running one may need. */
  kind: Type.Union([Type.Literal("expand"), Type.Literal("contract")]),
  paths: Type.Array(Type.String()),
  /** Data that both releases share while both run, and the promises about it. */
  shared: Type.Array(Type.String()),
  /**
   * The compatibility window in one sentence: which releases run together, or until when a rollback is
   * possible.
   */
  window: Type.String(),
  /** Why instant rollback is no longer possible. */
  noWayBack: maybe(Type.String()),
  /** Regions whose kept pools the contract step waits for. */
  waitsForKept: Type.Array(Type.String()),
})
export type MigrationView = Static<typeof MigrationView>

export const RolloutSummary = Type.Object({
  number: Type.Number(),
  region: Type.String(),
  commit: Type.String(),
  subject: Type.String(),
  author: Type.String(),
  attempt: Type.Number(),
  strategy: Type.String(),
  phase: Type.String(),
  /** The name of its state: `Halted`. */
  word: Type.String(),
  tone: Tone,
  /** One sentence: the rollout's progress, with the number, the limit and the time. */
  sentence: Type.String(),
  queuedAt: Type.Number(),
  startedAt: maybe(Type.Number()),
  endedAt: maybe(Type.Number()),
  weight: Type.Number(),
  wait: maybe(WaitView),
  migration: maybe(Type.String()),
  /** Whether an operator can or must act. */
  asks: Type.Boolean(),
  /** The action that waits for an operator to apply or decline it: `advance`, `halt` or `rollback`. */
  proposal: maybe(Type.String()),
})
export type RolloutSummary = Static<typeof RolloutSummary>

export const TimelineEntry = Type.Object({
  sequence: Type.Number(),
  version: Type.Number(),
  at: Type.Number(),
  by: Type.String(),
  type: Type.String(),
  title: Type.String(),
  because: Type.String(),
  rollout: maybe(Type.Number()),
  region: maybe(Type.String()),
  instance: maybe(Type.String()),
  evidence: maybe(Type.String()),
})
export type TimelineEntry = Static<typeof TimelineEntry>

const CostView = Type.Object({
  /** Instance minutes that this rollout used in addition to the serving instances. */
  minutes: Type.Number(),
  /** Instances that run now in addition to the serving ones. */
  extra: Type.Number(),
  /** Instance minutes of the release over all regions, and their budget; absent without a budget. */
  ofRelease: maybe(Type.Number()),
  budget: maybe(Type.Number()),
  /** The instances needed in addition to the serving ones, and the consequence of a spent budget. */
  says: Type.Array(Type.String()),
})
export type CostView = Static<typeof CostView>

export const RolloutView = Type.Object({
  app: Type.String(),
  summary: RolloutSummary,
  /** The application's state, or the state in which this rollout needs attention. */
  status: StatusView,
  /** Why the error rate in the status differs from that of the analysis. */
  figuresNote: maybe(Type.String()),
  /** Why no change is made to the application, whatever this view says, and the remedy. */
  behind: maybe(Type.String()),
  digest: maybe(Type.String()),
  /** Which of the commits that it brought is at fault, or that this is being searched. */
  search: maybe(Type.Object({ sentence: Type.String(), commit: maybe(Type.String()) })),
  /** It is judged by other rules than the release before it. */
  newRules: maybe(Type.Boolean()),
  /** Why its change is major: many files or commits, dependencies, shared data. */
  major: maybe(Type.String()),
  /** The author cannot approve, so the approver must be identified. */
  notAuthor: maybe(Type.Boolean()),
  evidence: Type.String(),
  from: maybe(Type.Object({ number: Type.Number(), commit: Type.String() })),
  /** The configuration of this rollout, and how it differs from the one it replaces. */
  configuration: Type.Object({ version: Type.Number(), changes: Type.Array(Type.String()) }),
  /** Absent where the commits change no data that releases share. */
  migration: maybe(MigrationView),
  steps: Type.Array(Type.Object({ capacity: Type.Number(), weight: Type.Number(), state: Type.String() })),
  window: maybe(
    Type.Object({
      needed: Type.Number(),
      observed: Type.Number(),
      extensions: Type.Number(),
      /** The observed time at which the window will probably end early. */
      expected: maybe(Type.Number()),
    }),
  ),
  /** Tests that run or failed; `job` names the log. */
  tests: Type.Array(
    Type.Object({
      name: Type.String(),
      job: Type.String(),
      passed: maybe(Type.Boolean()),
      because: maybe(Type.String()),
    }),
  ),
  /** `job` names its log; `passed` is absent while it runs. */
  releaseCommand: maybe(
    Type.Object({
      job: Type.String(),
      passed: maybe(Type.Boolean()),
      because: maybe(Type.String()),
      stoppedBy: maybe(Type.String()),
    }),
  ),
  /** An instance that never became healthy, if the rollout failed; the ID names its log. */
  failedInstance: maybe(Type.String()),
  /** Each hook's latest result, as text. */
  hooks: Type.Array(Type.String()),
  /** Absent from older servers. */
  account: maybe(AccountView),
  /** The next steps while a check has halted the rollout in the queue. */
  queueAdvice: maybe(Type.String()),
  /** Absent if the release is not explored. */
  exploration: maybe(ExplorationView),
  /** Absent until the trial of its release command has ended. `job` names its log. */
  migrationTrial: maybe(
    Type.Object({
      sentence: Type.String(),
      job: maybe(Type.String()),
      /** Whether the previous release works with the migrated data; absent if the command was not tried. */
      compatibility: maybe(Type.Enum(["unchanged", "compatible", "incompatible", "unknown"])),
      /** The ID of the snapshot from before the migration. */
      snapshot: maybe(Type.String()),
    }),
  ),
  /** The latest evaluation. */
  look: maybe(EvaluationView),
  /** The bound on failures that the ramp promises, in one sentence. */
  bound: maybe(Type.String()),
  /**
   * Differences that the comparison can detect at the current traffic, one sentence a metric; empty once the
   * rollout is over.
   */
  foresight: Type.Array(Type.String()),
  cost: CostView,
  /** Results of the region's rehearsals, one sentence each. */
  rehearsals: Type.Array(Type.String()),
  /** Absent if responses are not compared. */
  answers: maybe(ResponsesView),
  series: Type.Array(Series),
  actions: Type.Array(Type.String()),
  /** The actions to offer. Of a rollout that needs a decision, those that would be accepted now. */
  suggested: Type.Array(Type.String()),
  /** The consequences of each action, one sentence each. */
  consequences: Type.Record(Type.String(), Type.Array(Type.String())),
  /** User impact: the live requests that the release failed, and how long it had traffic. */
  harm: Type.Object({ requests: Type.Number(), bad: Type.Number(), milliseconds: Type.Number() }),
  /**
   * After a rollback: the release that serves instead, and the time from the decision until the last user had
   * left.
   */
  back: maybe(Type.Object({ to: Type.String(), milliseconds: Type.Number() })),
  timeline: Type.Array(TimelineEntry),
})
export type RolloutView = Static<typeof RolloutView>
