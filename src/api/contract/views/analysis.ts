import { type Static, Type } from "typebox"
import { maybe } from "./common.ts"

const SummaryView = Type.Object({
  value: Type.Number(),
  samples: Type.Number(),
  /** For a quantile from wide buckets: its bucket in ms. The last bucket has no `high`. */
  range: maybe(Type.Object({ low: Type.Number(), high: maybe(Type.Number()) })),
})

export const VerdictView = Type.Object({
  metric: Type.String(),
  kind: Type.Union([
    Type.Literal("ok"),
    Type.Literal("worse"),
    Type.Literal("unsure"),
    Type.Literal("nodata"),
  ]),
  critical: Type.Boolean(),
  because: Type.String(),
  unit: Type.String(),
  canary: maybe(SummaryView),
  control: maybe(SummaryView),
  difference: maybe(Type.Object({ estimate: Type.Number(), low: Type.Number(), high: Type.Number() })),
  limit: maybe(Type.Number()),
  /** Why the comparison is unreliable; the metric is then never `ok`. */
  advisory: maybe(Type.String()),
  /** For a ramp: the excluded rate of extra failures, as a fraction, and requests a minute. */
  harm: maybe(Type.Object({ upTo: Type.Number(), perMinute: Type.Number() })),
})
export type VerdictView = Static<typeof VerdictView>

const FindingState = Type.Union([Type.Literal("proven"), Type.Literal("suspected"), Type.Literal("accepted")])

export const ResponsesView = Type.Object({
  /** Requests that were compared. */
  compared: Type.Number(),
  /** Response paths that differ on the canary, most suspicious first. Values are redacted. */
  paths: Type.Array(
    Type.Object({
      endpoint: Type.String(),
      path: Type.String(),
      /** The entry of `accept` that accepts exactly this. Absent from older servers. */
      entry: maybe(Type.String()),
      state: FindingState,
      structural: Type.Boolean(),
      raw: Type.Number(),
      noise: Type.Number(),
      stable: maybe(Type.String()),
      candidate: maybe(Type.String()),
      because: Type.String(),
    }),
  ),
  /** Differences accepted in the commit or by operators. */
  accepted: Type.Array(Type.String()),
  /** Accepted by operators, and can be withdrawn. */
  withdrawable: Type.Array(Type.String()),
})
export type ResponsesView = Static<typeof ResponsesView>

/** The analysis of a whole rollout. */
export const AccountView = Type.Object({
  /** Proven findings first. */
  found: Type.Array(
    Type.Object({
      stage: Type.String(),
      /** The name of a signal or a metric. */
      signal: Type.String(),
      state: FindingState,
      because: Type.String(),
      /** The entry of `accept` that accepts exactly this. */
      entry: maybe(Type.String()),
      mayExposeData: maybe(Type.Boolean()),
    }),
  ),
  /** Entries for changes that several endpoints share. They also cover endpoints that are not listed. */
  widespread: Type.Array(Type.String()),
  /** Findings that are too weak to act on. */
  hints: Type.Array(Type.String()),
  /** The metrics, signals and endpoints that could not have stopped the release, by reason. */
  unchecked: Type.Array(Type.Object({ names: Type.Array(Type.String()), because: Type.String() })),
  checked: Type.Array(Type.Object({ stage: Type.String(), signal: Type.String(), because: Type.String() })),
  /** The headline facts of a rollout that has failed. */
  impact: Type.Array(Type.Object({ label: Type.String(), value: Type.String() })),
})
export type AccountView = Static<typeof AccountView>

const DecisionView = Type.Object({
  action: Type.String(),
  rule: Type.String(),
  because: Type.String(),
  autonomy: Type.String(),
})

export const EvaluationView = Type.Object({
  number: Type.Number(),
  at: Type.Number(),
  stage: Type.String(),
  verdicts: Type.Array(VerdictView),
  decision: DecisionView,
  evidence: Type.String(),
})

/** One metric over time, in the unit of its verdict; a cohort without data leaves a gap. */
export const Series = Type.Object({
  metric: Type.String(),
  /** The values that are tolerated of the new release; absent where there is no limit on that side. */
  tolerated: maybe(Type.Object({ low: maybe(Type.Number()), high: maybe(Type.Number()) })),
  points: Type.Array(
    Type.Object({ at: Type.Number(), canary: maybe(Type.Number()), control: maybe(Type.Number()) }),
  ),
})
export type Series = Static<typeof Series>

/** The present reading of each metric, region by region. */
export const MetricsCheckView = Type.Object({
  app: Type.String(),
  /** The commit whose immunity.yaml names the metrics; absent where a file was given. */
  commit: maybe(Type.String()),
  /** Whether every queried source was readable. */
  ok: Type.Boolean(),
  metrics: Type.Array(
    Type.Object({
      metric: Type.String(),
      region: Type.String(),
      source: Type.String(),
      /** The release of the queried instances; absent if none is running. */
      release: maybe(Type.String()),
      instances: Type.Number(),
      state: Type.Union([Type.Literal("read"), Type.Literal("unreadable"), Type.Literal("not-asked")]),
      /** The value as text, with its unit. */
      value: maybe(Type.String()),
      /** The value in the unit of `max` and `min`; absent where nothing happened yet. */
      number: maybe(Type.Number()),
      /** Why there is no value, or why it may be misleading. */
      because: maybe(Type.String()),
      /** The suggested fix. */
      remedy: maybe(Type.String()),
    }),
  ),
})
export type MetricsCheckView = Static<typeof MetricsCheckView>
