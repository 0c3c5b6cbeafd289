import { assess } from "../../core/judge/history/assess.ts"
import { type Records, recordOf, thinned } from "../../core/judge/history/records.ts"
import { type Reference, referenceOf } from "../../core/judge/history/reference.ts"
import type { ProcessPoint, TrafficPoint } from "../../core/model/history.ts"
import type { RolloutNumber } from "../../core/model/ids.ts"
import type { Assessment, Watch } from "../../core/model/symptom.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { Application } from "../../core/state/application.ts"
import { stableIn } from "../../core/state/places.ts"
import { recordsFor, watchesOf } from "../../core/watch/watch.ts"
import type { Clock } from "../../ports/clock.ts"
import type { ClusterView } from "../cluster/cluster-view.ts"
import type { ConditionSet } from "../condition-set.ts"
import type { Dependencies } from "../dependencies.ts"
import type { Ledger } from "../journal/ledger.ts"
import { ProcessRecorder } from "./process-recorder.ts"
import { UsageKeeper } from "./usage-keeper.ts"

type History = NonNullable<Dependencies["history"]>

/** One watched release. It is loaded from the stored history, so a restart loses only the last minutes. */
type Known = {
  readonly reference: Reference | undefined
  readonly stored: readonly TrafficPoint[]
  records: Records
  latest?: Assessment
  /** The end of the newest period in `latest`. */
  assessedUntil?: Instant | undefined
}

/** A period needs two readings of the routers, and one may fail. An idle region never has a period. */
const maxFirstReadings = 4

/** How far back the beginning of harm is traced after a restart. */
const maxStoredMinutes = 60

const unreadable = { kind: "history-unreadable" } as const

/** Records an application's processes, and compares its regions with the time before their latest release. */
export class Watcher {
  readonly #ledger: Ledger
  readonly #conditions: ConditionSet
  readonly #clock: Clock
  readonly #history: History
  readonly #processes: ProcessRecorder
  readonly #usage: UsageKeeper
  readonly #interval: Duration
  readonly #createdAt: Instant
  #known = new Map<RolloutNumber, Known>()
  #readAt = 0
  #assessedAt = 0
  #isBusy = false

  /** Undefined where no history is recorded. */
  static of(ledger: Ledger, conditions: ConditionSet, parts: Dependencies): Watcher | undefined {
    const { history, pace } = parts
    return history && pace.errors !== undefined
      ? new Watcher(ledger, conditions, parts, history, pace.errors)
      : undefined
  }

  private constructor(
    ledger: Ledger,
    conditions: ConditionSet,
    parts: Dependencies,
    history: History,
    interval: Duration,
  ) {
    this.#ledger = ledger
    this.#conditions = conditions
    this.#clock = parts.clock
    this.#history = history
    this.#interval = interval
    this.#createdAt = parts.clock.now()
    this.#processes = new ProcessRecorder(parts)
    this.#usage = new UsageKeeper(ledger, conditions, parts.clock, history)
  }

  assessmentOf(rollout: RolloutNumber): Assessment | undefined {
    return this.#isPending(rollout) ? { isPending: true } : this.#known.get(rollout)?.latest
  }

  /** Recent periods are not stored, so after a restart or takeover a harmed region would look healthy at first. */
  #isPending(rollout: RolloutNumber): boolean {
    const now = this.#clock.now()
    if (now - this.#createdAt > maxFirstReadings * this.#interval) return false
    const watch = watchesOf(this.#ledger.state, now).find((one) => one.rollout === rollout)
    const known = this.#known.get(rollout)
    if (!watch || !known) return watch !== undefined
    return known.reference !== undefined && (known.assessedUntil ?? 0) <= this.#createdAt
  }

  /** Called in every turn. The work is done beside the turns, so that a slow store or log delays no command. */
  observe(state: Application, cluster: ClusterView, signal: AbortSignal): void {
    const now = this.#clock.mono()
    if (this.#isBusy || (this.#assessedAt > 0 && now - this.#assessedAt < this.#interval / 5)) return
    this.#assessedAt = now
    this.#isBusy = true
    void this.#update(state, cluster, signal)
      .then(() => this.#conditions.clear(unreadable))
      .catch((error: unknown) => signal.aborted || this.#conditions.setError(unreadable, error))
      .finally(() => {
        this.#isBusy = false
      })
  }

  async #update(state: Application, cluster: ClusterView, signal: AbortSignal): Promise<void> {
    this.#history.traffic.allowEndpoints(state.app, recordsFor(state, "endpoints"))
    const isRecorded = state.regions.some((region) => stableIn(state, region)?.policy.signals?.history)
    // Every delay costs further jobs.
    const pause = this.#usage.followsWorkers ? 0 : 0.95 * this.#interval
    if (isRecorded && (this.#readAt === 0 || this.#clock.mono() - this.#readAt >= pause)) {
      this.#readAt = this.#clock.mono()
      await this.#record(await this.#processes.read(state, cluster, signal))
    }
    await this.#usage.update(this.#processes.takeReadings(), signal)
    const known = new Map<RolloutNumber, Known>()
    for (const watch of watchesOf(state, this.#clock.now())) {
      const own = this.#known.get(watch.rollout) ?? (await this.#load(watch))
      known.set(watch.rollout, own)
      if (!signal.aborted) await this.#assess(watch, own)
    }
    this.#known = known
  }

  async #record(points: readonly ProcessPoint[]): Promise<void> {
    if (points.length === 0) return
    for (const [rollout, known] of this.#known) {
      const current = thinned([...known.records.current, ...points.filter(({ pool }) => pool === rollout)])
      known.records = { ...known.records, current }
    }
    await this.#history.store.addProcesses(this.#ledger.app, points)
  }

  async #load({ rollout, region, previous, startedAt }: Watch): Promise<Known> {
    const { traffic, store } = this.#history
    const { app } = this.#ledger
    const [points, processes] = await Promise.all([traffic.read(app), store.readProcesses(app)])
    const own = points.filter((point) => point.region === region)
    return {
      reference: referenceOf(own, traffic.recent(app, region), startedAt),
      stored: own.filter(({ at }) => at > startedAt).slice(-maxStoredMinutes),
      records: {
        current: thinned(processes.filter(({ pool }) => pool === rollout)),
        previous: recordOf(
          processes.filter(({ pool }) => pool === previous),
          startedAt,
        ),
      },
    }
  }

  async #assess(watch: Watch, known: Known): Promise<void> {
    const { rollout, region, suspicion } = watch
    const at = this.#clock.now()
    const periods = this.#history.traffic.recent(this.#ledger.app, region)
    const recent = { periods, workers: this.#processes.recent(region) }
    const assessment = assess(
      watch,
      { ...known, recent, compared: this.#history.traffic.uses.comparedIn(this.#ledger.app, region) },
      at,
    )
    known.latest = assessment
    known.assessedUntil = periods.at(-1)?.to
    if (assessment.symptom || suspicion)
      await this.#ledger.apply({
        type: "assessed",
        rollout,
        since: suspicion?.since,
        assessment,
        at,
        by: "immunity",
      })
  }
}
