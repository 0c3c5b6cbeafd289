import type { RolloutNumber } from "../model/ids.ts"
import type { Autonomy, Credentials, MetricPolicy, NotifyPolicy } from "../model/policy.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Verdict } from "../model/verdict.ts"
import type { Decision } from "./rollout.ts"

export const presetNames = ["otel", "istio", "ingress-nginx", "traefik"] as const
export type PresetName = (typeof presetNames)[number]
export const outcomes = ["pass", "fail", "inconclusive", "no-data", "superseded"] as const
export type Outcome = (typeof outcomes)[number]

type Tolerance = { readonly ratio: number; readonly delta: number }

/** One of the team's own metrics, with its PromQL queries. */
export type OwnMetric = Omit<MetricPolicy, "source"> & {
  readonly query: string
  readonly bad?: string | undefined
  readonly unit?: "ms" | "s" | "bytes" | undefined
}

/** How to analyze a deployment that another system runs. */
export type AnalysisSettings = Credentials & {
  readonly url: string
  /** Absent: the first preset in which both selectors match. */
  readonly preset?: PresetName | undefined
  readonly windowMs: Duration
  readonly intervalMs: Duration
  /** How long after its end an interval is queried. */
  readonly delayMs: Duration
  readonly warmupMs: Duration
  readonly errors: Tolerance
  readonly latency: Tolerance
  readonly metrics?: readonly OwnMetric[] | undefined
}

/** Either label matchers or two version names. */
export type Selectors = { readonly canary: string; readonly baseline: string }

/** `from` is the end of the warm-up. */
export type AnalysisSpec = AnalysisSettings & Selectors & { readonly from: Instant }

export type Protection = {
  readonly settings: AnalysisSettings
  readonly mode: Autonomy
  /** The name of a stored webhook. */
  readonly rollbackHook?: string | undefined
  readonly notify: readonly NotifyPolicy[]
}

export type Progress = {
  readonly intervals: number
  /** Intervals with data for both sides. */
  readonly measured: number
  /** The latest intervals, whose samples are not due yet. */
  readonly waiting?: number | undefined
  /** Describes the series that were found. */
  readonly series?: string | undefined
  readonly verdicts: readonly Verdict[]
}

export type ExternalRollback = {
  /** `delegated`: there is no hook, so the pipeline must act on the result. */
  readonly state: "calling" | "done" | "failed" | "delegated"
  readonly attempts: number
  readonly at: Instant
  readonly because: string
}

export type ExternalAnalysis = Progress & {
  /** Drawn from the rollout numbers, so that locks, evidence and the metric record can refer to it. */
  readonly number: RolloutNumber
  readonly release: string
  readonly by: string
  readonly spec: AnalysisSpec
  readonly outcome?: Outcome | undefined
  readonly decision?: Decision | undefined
  readonly rollback?: ExternalRollback | undefined
}

/** `analyses`: the latest ones, newest first. Only the first can be active. */
export type External = Protection & { readonly analyses: readonly ExternalAnalysis[] }

export type ExternalCommand =
  | { readonly type: "protect"; readonly protection: Protection }
  | ({ readonly type: "start-analysis"; readonly release: string } & Selectors)
  | { readonly type: "rollback-analysis"; readonly reason: string }

export type ExternalFact = {
  readonly type: "analyzed"
  readonly analysis: RolloutNumber
  readonly progress: Progress
}

type OfAnalysis = { readonly analysis: RolloutNumber; readonly release: string }

export type ExternalEvent =
  | { readonly type: "app-protected"; readonly protection: Protection }
  | (OfAnalysis & { readonly type: "analysis-started"; readonly spec: AnalysisSpec })
  | (OfAnalysis & { readonly type: "analysis-progressed"; readonly progress: Progress })
  | (OfAnalysis & {
      readonly type: "analysis-ended"
      readonly outcome: Outcome
      readonly decision: Decision
      readonly verdicts: readonly Verdict[]
    })
  | (OfAnalysis &
      Pick<ExternalRollback, "state" | "attempts"> & {
        readonly type: "analysis-rollback"
        readonly automatic: boolean
      })
