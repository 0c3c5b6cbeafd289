import { type Static, Type } from "typebox"

const maybe = Type.Optional
const Rate = Type.Object({ right: Type.Number(), of: Type.Number() })

const MetricRecordView = Type.Object({
  metric: Type.String(),
  /** Rollouts that it called worse. */
  accused: Type.Number(),
  /** Of these, the releases that were bad, where the truth is known. */
  precision: Rate,
  /** Of the bad releases that it measured, those that it called worse. */
  recall: Rate,
  measured: Type.Number(),
  /** Rollouts in which it never had data. */
  blind: Type.Number(),
  /** A line for the metric in immunity.yaml, with the rollouts that would have ended otherwise. */
  proposal: maybe(
    Type.Object({
      line: Type.String(),
      spares: Type.Array(Type.Number()),
      misses: Type.Array(Type.Number()),
    }),
  ),
})

const ActionRecordView = Type.Object({
  action: Type.String(),
  automatic: Type.Boolean(),
  agreed: Type.Number(),
  disagreed: Type.Number(),
  /** The share of agreement that must be exceeded. */
  rate: Type.Number(),
  /** Cases of similar applications that directed the test. */
  borrowed: Type.Number(),
  advice: Type.String(),
  sentence: Type.String(),
})

/** A decision and its outcome. */
const DecisionRecordView = Type.Object({
  rollout: Type.Number(),
  region: Type.String(),
  commit: Type.String(),
  subject: Type.String(),
  at: Type.Number(),
  action: Type.String(),
  autonomy: Type.String(),
  because: Type.String(),
  outcome: Type.String(),
  /** Whether the release was bad, and how that is known; absent while it is not. */
  truth: maybe(Type.String()),
  /** Whether the decision was right; absent while that is unknown. */
  right: maybe(Type.Boolean()),
  /** The commands that confirm the release as bad or as good, while nobody has. */
  confirm: maybe(Type.Object({ bad: Type.String(), good: Type.String() })),
})

export const RecordView = Type.Object({
  app: Type.String(),
  metrics: Type.Array(MetricRecordView),
  actions: Type.Array(ActionRecordView),
  /** Tests that failed and then passed on the same artifact. */
  flaky: Type.Array(Type.Object({ test: Type.String(), flaky: Type.Number(), runs: Type.Number() })),
  /** The way from the first metric to full automation; the first step that is not done is the next one. */
  adoption: Type.Array(
    Type.Object({
      step: Type.String(),
      done: Type.Boolean(),
      sentence: Type.String(),
      next: maybe(Type.String()),
    }),
  ),
  /** False alarms that all applications of the server may expect in thirty days, and what is spent. */
  falseAlarms: Type.Object({ most: Type.Number(), spent: Type.Number(), sentence: Type.String() }),
  /** Newest first. */
  decisions: Type.Array(DecisionRecordView),
})
export type RecordView = Static<typeof RecordView>

/** Recorded rollouts that would have ended otherwise under another immunity.yaml, a sentence each. */
export const ReplayView = Type.Object({
  rollouts: Type.Number(),
  changed: Type.Array(Type.String()),
  /** Metrics that some of the rollouts did not measure. */
  unmeasured: Type.Array(Type.String()),
})
export type ReplayView = Static<typeof ReplayView>

/** Series that distinguished bad releases from good ones. */
/** A business metric for an endpoint at which `reached` of `visitors` succeeded. */
const SuggestedMetric = Type.Object({
  endpoint: Type.String(),
  reached: Type.Number(),
  visitors: Type.Number(),
  /** For `metrics.list` in immunity.yaml. */
  line: Type.String(),
})
export type SuggestedMetric = Static<typeof SuggestedMetric>

export const MinedView = Type.Object({
  bad: Type.Number(),
  good: Type.Number(),
  looked: Type.Number(),
  candidates: Type.Array(
    Type.Object({
      series: Type.String(),
      source: Type.String(),
      worse: Type.String(),
      /** Logarithm of the evidence, corrected for the number of series; above 3 it is no chance. */
      evidence: Type.Number(),
      found: Type.Number(),
      minute: maybe(Type.Number()),
      wrong: Type.Number(),
      /** For `metrics.list` in immunity.yaml. */
      line: Type.String(),
    }),
  ),
  /** From the visits of a recent rollout. Older servers do not send it. */
  endpoints: maybe(Type.Array(SuggestedMetric)),
})
export type MinedView = Static<typeof MinedView>

/** An error in the logs of a release, with the repetitions of its message. */
export const LoggedErrorView = Type.Object({
  message: Type.String(),
  at: maybe(Type.String()),
  path: maybe(Type.String()),
  count: Type.Number(),
  /** The release before did not log it. */
  isNew: Type.Boolean(),
})
export type LoggedErrorView = Static<typeof LoggedErrorView>
