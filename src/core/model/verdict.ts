import type { PathCount } from "./measurement.ts"
import { thresholds } from "./thresholds.ts"

/** The evidence (log) that is rare for an equal release, but too weak to call one worse. */
export const leaning: number = Math.log(thresholds.evidence.leaning)

/** The evidence (log) from which an inconclusive window is extended. */
export const worthWaiting: number = Math.log(thresholds.evidence.extension)

/**
 * Changes when the same measurements lead to other verdicts, so that stored ones can still be recomputed. Evidence
 * without an edition is of the first.
 */
export type Edition = 1 | 2 | 3

export const currentEdition: Edition = 3

/**
 * `ok`: worse than the margin is excluded. `worse`: proven at the rollout's alpha. `unsure`: too little data.
 * `nodata`: not measurable, and therefore never ok or worse.
 */
export type VerdictKind = "ok" | "worse" | "unsure" | "nodata"

export const verdictLabels: Readonly<Record<VerdictKind, string>> = {
  ok: "ok",
  worse: "worse",
  unsure: "inconclusive",
  nodata: "no data",
}

/** A cohort's value for display, such as 0.031 of 1,204 requests. */
export type Summary = {
  readonly value: number
  readonly samples: number
  /** For a quantile from wide buckets: its bucket, of which `value` is only the upper end. */
  readonly range?: BucketRange | undefined
}

/** In ms. The last bucket has no upper bound. */
export type BucketRange = { readonly low: number; readonly high?: number | undefined }

export type Verdict = {
  readonly metric: string
  readonly kind: VerdictKind
  readonly critical: boolean
  /** One sentence with the numbers and the limit. */
  readonly because: string
  /** The window stays open for a limited time: a source's first response is due, or a warm-up may still end. */
  readonly pending?: true | undefined
  /** Unit of the values below: `%` values are fractions (0.031 is 3.1%), `ms` milliseconds, `1` bare. */
  readonly unit: "%" | "ms" | "MB" | "per min" | "1"
  readonly canary?: Summary | undefined
  readonly control?: Summary | undefined
  /** Canary minus baseline with an interval for display. */
  readonly difference?: { readonly estimate: number; readonly low: number; readonly high: number } | undefined
  /** The margin: how much worse than the baseline is tolerated, in the unit above. */
  readonly limit?: number | undefined
  /** How much of a quantile's wide bucket lies above the tolerated value, if chance is an unlikely reason. */
  readonly exceeds?: "wholly" | "partly" | undefined
  /** Natural logarithm of the evidence that the canary is worse (an e-value); 0 means none. */
  readonly logEvidence: number
  /**
   * For a ramp: excluded failures beyond the baseline's (1: none yet), and requests per minute of the route.
   */
  readonly harm?: { readonly upTo: number; readonly perMinute: number } | undefined
  /** With sticky clients: random assignments per request, at most 1. */
  readonly assignedPerRequest?: number | undefined
  /** True when the baseline breaks the absolute target as well, so the release is not the cause. */
  readonly controlAlsoBad: boolean
  /** Why the comparison is unreliable; the metric is then never `ok`. */
  readonly advisory?: string | undefined
  /** For response comparison and default signals: some differing paths, most suspicious first. */
  readonly paths?: readonly DifferingPath[] | undefined
}

/** The stored form of a finding. `structural`: it is a failure. `raw` and `noise`: its counts on the two sides. */
export type DifferingPath = PathCount & {
  readonly variant?: string | undefined
  /** `proven`: significant, or a structure that never varied before. `accepted`: marked as intended. */
  readonly state: "proven" | "suspected" | "accepted"
  /** For a default signal: the place and the numbers. */
  readonly because?: string | undefined
}

/** The regression that explains a decision: a critical one if there is any. */
export function worstRegression(verdicts: readonly Verdict[]): Verdict | undefined {
  const regressions = verdicts.filter(({ kind }) => kind === "worse")
  return regressions.find(({ critical }) => critical) ?? regressions[0]
}
