import type { RegionName, ServerName } from "../core/model/ids.ts"
import type { Duration, Instant } from "../core/model/time.ts"
import {
  checkFor,
  nextCheckAt,
  obstacleToCheck,
  type ProtectionOutcome,
  type ProtectionTarget,
  protectedRegions,
  protectionTargets,
  recordCheck,
} from "../core/operations/check-protection.ts"
import { protectionConditions } from "../core/operations/protection-gaps.ts"
import type { ProtectionCheck, ProtectionRecord, ProtectionRecords } from "../core/state/protection.ts"
import { errorText } from "../lib/error-text.ts"
import type { KeyedQueue } from "../lib/serial-queue.ts"
import type { ClusterView } from "./cluster/cluster-view.ts"
import type { ConditionSet } from "./condition-set.ts"
import type { Dependencies } from "./dependencies.ts"
import type { Ledger } from "./journal/ledger.ts"
import { unsealed } from "./unseal.ts"
import { withTimeout } from "./with-timeout.ts"

/** Long enough to save a database of the default `maxSize`. */
const checkTimeout: Duration = 15 * 60_000

/** `obstacle`: why no check can run at present. */
export type Protection = { readonly records: ProtectionRecords; readonly obstacle: string | undefined }

type CheckerParts = {
  readonly parts: Pick<Dependencies, "agents" | "clock" | "killed" | "pace" | "sealer">
  readonly ledger: Pick<Ledger, "app" | "peek">
  readonly conditions: ConditionSet
  readonly cluster: () => ClusterView
  /** By server, for all applications. */
  readonly queue: KeyedQueue
  /** Asks for a turn. */
  readonly poke: () => void
}

/** Has an application's servers check whether its next migration would be protected, and records the conditions. */
export class ProtectionChecker {
  /** When the next check is due, unless one is running. */
  wakeAt: Instant | undefined
  readonly #with: CheckerParts
  readonly #records = new Map<RegionName, ProtectionRecord>()
  #running: AbortController | undefined
  #requestedAt: Instant = 0

  constructor(parts: CheckerParts) {
    this.#with = parts
  }

  get protection(): Protection {
    const { ledger, parts } = this.#with
    return { records: this.#records, obstacle: obstacleToCheck(ledger.peek(), parts.killed()) }
  }

  /** Called in every turn. A check runs beside the turns, and ends when it is in the way. */
  observe(): void {
    this.#updateConditions()
    if (this.protection.obstacle !== undefined) this.#running?.abort()
    const next = this.#running ? undefined : this.#next()
    const isDue = next !== undefined && next.at <= this.#with.parts.clock.now()
    this.wakeAt = isDue ? undefined : next?.at
    if (isDue) this.#start(next.target.check.instance.server)
  }

  /** Checks all regions again. Resolves when that is done, impossible, or has taken too long. */
  async checkNow(patience: Duration): Promise<void> {
    const { clock, pace } = this.#with.parts
    const since = clock.now()
    this.#requestedAt = since
    this.#with.poke()
    const isPending = (): boolean => (this.#next()?.at ?? Number.POSITIVE_INFINITY) < since
    while (isPending() && clock.now() - since < patience) await clock.sleep(pace.busy)
  }

  stop(): void {
    this.#running?.abort()
  }

  #updateConditions(): void {
    const { ledger, conditions } = this.#with
    const state = ledger.peek()
    const regions = protectedRegions(state).map(({ name }) => name)
    for (const name of this.#records.keys()) if (!regions.includes(name)) this.#records.delete(name)
    const current = protectionConditions(state, this.#records)
    conditions.clearWhere(
      (known) =>
        known.kind === "protection-missing" && !current.some(({ region }) => region === known.region),
    )
    for (const condition of current) conditions.add(condition)
  }

  #next(): { readonly target: ProtectionTarget; readonly at: Instant } | undefined {
    const { ledger, conditions, parts, cluster } = this.#with
    if (this.protection.obstacle !== undefined) return undefined
    // A restart or an upgrade of the agent may be the fix.
    const agentOf = (server: ServerName): string | undefined => {
      const seen = parts.agents.get(server)?.checkProtection && cluster().servers.get(server)
      return seen && `${seen.version} ${seen.pid}`
    }
    const planned = protectionTargets(ledger.peek(), agentOf).map((target) => {
      const { region } = target
      const isMissing = conditions.has({ kind: "protection-missing", region, entries: [] })
      const at = nextCheckAt(target, this.#records.get(region), { requestedAt: this.#requestedAt, isMissing })
      return { target, at }
    })
    return planned.sort((a, b) => a.at - b.at)[0]
  }

  #start(server: ServerName): void {
    const running = new AbortController()
    this.#running = running
    const ended = (): void => {
      this.#running = undefined
      this.#with.poke()
    }
    void this.#with.queue.run(server, () => this.#check(server, running.signal)).then(ended, ended)
  }

  /** The target is chosen only now, because the wait for the server may have been long. */
  async #check(server: ServerName, signal: AbortSignal): Promise<void> {
    const { clock } = this.#with.parts
    const target = signal.aborted ? undefined : this.#next()?.target
    if (target?.check.instance.server !== server) return
    const [before, startedAt] = [this.#records.get(target.region), clock.now()]
    const outcome = await this.#ask(checkFor(target, before), signal)
    if (signal.aborted) return
    this.#records.set(target.region, recordCheck(before, target, outcome, { startedAt, at: clock.now() }))
    this.#updateConditions()
  }

  async #ask(check: ProtectionCheck, signal: AbortSignal): Promise<ProtectionOutcome> {
    const { parts, ledger } = this.#with
    try {
      const agent = parts.agents.get(check.instance.server)
      const instance = unsealed(parts.sealer, ledger.app, check.instance)
      return await withTimeout(
        parts.clock,
        checkTimeout,
        signal,
        async (limit) =>
          agent?.checkProtection?.(ledger.app, { ...check, instance }, limit) ?? { kind: "unsupported" },
      )
    } catch (error) {
      return { kind: "failed", because: errorText(error) }
    }
  }
}
