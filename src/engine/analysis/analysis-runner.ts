import { ofKind, type Subject } from "../../core/conditions/condition.ts"
import type { RequestErrors } from "../../core/conditions/request-errors.ts"
import { runningAnalysis } from "../../core/external/analyses.ts"
import type { RegionName, RolloutNumber } from "../../core/model/ids.ts"
import type { Assessment } from "../../core/model/symptom.ts"
import type { MeasureSpec, RehearsalSpec } from "../../core/state/effects.ts"
import type { ExternalAnalysis } from "../../core/state/external.ts"
import { type Fact, poolName } from "../../core/state/input.ts"
import type { Writer } from "../../ports/evidence.ts"
import type { RequestMetrics } from "../../ports/request-metrics.ts"
import type { Dependencies } from "../dependencies.ts"
import type { Ledger } from "../journal/ledger.ts"
import { UnattributedRequests } from "../unattributed-requests.ts"
import { AnalysisRun } from "./analysis-run.ts"
import { CounterReader, type CounterReading, type CounterSources } from "./counter-reader.ts"
import { ExternalRun } from "./external-run.ts"
import { RehearsalRun } from "./rehearsal-run.ts"

export type RunnerParts = CounterSources & {
  readonly parts: Dependencies
  readonly ledger: Ledger
  /** The comparisons that the last turn wanted. */
  readonly wanted: () => readonly MeasureSpec[]
  readonly assessmentOf: (rollout: RolloutNumber) => Assessment | undefined
  /** The failing requests that the status reports, by region. */
  readonly requestErrors: () => ReadonlyMap<RegionName, RequestErrors>
  /** Called when the store reports that another control plane holds the application. */
  readonly onFenced: () => void
}

/** Undefined while there is nothing new to report. */
type Measured = Fact | "fenced" | undefined

/** One measurement of one analysis. */
type Task = {
  /** The subject of the condition that reports its failure. */
  readonly subject: Subject
  readonly measure: () => Promise<Measured>
  /** The part of the last measurement that failed, if any. */
  readonly problem?: () => string | undefined
  /** Called after the rules have decided on the result; returns whether the next measurement is already due. */
  readonly onDecided?: () => boolean
}

/**
 * Measures an application's rollouts, or its external analysis, until there is nothing left to measure. It runs
 * beside the turns, so that a slow command does not delay a verdict.
 */
export class AnalysisRunner {
  readonly #of: RunnerParts
  readonly #by: Writer
  readonly #signal: AbortSignal
  readonly #counters: CounterReader
  readonly #unattributed = new UnattributedRequests()
  /** By rollout and stage. */
  readonly #runs = new Map<string, AnalysisRun>()
  readonly #rehearsals = new Map<RolloutNumber, RehearsalRun>()
  #external: ExternalRun | undefined

  constructor(of: RunnerParts, signal: AbortSignal) {
    this.#of = of
    this.#by = { app: of.ledger.app, epoch: of.ledger.epoch }
    this.#signal = signal
    this.#counters = new CounterReader(of.ledger.app, of)
  }

  async run(): Promise<void> {
    const { parts, ledger, conditions, onFenced } = this.#of
    const signal = this.#signal
    while (!signal.aborted && (this.#of.wanted().length > 0 || runningAnalysis(ledger.state))) {
      let isBehind = false
      for (const { subject, measure, problem, onDecided } of await this.#tasks()) {
        try {
          const result = await measure()
          if (signal.aborted) break
          if (result === "fenced") onFenced()
          else if (result) {
            const input = { ...this.#withRouting(result), at: parts.clock.now(), by: "immunity" }
            if ((await ledger.apply(input)).kind === "done") isBehind = onDecided?.() ?? false
          }
          conditions.set(subject, problem?.())
        } catch (error) {
          if (!signal.aborted) conditions.setError(subject, error)
        }
      }
      if (!isBehind) await parts.clock.sleep(parts.pace.measure, signal)
    }
    this.#stopRehearsals([])
    for (const condition of ofKind(conditions.all, ...ownConditions)) conditions.clear(condition)
  }

  async #tasks(): Promise<readonly Task[]> {
    const { parts, ledger, wanted } = this.#of
    const external = runningAnalysis(ledger.state)
    if (external) return parts.requests ? [this.#externalTask(external, parts.requests)] : []
    const specs = wanted()
    this.#stopRehearsals(specs)
    const counters = await this.#counters.read(this.#signal)
    return specs.map((spec) => ({
      subject: { kind: "measurement-failed", rollout: spec.rollout },
      measure: () =>
        spec.rehearsal
          ? this.#rehearse(spec, spec.rehearsal, counters)
          : this.#measureRollout(spec, counters),
      problem: () => this.#runs.get(runKeyOf(spec))?.problem,
    }))
  }

  #rehearse(spec: MeasureSpec, rehearsal: RehearsalSpec, counters: CounterReading): Promise<Measured> {
    const { parts, ledger } = this.#of
    const run =
      this.#rehearsals.get(spec.rollout) ??
      new RehearsalRun(spec, rehearsal, counters, () => ledger.state, parts)
    this.#rehearsals.set(spec.rollout, run)
    return run.result(this.#by, spec, parts)
  }

  #stopRehearsals(wanted: readonly MeasureSpec[]): void {
    for (const [rollout, run] of this.#rehearsals) {
      if (wanted.some((spec) => run.serves(spec))) continue
      run.stop()
      this.#rehearsals.delete(rollout)
    }
  }

  async #measureRollout(spec: MeasureSpec, counters: CounterReading): Promise<Measured> {
    const { parts, ledger, cluster } = this.#of
    const key = runKeyOf(spec)
    const known = this.#runs.get(key)
    // Accepting a difference re-evaluates all measurements.
    const run = known?.judges(spec)
      ? known
      : await AnalysisRun.open(this.#by, this.#withOwnHistory(spec), parts)
    this.#runs.set(key, run)
    const reading = this.#unattributed.check(counters, spec.canary.route)
    const result = await run.evaluate(ledger.state, spec, reading, this.#signal, cluster().servers)
    return typeof result === "object" && result.type === "evaluated"
      ? { ...result, comparedSince: spec.since ?? 0 }
      : result
  }

  #externalTask(analysis: ExternalAnalysis, requests: RequestMetrics): Task {
    return {
      subject: { kind: "external-analysis-failed" },
      measure: async () => {
        if (this.#external?.number !== analysis.number)
          this.#external = await ExternalRun.open(this.#by, analysis, this.#of.parts)
        return this.#external.measure(requests, this.#signal)
      },
      onDecided: () => {
        this.#external?.reported()
        return this.#external?.isBehind ?? false
      },
    }
  }

  /** A run learns from the bake of the region's previous release whatever its baseline is, as `verify` does. */
  #withOwnHistory(spec: MeasureSpec): MeasureSpec {
    const from = this.#of.ledger.state.rollouts[spec.rollout]?.from
    return spec.control && from !== undefined
      ? { ...spec, control: { ...spec.control, pool: poolName(from) } }
      : spec
  }

  /** Adds the routers' own reports about instances, which need no monitoring. */
  #withRouting(fact: Fact): Fact {
    if (fact.type !== "evaluated") return fact
    const routers = [...this.#of.cluster().servers.values()].flatMap(({ router }) => router ?? [])
    const errors = this.#of.requestErrors().get(this.#of.ledger.state.rollouts[fact.rollout]?.region ?? "")
    return {
      ...fact,
      assessment: this.#of.assessmentOf(fact.rollout),
      regionErrors: errors?.isIsolated ? undefined : errors?.message,
      refusing: routers.flatMap((router) => router.refusing ?? []),
      routesUnknown: routers.length === 0 || ofKind(this.#of.conditions.all, "routes-unknown").length > 0,
    }
  }
}

const runKeyOf = ({ rollout, stage }: MeasureSpec): string => `${rollout}/${stage}`

const ownConditions = [
  "counters-unreadable",
  "sticky-address-shared",
  "measurement-failed",
  "external-analysis-failed",
] as const
