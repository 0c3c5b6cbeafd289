import type { ExternalAnalysis } from "../../core/state/external.ts"
import type { Fact } from "../../core/state/input.ts"
import type { Writer } from "../../ports/evidence.ts"
import type { RequestMetrics } from "../../ports/request-metrics.ts"
import type { Dependencies } from "../dependencies.ts"
import { SelectorAnalysis } from "./selector-analysis.ts"

type Parts = Pick<Dependencies, "evidence" | "clock">

/** Measures a release that another system deploys. Like an `AnalysisRun`, it stores an interval before judging it. */
export class ExternalRun {
  readonly number: number
  readonly #by: Writer
  readonly #parts: Parts
  readonly #analysis: SelectorAnalysis
  #isReported = false

  private constructor(by: Writer, { number, spec }: ExternalAnalysis, parts: Parts) {
    this.number = number
    this.#by = by
    this.#parts = parts
    this.#analysis = new SelectorAnalysis(spec)
  }

  /** Continues where the stored evidence ends. */
  static async open(by: Writer, analysis: ExternalAnalysis, parts: Parts): Promise<ExternalRun> {
    const run = new ExternalRun(by, analysis, parts)
    for (const interval of await parts.evidence.intervals(by.app, run.number)) run.#analysis.add(interval)
    return run
  }

  /** Whether the next interval can be read at once, as after an outage of the control plane. */
  get isBehind(): boolean {
    return this.#isReported && this.#parts.clock.now() >= this.#analysis.dueAt
  }

  /** Returns the same progress until `reported` is called; undefined while no interval is due. */
  async measure(requests: RequestMetrics, signal: AbortSignal): Promise<Fact | "fenced" | undefined> {
    if (this.isBehind) {
      const interval = await this.#analysis.read(requests, signal)
      if (signal.aborted) return undefined
      if ((await this.#parts.evidence.addInterval(this.#by, this.number, interval)) === "fenced")
        return "fenced"
      this.#analysis.add(interval)
      this.#isReported = false
    }
    if (this.#isReported) return undefined
    return { type: "analyzed", analysis: this.number, progress: this.#analysis.progress() }
  }

  reported(): void {
    this.#isReported = true
  }
}
