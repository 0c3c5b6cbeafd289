import { isEndpointMetric } from "../../core/model/endpoint-metrics.ts"
import type { Measurement } from "../../core/model/measurement.ts"
import { type SignalName, signalsFrom } from "../../core/model/signal-table.ts"
import {
  type EndpointCounts,
  enabledSignals,
  type LogCounts,
  type SignalData,
} from "../../core/model/signals.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { Application } from "../../core/state/application.ts"
import type { Cohort, MeasureSpec } from "../../core/state/effects.ts"
import { logsRepeats } from "../../core/state/suspicion.ts"
import { errorText } from "../../lib/error-text.ts"
import type { RouterCounters } from "../../ports/counters.ts"
import type { ClusterView } from "../cluster/cluster-view.ts"
import type { Dependencies } from "../dependencies.ts"
import { withTimeout } from "../with-timeout.ts"
import { growthOf } from "./deltas.ts"
import { LogTails } from "./log-tails.ts"
import { previousSamples, resourceSamples } from "./resource-samples.ts"

export type SignalParts = Pick<Dependencies, "evidence" | "clock" | "pace"> &
  Partial<Pick<Dependencies, "agents">>

type Reading = {
  readonly at: Instant
  readonly counters: RouterCounters
  /** The canary's share of the traffic; undefined while it is unknown. */
  readonly weight: number | undefined
  readonly servers: ClusterView["servers"]
}

/** A sixtieth of the window, so that a short analysis has enough intervals too. */
const intervalOf = ({ window = 0 }: MeasureSpec): Duration => Math.min(5_000, Math.max(1_000, window / 60))

/** All instances run the same code, so a few of each side are enough. */
const maxInstances = 4

/** Measures the default signals of one comparison. Slow reads happen in the background and never delay a check. */
export class SignalCollector {
  readonly #parts: SignalParts
  readonly #logs: LogTails
  readonly #pending = new Set<SignalData["kind"]>()
  /** Reads that took longer than their interval and are still pending. */
  readonly #overdue = new Set<SignalData["kind"]>()
  /** Why the last read of each kind failed. */
  readonly #failures = new Map<SignalData["kind"], string>()
  #last: Reading | undefined
  #hasPrevious = false
  #collected: Measurement[] = []

  constructor(parts: SignalParts) {
    this.#parts = parts
    this.#logs = new LogTails(parts.agents ?? new Map())
  }

  /** Starts the measurements that are due. */
  collect(state: Application, spec: MeasureSpec, current: Reading, signal: AbortSignal): void {
    if (current.at < spec.judgeFrom || this.#last?.counters.boot !== current.counters.boot)
      this.#last = undefined
    const enabled = [
      ...enabledSignals(spec.signals),
      ...(spec.metrics.some(isEndpointMetric) ? ["visitors"] : []),
    ]
    if (enabled.length === 0 || current.at < spec.judgeFrom) return
    if (this.#last && current.at - this.#last.at < intervalOf(spec)) return
    const last = this.#last ?? current
    this.#last = current
    const start = (
      kind: SignalData["kind"],
      names: readonly SignalName[],
      read: () => Promise<SignalData | undefined>,
    ) => {
      if (!names.some((name) => enabled.includes(name))) return
      if (this.#pending.has(kind)) return void this.#overdue.add(kind)
      this.#pending.add(kind)
      void read()
        .then((data) => {
          this.#failures.delete(kind)
          if (data)
            this.#collected.push({ metric: `signal:${kind}`, from: last.at, to: current.at, signal: data })
        })
        .catch((error: unknown) =>
          this.#failures.set(
            kind,
            `waiting for the instances' ${kind}, which cannot be read: ${errorText(error)}`,
          ),
        )
        .finally(() => {
          this.#pending.delete(kind)
          this.#overdue.delete(kind)
        })
    }
    const { clock, pace } = this.#parts
    start("endpoints", signalsFrom("requests", "inspection"), async () =>
      endpointsBetween(spec, last, current),
    )
    start("logs", signalsFrom("logs"), () =>
      withTimeout(clock, pace.call, signal, (limit) => this.#readLogs(spec, last, current, limit)).then(
        (logs) => (logsRepeats(state.rollouts[spec.rollout] ?? {}, last.at) ? undefined : logs),
      ),
    )
    start("resources", signalsFrom("resources"), () => this.#readResources(state, spec, current))
  }

  /** Why a signal cannot be measured at present. */
  get problem(): string | undefined {
    return this.#failures.values().next().value
  }

  /** Whether a signal is missing intervals, in which a regression would go unnoticed. */
  get isBehind(): boolean {
    return this.#failures.size + this.#overdue.size > 0
  }

  /** Measurements that completed since the last call. */
  take(): readonly Measurement[] {
    return this.#collected.splice(0)
  }

  async #readLogs(
    spec: MeasureSpec,
    last: Reading,
    current: Reading,
    signal: AbortSignal,
  ): Promise<SignalData | undefined> {
    if (!spec.control) return undefined
    this.#assertReported(spec.canary, current)
    const side = async (cohort: Cohort): Promise<LogCounts | undefined> => {
      const sampled = cohort.instances.slice(0, maxInstances)
      const errors = await this.#logs.newErrors(sampled, current.servers, signal)
      const grown = (of: Parameters<typeof growthOf>[3]): number =>
        (growthOf(cohort, last.counters, current.counters, of) * sampled.length) / cohort.instances.length
      return (
        errors && {
          errors,
          instances: sampled.length,
          requests: grown(({ requests }) => requests),
          // The isolated failures of a sticky client are in both counts.
          repeatedFailures: Math.max(
            grown(({ repeated }) => (repeated ? repeated.bad + repeated.rejected : 0)),
            grown(({ isolated = 0 }) => isolated),
          ),
        }
      )
    }
    const [canary, baseline] = await Promise.all([side(spec.canary), side(spec.control)])
    return canary && baseline && last !== current ? { kind: "logs", canary, baseline } : undefined
  }

  async #readResources(
    state: Application,
    spec: MeasureSpec,
    current: Reading,
  ): Promise<SignalData | undefined> {
    this.#assertReported(spec.canary, current)
    const side = (cohort: Cohort | undefined) =>
      cohort ? resourceSamples(cohort, current.servers, current.counters).slice(0, maxInstances) : []
    const data = { kind: "resources", canary: side(spec.canary), baseline: side(spec.control) } as const
    if (data.canary.length === 0) return undefined
    const from = state.rollouts[spec.rollout]?.from
    if (this.#hasPrevious || from === undefined) return data
    const previous = previousSamples(await this.#parts.evidence.intervals(state.app, from))
    this.#hasPrevious = true
    return { ...data, previous }
  }

  /** A platform without logs or resource usage still lists its instances; a server that does not respond lists none. */
  #assertReported({ instances }: Cohort, { servers }: Reading): void {
    const silent = [...(this.#parts.agents?.keys() ?? [])].filter((server) => !servers.has(server))
    const isReported = [...servers.values()].some((seen) =>
      seen.instances.some(({ id }) => instances.includes(id)),
    )
    if (silent.length > 0 && !isReported) throw new Error(`no report from ${silent.join(", ")}`)
  }
}

/** Undefined where the router counts no endpoints. */
function endpointsBetween(
  { canary, control: baseline }: Pick<MeasureSpec, "canary" | "control">,
  last: Pick<Reading, "counters">,
  current: Pick<Reading, "counters" | "weight">,
): SignalData | undefined {
  const [before, after] = [last, current].map(({ counters }) => counters.routes[canary.route]?.endpoints)
  if (!baseline || !after || current.weight === undefined) return undefined
  const side = ({ pool }: Cohort): EndpointCounts => increase(before?.[pool] ?? {}, after[pool] ?? {})
  return { kind: "endpoints", weight: current.weight, canary: side(canary), baseline: side(baseline) }
}

function increase(before: EndpointCounts, after: EndpointCounts): EndpointCounts {
  const grown: Record<string, Record<string, number>> = {}
  for (const [endpoint, counts] of Object.entries(after)) {
    const earlier = before[endpoint]
    for (const feature in counts) {
      const count = (counts[feature] ?? 0) - (earlier?.[feature] ?? 0)
      if (count <= 0) continue
      grown[endpoint] ??= {}
      grown[endpoint][feature] = count
    }
  }
  return grown
}
