// Views that only pages use. They are not part of the HTTP API and can change freely.
import type { RolloutSummary, Tone, VerdictView } from "./views.ts"

export type Chart = {
  readonly title: string
  /** Values in `%` are fractions, and `1` has no unit. */
  readonly unit: string
  readonly times: readonly number[]
  /** One value per time; null is a gap. A second line is the baseline. */
  readonly lines: readonly { readonly label: string; readonly values: readonly (number | null)[] }[]
  readonly tolerated?: { readonly low?: number | undefined; readonly high?: number | undefined } | undefined
  readonly markers: readonly { readonly at: number; readonly label: string }[]
}

export type TrackerStep = {
  readonly label: string
  readonly state: "done" | "current" | "waiting" | "stopped" | "pending" | "skipped"
  /** Zero for a step without an analysis window. */
  readonly durationMs: number
  readonly remainingMs: number
}

export type PoolView = {
  readonly commit: string
  readonly subject: string
  readonly role: "Canary" | "Baseline" | "Live" | "Standby" | "Stopping"
  /** In percent. */
  readonly weight: number
  readonly instances: readonly { readonly id: string; readonly state: string }[]
}

export type Progress = {
  readonly steps: readonly TrackerStep[]
  /** The releases that run in the region now, newest first. */
  readonly pools: readonly PoolView[]
}

export type SignalRow = Pick<VerdictView, "unit" | "canary" | "control" | "because"> & {
  readonly name: string
  readonly detail: string
  /** The thing that `samples` counts, in the plural. */
  readonly sampleUnit:
    | "requests"
    | "independent requests"
    | "events"
    | "readings"
    | "visitors"
    | "sampled responses"
  readonly tone: Tone
  readonly status: string
  readonly charts: readonly Chart[]
  /** The one of an endpoint's charts in which its finding can be seen, if any. */
  readonly findingChart?: Chart | undefined
  /** Absent for an endpoint. */
  readonly verdict?: VerdictView
}

export type SignalTable = { readonly rows: readonly SignalRow[]; readonly omittedEndpoints: number }

type Sides = { readonly canary: number; readonly baseline: number }

export type FunnelStep = {
  readonly endpoint: string
  /** `private`: only visitors who signed in count. */
  readonly kind: "write" | "private" | "public"
  readonly reached: Sides
  /** `reached` as a fraction of the visitors. */
  readonly share: Sides
  /** `lost`: at most half as many visitors get there. `regression`: any other proven finding. */
  readonly finding:
    | { readonly state: "lost" | "regression" | "suspected" | "accepted"; readonly because: string }
    | undefined
}

export type Funnel = {
  readonly isBake: boolean
  readonly visitors: Sides
  readonly requestsPerVisitor: Sides
  /** The widest first. */
  readonly steps: readonly FunnelStep[]
  readonly omittedSteps: number
}

export type Changes = {
  readonly commits: readonly { readonly commit: string; readonly subject: string; readonly author: string }[]
  /** Undefined if there is no previous release, or the repository cannot be read. */
  readonly files: { readonly paths: readonly string[]; readonly omitted: number } | undefined
  /** Configuration keys, never their values. */
  readonly keys: readonly string[]
}

export type ReleaseRow = RolloutSummary & {
  readonly isLive: boolean
  /** The consequences of rolling back to this release; undefined if that is not possible. */
  readonly restore: readonly string[] | undefined
}

export type LogSource = {
  readonly id: string
  readonly kind: "build" | "test" | "release" | "instance" | "service"
  readonly label: string
  /** Empty for a service. */
  readonly commit: string
}

export type LogsView = {
  readonly sources: readonly LogSource[]
  readonly selected: LogSource | undefined
  readonly q: string
  readonly lines: readonly string[]
  /** The number of matching lines, including older ones that are not shown. */
  readonly matches: number
}
