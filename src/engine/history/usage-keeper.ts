import { serverFaultIn, serverFaultsAmong } from "../../core/conditions/server-fault.ts"
import { storable, withCountedFailures, withReportedUse } from "../../core/judge/usage/update-record.ts"
import { noUsage, type UsageRecord } from "../../core/judge/usage/usage-record.ts"
import { type Verified, verify } from "../../core/judge/usage/verify.ts"
import { describeErrors } from "../../core/model/describe-errors.ts"
import type { RegionName } from "../../core/model/ids.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { RegionUsage } from "../../core/model/usage.ts"
import { isExperimenting, usageSuspicionOf, type Watched } from "../../core/state/suspicion.ts"
import { usageIn } from "../../core/watch/verification.ts"
import type { Clock } from "../../ports/clock.ts"
import { trafficResolution } from "../../ports/traffic-history.ts"
import type { ConditionSet } from "../condition-set.ts"
import type { Dependencies } from "../dependencies.ts"
import type { Ledger } from "../journal/ledger.ts"
import { withProcessErrors } from "./process-errors.ts"
import type { LogReading } from "./process-recorder.ts"

type History = NonNullable<Dependencies["history"]>

type Kept = {
  record: UsageRecord
  saved: UsageRecord
  savedAt: Instant
  /** `key`: the part of the application's state on which the result depends. */
  latest?: Verified & { readonly key: string }
}

/** Longer than the previous worker usually runs in an experiment. */
const followedFor: Duration = 5 * 60_000

const awaitsUses = (rollout: Watched): boolean =>
  rollout.repeat !== undefined || (isExperimenting(rollout) && usageSuspicionOf(rollout) !== undefined)

/** Keeps the usage record of each of an application's regions, and compares its releases with it. */
export class UsageKeeper {
  readonly #ledger: Ledger
  readonly #conditions: ConditionSet
  readonly #clock: Clock
  readonly #history: History
  readonly #regions = new Map<RegionName, Kept>()

  constructor(ledger: Ledger, conditions: ConditionSet, clock: Clock, history: History) {
    this.#ledger = ledger
    this.#conditions = conditions
    this.#clock = clock
    this.#history = history
  }

  async update(logged: readonly LogReading[], signal: AbortSignal): Promise<void> {
    const { state } = this.#ledger
    const wanted = new Map(
      state.regions.map((region) => [region.name, usageIn(state, region, this.#clock.now())]),
    )
    for (const region of this.#regions.keys()) if (!wanted.get(region)) await this.#forget(region)
    const moment = {
      state,
      at: this.#clock.now(),
      limits: { serverFaults: serverFaultsAmong(this.#conditions.all) },
    }
    for (const [region, usage] of wanted) {
      if (!usage || signal.aborted) continue
      const kept = this.#regions.get(region) ?? (await this.#load(region))
      const { uses, failed, repeated } = this.#history.traffic.uses.take(state.app, region)
      // What fails during a fault of the server would be held against the release afterwards.
      if (serverFaultIn(moment, region) === undefined) {
        for (const use of uses) kept.record = withReportedUse(kept.record, usage, use)
        kept.record = withCountedFailures(kept.record, usage, failed)
      }
      kept.record = withProcessErrors(kept.record, moment, region, logged)
      if (repeated && repeated.round !== kept.record.repeated?.round)
        kept.record = { ...kept.record, repeated }
      const { assessment, errors, workers } = this.#verify(region, kept, usage)
      const isRepeating = state.rollouts[assessment?.rollout ?? 0]?.repeat !== undefined
      if (
        assessment &&
        (assessment.symptom || assessment.evidence || assessment.failedReads[0] || isRepeating)
      )
        await this.#ledger.apply({
          type: "usage-assessed",
          assessment,
          at: this.#clock.now(),
          by: "immunity",
        })
      if (workers)
        await this.#ledger.apply({
          type: "workers-assessed",
          assessment: workers,
          at: this.#clock.now(),
          by: "immunity",
        })
      const judged = this.#ledger.state.rollouts[assessment?.rollout ?? 0] ?? {}
      this.#history.traffic.uses.setExperimenting(state.app, region, awaitsUses(judged))
      if (usage.errorWatch && errors?.due.length)
        await this.#ledger.apply({
          type: "errors-found",
          rollout: usage.errorWatch.rollout,
          errors: errors.due,
          at: this.#clock.now(),
          by: "immunity",
        })
      // A suspicion outlives a crash, so its evidence is saved at once.
      await this.#save(region, kept, assessment?.symptom !== undefined && assessment.since === undefined)
    }
  }

  /** Whether a worker has just logged a new error, or an experiment waits for its next one. */
  get followsWorkers(): boolean {
    return [...this.#regions.values()].some(({ latest }) => {
      const lastAt = latest?.workers?.readings.at(-1)?.at ?? 0
      return this.#clock.now() - lastAt < followedFor
    })
  }

  async #load(region: RegionName): Promise<Kept> {
    const record = (await this.#history.store.readUsage(this.#ledger.app, region)) ?? noUsage
    const kept = { record, saved: record, savedAt: 0 }
    this.#regions.set(region, kept)
    return kept
  }

  #verify(region: RegionName, kept: Kept, usage: RegionUsage): Verified {
    const at = this.#clock.now()
    const key = JSON.stringify([usage, Math.floor(at / trafficResolution)])
    if (kept.latest?.record !== kept.record || kept.latest.key !== key)
      kept.latest = { ...verify(kept.record, usage, at), key }
    const { record, progress, compared, errors } = kept.latest
    kept.record = record
    this.#history.traffic.uses.setCompared(this.#ledger.app, region, compared)
    this.#conditions.set(
      { kind: "awaiting-use", region, unverified: progress?.unverified },
      progress?.message,
    )
    const current = errors?.current ?? []
    this.#conditions.set(
      {
        kind: "new-errors",
        region,
        rollout: usage.errorWatch?.rollout,
        signatures: current.map(({ signature }) => signature),
      },
      current.length > 0 ? describeErrors(current) : undefined,
    )
    return kept.latest
  }

  async #save(region: RegionName, kept: Kept, isUrgent: boolean): Promise<void> {
    const [{ record }, now] = [kept, this.#clock.now()]
    if (record === kept.saved || (!isUrgent && now - kept.savedAt < trafficResolution)) return
    kept.savedAt = now
    await this.#history.store.saveUsage(this.#ledger.app, region, storable(record))
    kept.saved = record
  }

  /** Turning the signal off, or removing the region, deletes its record. */
  async #forget(region: RegionName): Promise<void> {
    await this.#history.store.saveUsage(this.#ledger.app, region, undefined)
    this.#regions.delete(region)
    this.#history.traffic.uses.setCompared(this.#ledger.app, region, [])
    this.#history.traffic.uses.setExperimenting(this.#ledger.app, region, false)
    this.#conditions.clear({ kind: "awaiting-use", region })
    this.#conditions.clear({ kind: "new-errors", region })
  }
}
