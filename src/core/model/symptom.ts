import type { Report } from "./finding.ts"
import type { Resource } from "./history.ts"
import type { RegionName, RolloutNumber } from "./ids.ts"
import type { Duration, Instant } from "./time.ts"

/** A rate that is clearly worse than before the release at or above `limit`. */
export type Indicator =
  /** The share of requests that fail, in the whole region or at one endpoint. */
  | { readonly kind: "errors"; readonly limit: number; readonly endpoint?: string | undefined }
  /** The share of requests that are slow. */
  | { readonly kind: "latency"; readonly limit: number; readonly slowerThanMs: number }
  /** Error lines per minute. */
  | { readonly kind: "worker-errors"; readonly limit: number; readonly process: string }

/** A lasting difference from the time before a release. It raises a suspicion, but does not prove a cause. */
export type Symptom = { readonly because: string; readonly since: Instant } & (
  | RateSymptom
  /** The previous release's record is the evidence: an experiment would only show that idle instances do not leak. */
  | { readonly kind: "leak"; readonly process: string; readonly resource: Resource }
  /** The record of earlier releases is the evidence here too, because crashes need no users. */
  | { readonly kind: "crashes"; readonly process: string }
  /** A worker keeps logging an error that no earlier release has had. */
  | { readonly kind: "new-error"; readonly process: string; readonly signature: string }
)

/** Whether the symptom is a rate, which an experiment can measure. */
export const isRate = (symptom: Symptom): symptom is Extract<Symptom, RateSymptom> => "rate" in symptom

type RateSymptom = Indicator & {
  readonly rate: number
  /** The time that it took to notice. A recovery must last as long, so that a pause in the harm is not one. */
  readonly window: Duration
  /** The releases that show it while both have traffic; `unknown` until the canary has had enough requests. */
  readonly affects?: "both" | "baseline" | "unknown" | undefined
  /** Instances keep crashing or are all unhealthy, so requests may not be counted at all. */
  readonly isDown?: true | undefined
}

export type Trend = "normal" | "worse" | "unclear"

/** How a region compares with the time before its latest release. */
export type Assessment = {
  readonly symptom?: Symptom | undefined
  /** The latest period was clearly worse, but it is too early to call that a symptom. */
  readonly hint?: string | undefined
  /** Whether its requests could be compared with the time before the release. */
  readonly comparison?: Pick<Report, "coverage" | "summary"> | undefined
  /** The control plane has just taken over, and has not seen the region's traffic yet. */
  readonly isPending?: true | undefined
  /** The symptom of an open suspicion since its latest step. */
  readonly trend?: Trend | undefined
  /** Few requests failed until the canary received its first one. */
  readonly wasHealthy?: boolean | undefined
}

/** A release that is compared with the time before it, during or after its rollout. */
export type Watch = {
  readonly rollout: RolloutNumber
  readonly region: RegionName
  readonly previous: RolloutNumber
  /** Before its release command ran. */
  readonly startedAt: Instant
  /** When a later rollout gave the region back. Harm from before then may be that rollout's. */
  readonly resumedAt?: Instant | undefined
  readonly isRollingOut: boolean
  /** Intended changes, in the syntax of `accept`. */
  readonly accept: readonly string[]
  /** Set while its web instances keep crashing or are all unhealthy. */
  readonly outage?: string | undefined
  /** Set if only health checks show that outage. */
  readonly unhealthySince?: Instant | undefined
  readonly suspicion?: WatchedSuspicion | undefined
}

type WatchedSuspicion = {
  readonly symptom: Symptom
  /** The start of its latest step. */
  readonly since: Instant
  /** Since when the instances that this step tests have been running; undefined until they are. */
  readonly testedSince: Instant | undefined
  /** The previous release runs in the place of this one. */
  readonly isSwapped: boolean
}
