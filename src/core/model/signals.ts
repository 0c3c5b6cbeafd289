import type { InstanceId } from "./ids.ts"
import { historyName, type SignalName } from "./signal-table.ts"
import type { Duration } from "./time.ts"

/** The name of a rehearsal's verdict. */
export const rehearsalName = "rehearsal"

export type SignalsPolicy = {
  readonly enabled: readonly SignalName[]
  readonly inspected?: readonly SignalName[] | undefined
  readonly later?: readonly SignalName[] | undefined
  /** Whether regions are compared with the time before a release. */
  readonly history?: true | undefined
  /** Whether endpoints are compared with their record until they have been used. */
  readonly usage?: true | undefined
  /** Intended changes, in the syntax of `accept`. */
  readonly accept: readonly string[]
}

/** The list in which released versions expect each signal. An unknown name there would break them after a downgrade. */
const releasedLists: Readonly<Record<string, "enabled" | "inspected">> = {
  endpoints: "enabled",
  log_errors: "enabled",
  memory_growth: "enabled",
  cpu_usage: "enabled",
  visitors: "inspected",
  content: "inspected",
  protection: "inspected",
}

export const storedSignals = (
  names: readonly SignalName[],
): Pick<SignalsPolicy, "enabled" | "inspected" | "later"> => ({
  enabled: [],
  ...Object.groupBy(names, (name) => releasedLists[name] ?? "later"),
})

export const enabledSignals = (signals: SignalsPolicy | undefined): readonly SignalName[] => [
  ...(signals?.enabled ?? []),
  ...(signals?.inspected ?? []),
  ...(signals?.later ?? []),
]

/** The signals that a decision table meets. Every finding of `history` is a failure. */
export const judgedSignals = (
  signals: SignalsPolicy | undefined,
): readonly { readonly name: string; readonly critical: boolean }[] => [
  ...enabledSignals(signals).map((name) => ({ name, critical: false })),
  ...(signals?.history ? [{ name: historyName, critical: true }] : []),
]

export type Sides<T> = { readonly canary: T; readonly baseline: T }

export type Counts = Readonly<Record<string, number>>

/** Counts by endpoint (`GET /products/:id`) and feature (`status:200`). */
export type EndpointCounts = Readonly<Record<string, Counts>>

export type LogCounts = {
  /** Error lines by their signature. */
  readonly errors: Counts
  readonly instances: number
  readonly requests: number
  /** Failed or rejected requests of sticky clients, beyond the first few of each client. */
  readonly repeatedFailures: number
}

/** One instance at one moment. Counters are totals since it started. */
export type ResourceSample = {
  readonly instance: InstanceId
  readonly age: Duration
  readonly requests: number
  readonly memoryBytes?: number | undefined
  readonly cpuSeconds?: number | undefined
  /** Time spent on slow requests that sticky clients repeated. */
  readonly repeatedSeconds?: number | undefined
}

/** The measurement of a default signal in one interval. */
export type SignalData =
  | ({ readonly kind: "endpoints"; readonly weight: number } & Sides<EndpointCounts>)
  | ({ readonly kind: "logs" } & Sides<LogCounts>)
  | ({
      readonly kind: "resources"
      /** One instance of the previous release during its own rollout; stored once per comparison. */
      readonly previous?: readonly ResourceSample[] | undefined
    } & Sides<readonly ResourceSample[]>)
