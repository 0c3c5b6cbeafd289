import { type Condition, isProblem, labelOf, ofKind } from "../core/conditions/condition.ts"
import { serverFaultsAmong } from "../core/conditions/server-fault.ts"
import { runningAnalysis } from "../core/external/analyses.ts"
import { rollbackCalls } from "../core/external/rollback.ts"
import { backupServer } from "../core/model/backups.ts"
import type { AppName, InstanceId } from "../core/model/ids.ts"
import type { Duration, Instant } from "../core/model/time.ts"
import { newPasswordOf } from "../core/operations/preview.ts"
import { releaseConcerned } from "../core/operations/release-behind.ts"
import { scheduleEffects } from "../core/operations/scheduled-commands.ts"
import type { Application } from "../core/state/application.ts"
import type { Effect, MeasureSpec } from "../core/state/effects.ts"
import type { Event } from "../core/state/events.ts"
import type { Command } from "../core/state/input.ts"
import { wanted } from "../core/wanted.ts"
import type { KeyedQueue } from "../lib/serial-queue.ts"
import type { StoredEvent } from "../ports/journal.ts"
import type { Snapshot } from "../ports/snapshots.ts"
import { type Activity, activityAt } from "./activity.ts"
import { AlertReviewer } from "./alert-reviewer.ts"
import { AnalysisRunner } from "./analysis/analysis-runner.ts"
import type { UserErrors } from "./analysis/user-errors.ts"
import type { AppNames } from "./app-names.ts"
import { isUneventful, recordServerConditions } from "./cluster/cluster-conditions.ts"
import { type ClusterView, capacityIn, factsFor, taskReportsIn } from "./cluster/cluster-view.ts"
import { actWithin, type Holding, type LeaseManager } from "./cluster/lease-manager.ts"
import { ServerLiveness } from "./cluster/server-liveness.ts"
import type { ServerObserver } from "./cluster/server-observer.ts"
import type { CoalescedTimer } from "./coalesced-timer.ts"
import { CommitReader } from "./commit-reader.ts"
import { ConditionSet } from "./condition-set.ts"
import { changesKey, type Dependencies } from "./dependencies.ts"
import { Watcher } from "./history/watcher.ts"
import { HookCaller } from "./hook-caller.ts"
import type { SnapshotKeeper } from "./journal/keep-snapshots.ts"
import { killSwitchSet, Ledger } from "./journal/ledger.ts"
import type { CacheSlot, StateCache } from "./journal/state-cache.ts"
import { ProtectionChecker } from "./protection-checker.ts"
import { CommandChannel, Suspended } from "./reconciler/command-channel.ts"
import { overtake } from "./reconciler/overtake.ts"
import { Reconciler } from "./reconciler/reconciler.ts"
import type { RollbackBudget } from "./rollback-budget.ts"
import { pauseAfter, retryDelay } from "./schedule-turn.ts"
import type { Semaphore } from "./semaphore.ts"

/** Shorter than the timeout of a forwarded command. */
const fetchTimeout: Duration = 8_000

/** Everything that all applications of one control plane share. */
export type Shared = {
  readonly parts: Dependencies
  readonly budget: RollbackBudget
  readonly observer: ServerObserver
  readonly userErrors: UserErrors
  readonly leases: LeaseManager
  readonly snapshots: SnapshotKeeper
  /** Caches states and cluster views. */
  readonly stateCache: StateCache
  /** Limits how many idle applications are observed together; active ones do not wait. */
  readonly idleTurns: Semaphore
  /** The shared timer of idle applications. */
  readonly rounds: CoalescedTimer
  /** Limits concurrent repository polls. */
  readonly repositoryPolls: Semaphore
  /** Lets each server check the protection of one application at a time. */
  readonly protectionChecks: KeyedQueue
  /** The interval between an idle application's turns if no change is reported. */
  readonly idleInterval: () => Duration
  /** All current conditions of an application, including those that its loop does not record. */
  readonly conditions: (app: AppName) => readonly Condition[]
  readonly onEvents: (events: readonly StoredEvent[]) => void
  readonly names: AppNames
  readonly stateOf: (app: AppName) => Application | undefined
  /** Reports whether an application is active, so that servers are polled more often. */
  readonly setActive: (app: AppName, moving: boolean) => void
}

/** An application's control loop: observe, decide, store, act and sleep, while its lease is held. */
export class ApplicationLoop implements Holding {
  readonly ledger: Ledger
  /** Logged as they begin and end. */
  readonly conditions = new ConditionSet((condition, hasEnded) => this.#log(condition, hasEnded))
  readonly #parts: Dependencies
  readonly #shared: Shared
  #term: AbortController | undefined
  readonly #liveness: ServerLiveness
  #poke = new AbortController()
  readonly #reader: CommitReader
  readonly #hooks: HookCaller
  readonly #cluster: CacheSlot<ClusterView>
  #isClusterUneventful = true
  #activity: Activity | undefined
  #finished: Promise<unknown> = Promise.resolve()
  #follows = false
  #measures: readonly MeasureSpec[] = []
  #isMeasuring = false
  #watcher: Watcher | undefined
  /** Undefined unless the application asks for copies. */
  #protection: ProtectionChecker | undefined
  #alerts = new AlertReviewer()
  #refusedForCapacity: ReadonlyMap<InstanceId, string> = new Map()
  /** The effects of the last state, reused while it is the same. */
  #cachedEffects: { readonly state: Application; readonly effects: readonly Effect[] } | undefined
  /** When the rules next act without an event, as of the last turn. */
  #wakeAt: Instant | undefined
  /** The version of the journal whose routes were last sent in this term. */
  #routedVersion: number | undefined

  constructor(app: AppName, shared: Shared) {
    const { parts } = shared
    this.#shared = shared
    this.#parts = parts
    this.#liveness = new ServerLiveness(parts)
    this.#cluster = shared.stateCache.slot<ClusterView>({ servers: new Map(), problems: {} })
    const callbacks = {
      onEvents: (events: readonly StoredEvent[]) => {
        shared.snapshots.onEvents(this.ledger, events)
        if (events.some(({ event }) => event.type === "app-renamed")) this.#recordNames(this.ledger.state)
        shared.onEvents(events)
        // The application must not wait for a delayed poll, or use its former source or name.
        if (events.some(({ event, version }) => version > 1 && changesPolling.includes(event.type)))
          this.#reader.startOver()
        this.poke()
      },
      conditions: () => shared.conditions(app),
      hasBackup: () => Object.hasOwn(this.cluster.servers.get(backupServer)?.backups?.saved ?? {}, app),
      fenced: () => shared.leases.lost(app),
      blockedJobs: () =>
        ofKind(this.conditions.all, "job-blocked")
          .filter(isProblem)
          .map(({ job }) => job),
      workingFor: (instance: string) =>
        [...this.cluster.servers.values()]
          .flatMap(({ instances }) => instances)
          .find(({ id }) => id === instance)?.workingFor,
      serverFaults: () => serverFaultsAmong(this.conditions.all),
      capacity: () => capacityIn(this.cluster, this.#refusedForCapacity, this.conditions.all),
    }
    this.ledger = new Ledger(app, parts, shared.budget, callbacks, shared.stateCache)
    this.#reader = new CommitReader({
      parts,
      ledger: this.ledger,
      remoteCalls: shared.repositoryPolls,
      foundAt: () => this.#currentActivity().foundAt,
      held: () => shared.leases.held,
      conditions: this.conditions,
      namesOf: shared.names.of,
      sourceOf: (other) => shared.stateOf(other)?.source,
    })
    this.#hooks = new HookCaller(parts, (job, outcome) =>
      this.ledger.apply({ type: "job-ended", job, outcome, at: parts.clock.now(), by: "immunity" }),
    )
  }

  /** The servers' last reports about the application. */
  get cluster(): ClusterView {
    return this.#cluster.peek()
  }

  /** Unlike `cluster`, this does not unpack the view of an idle application. */
  get isClusterUneventful(): boolean {
    return this.#isClusterUneventful
  }

  get protection(): ProtectionChecker | undefined {
    return this.#protection
  }

  /** Called when the lease is held and all stored events are known. */
  begin(epoch: number): void {
    this.#follows = false
    this.ledger.epoch = epoch
    const term = new AbortController()
    this.#term = term
    this.#reader.begin()
    this.#finished = this.#finished.then(() => this.#work(epoch, term.signal))
  }

  end(): void {
    this.#term?.abort()
    // One signal combined for each of ten thousand sleeps would take much memory, so these calls wake them.
    this.poke()
    this.#reader.end()
  }

  follow(): void {
    this.#follows = true
  }

  /** Resolves when no work is in progress here. */
  async ended(): Promise<void> {
    await this.#finished
  }

  /** Whether another control plane holds the application. */
  get follows(): boolean {
    return this.#follows
  }

  /** Whether work is in progress that is not waiting for an operator. */
  get isActive(): boolean {
    return this.#currentActivity().underWay
  }

  get earnsAutomation(): boolean {
    return this.#currentActivity().earnsAutomation
  }

  /** Begins with a snapshot instead of the first event. */
  restore(snapshot: Snapshot): void {
    this.ledger.restore(snapshot)
    this.#recordNames(snapshot.state)
    this.#activity = activityAt(snapshot.version, snapshot.state)
    this.#shared.snapshots.restored(this.ledger)
  }

  #recordNames({ app, names }: Application): void {
    if (names) this.#shared.names.record(app, names)
  }

  /** Applies a stored event. An event that cannot be read stops this application alone. */
  take(event: StoredEvent): void {
    try {
      this.ledger.take([event])
      this.conditions.clear({ kind: "journal-unreadable" })
    } catch (error) {
      this.conditions.setError({ kind: "journal-unreadable" }, error)
    }
  }

  /** Begins the next turn now, because something changed. */
  poke(): void {
    // Aborting again would create an error with its stack for each of a hundred thousand events at a start.
    if (!this.#poke.signal.aborted) this.#poke.abort(changesKey)
  }

  /** Announces that the repository may have new commits. */
  hint(): void {
    this.#reader.hint()
  }

  /** Reads the repository first if a command may mean a commit that was pushed, or has passed its checks, since the last poll. */
  async fetchFor(command: Command): Promise<void> {
    if (command.type !== "deploy" || command.rebuild) return
    const { commit, hotfix, skipChecks } = command
    const { commits, source } = this.ledger.peek()
    const mayBeNew = commit === undefined ? hotfix : !commits.some(({ id }) => id.startsWith(commit))
    const isBuilt = commits.findLast(({ id }) => id.startsWith(commit ?? ""))?.state.name === "built"
    if (mayBeNew || (source.checks && !skipChecks && !isBuilt)) await this.#reader.pollNow(fetchTimeout)
  }

  async #work(epoch: number, until: AbortSignal): Promise<void> {
    await this.#awaitReadableJournal(until)
    if (!until.aborted) await Promise.all([this.#turns(epoch, until), this.#reader.read(until)])
    this.#protection?.stop()
    this.#protection = undefined
    // The conditions end with the term: another control plane does the work now.
    this.conditions.forget()
    this.#measures = []
    this.#watcher = undefined
    this.#routedVersion = undefined
    this.#alerts = new AlertReviewer()
    this.#shared.setActive(this.ledger.app, false)
  }

  /** Retries while the journal cannot be read; other applications are not affected. */
  async #awaitReadableJournal(until: AbortSignal): Promise<void> {
    const unreadable = { kind: "journal-unreadable" } as const
    const { clock, pace } = this.#parts
    for (let failures = 1; this.conditions.has(unreadable) && !until.aborted; failures++) {
      try {
        await this.ledger.catchUp()
        this.conditions.clear(unreadable)
      } catch (error) {
        this.conditions.setError(unreadable, error)
        await clock.sleep(retryDelay(this.ledger.app, Math.min(failures, 7), pace), until)
      }
    }
  }

  async #turns(epoch: number, until: AbortSignal): Promise<void> {
    const { app } = this.ledger
    const { clock, pace } = this.#parts
    const channel = new CommandChannel(this.#parts, app, epoch, () => this.#assertAllowed(until))
    const reconciler = new Reconciler(channel)
    this.#refusedForCapacity = reconciler.refusedForCapacity
    const turn = async (): Promise<boolean> => {
      // A change reported while the turn waits to begin is seen by that turn.
      if (this.#poke.signal.aborted) this.#poke = new AbortController()
      const acted = await this.#turn(channel, reconciler, until)
      if (!until.aborted)
        await this.#alerts.review(this.ledger, () => this.#shared.conditions(app), clock.now())
      return acted
    }
    let failures = 0
    let lastCause = ""
    for (let isFirst = true; !until.aborted; isFirst = false) {
      let acted = false
      let cause = "turn"
      const began = clock.mono()
      try {
        acted = this.isActive
          ? await turn()
          : await this.#shared.idleTurns.through(() => this.#withUnpackedState(turn))
        this.conditions.clear({ kind: "turn-failed" })
        cause = channel.failures.all.map(labelOf).join()
      } catch (error) {
        if (!until.aborted) this.conditions.setError({ kind: "turn-failed" }, error)
      }
      if (until.aborted) return
      // Another cause starts the backoff again.
      failures = cause === "" ? 0 : cause === lastCause ? failures + 1 : 1
      lastCause = cause
      const { isActive } = this
      // Otherwise, thousands of idle applications would keep their effects in memory between turns.
      if (!isActive) {
        this.#cachedEffects = undefined
        reconciler.rest()
      }
      this.#shared.setActive(app, acted || isActive)
      const times = [this.#wakeAt, this.#alerts.wakeAt, this.#protection?.wakeAt]
      const wakeAt = Math.min(...times.filter((at) => at !== undefined))
      const result = { isFirst, acted, isActive, took: clock.mono() - began, failures, wakeAt }
      const { duration, mayBeLate } = pauseAfter(result, app, pace, this.#shared.idleInterval(), clock)
      await (mayBeLate ? this.#shared.rounds : clock).sleep(duration, this.#poke.signal)
    }
  }

  /** One turn: observe, decide, act. Returns whether any command was sent. */
  async #turn(channel: CommandChannel, reconciler: Reconciler, until: AbortSignal): Promise<boolean> {
    if (until.aborted) return false
    if (this.ledger.state.source.preview) await this.#followOrigin()
    reconciler.from(this.ledger.state)
    const { clock, agents, killed } = this.#parts
    const { observer } = this.#shared
    const observation = Promise.all([
      observer.observe(this.ledger.app, until),
      killed() ? undefined : channel.fence((server) => observer.isSilent(server), until),
    ])
    // An observation that began before a routing change may not show it, so the turn starts again.
    if (await overtake(observation, () => this.#pushDecidedRoutes(reconciler, until), this.#parts))
      return true
    const [cluster] = await observation
    if (until.aborted) return false
    if (this.isActive) this.#cluster.set(cluster)
    else this.#cluster.lend(cluster)
    this.#isClusterUneventful = isUneventful(this.ledger.state, cluster)
    recordServerConditions(this.conditions, this.ledger.state, cluster, agents)

    // An observation without changes is applied too: it lets the rules check the time.
    const standings = this.#liveness.standings(this.ledger.state, cluster)
    for (const fact of factsFor(this.ledger.state, cluster, agents, standings)) {
      if (until.aborted) return false
      await this.ledger.apply({ ...fact, at: clock.now(), by: "immunity" })
    }
    if (until.aborted) return false
    this.#reader.onObserved([...agents.keys()].filter((server) => !cluster.servers.has(server)))

    const { state } = this.ledger
    const effects = this.#wantedEffects(state)
    if (this.#measures.length > 0 || runningAnalysis(state)) void this.#measure(until)
    this.#watcher ??= Watcher.of(this.ledger, this.conditions, this.#parts)
    this.#watcher?.observe(state, cluster, until)
    this.#observeProtection()
    if (killed()) return false
    this.conditions.set({ kind: "disk-full" }, this.#parts.diskProblem())
    this.#hooks.call(effects, until)
    this.#hooks.call(rollbackCalls(state, clock.now()), until)
    const runs = scheduleEffects(state, taskReportsIn(state.app, cluster), clock.now())
    // The reconciler caches by the identity of the list.
    const all = runs.length === 0 ? effects : [...effects, ...runs]
    this.#routedVersion = this.ledger.version
    const acted = await reconciler.perform(this.ledger.state, all, cluster, until)
    this.#adoptFailures(channel.failures)
    if (!acted && !this.isActive) reconciler.prune(this.ledger.state, cluster, until)
    return acted
  }

  /** A preview holds a copy of a password of the application that it shows. */
  async #followOrigin(): Promise<void> {
    const { preview } = this.ledger.state.source
    const origin = preview && this.#shared.stateOf(preview.of)
    const password = origin && newPasswordOf(preview, origin)
    if (password)
      await this.ledger.apply({
        type: "preview-password-seen",
        password,
        at: this.#parts.clock.now(),
        by: "immunity",
      })
  }

  #observeProtection(): void {
    if (this.#currentActivity().asksForProtection) {
      this.#protection ??= new ProtectionChecker({
        ...{ parts: this.#parts, ledger: this.ledger, conditions: this.conditions },
        queue: this.#shared.protectionChecks,
        cluster: () => this.cluster,
        poke: () => this.poke(),
      })
      this.#protection.observe()
    } else if (this.#protection) {
      this.#protection.stop()
      this.#protection = undefined
      this.conditions.clearWhere(({ kind }) => kind === "protection-missing")
    }
  }

  /** Sends the routes of decisions since the last turn. The first turn of a term must observe before it acts. */
  async #pushDecidedRoutes(reconciler: Reconciler, until: AbortSignal): Promise<boolean> {
    const { version, state } = this.ledger
    if ((this.#routedVersion ?? version) === version || until.aborted || this.#parts.killed()) return false
    this.#routedVersion = version
    return reconciler.pushRoutes(state, this.#wantedEffects(state), this.cluster, until)
  }

  #wantedEffects(state: Application): readonly Effect[] {
    const known = this.#cachedEffects?.state === state ? this.#cachedEffects.effects : undefined
    const { effects, wakeAt } = wanted(state, this.#parts.clock.now(), known)
    this.#cachedEffects = { state, effects }
    this.#wakeAt = wakeAt
    this.#measures = effects.flatMap((effect) => (effect.kind === "measure" ? [effect.measure] : []))
    return effects
  }

  async #measure(until: AbortSignal): Promise<void> {
    if (this.#isMeasuring) return
    this.#isMeasuring = true
    const runner = new AnalysisRunner(
      {
        parts: this.#parts,
        observer: this.#shared.observer,
        ledger: this.ledger,
        conditions: this.conditions,
        cluster: () => this.cluster,
        wanted: () => this.#measures,
        assessmentOf: (rollout) => this.#watcher?.assessmentOf(rollout),
        requestErrors: () => this.#shared.userErrors.of(this.ledger.app),
        onFenced: () => this.#shared.leases.lost(this.ledger.app),
      },
      until,
    )
    await runner.run()
    this.#isMeasuring = false
  }

  /** Failed commands become conditions once per turn, so that a retry within a turn does not make them flicker. */
  #adoptFailures(failures: ConditionSet): void {
    for (const failure of failures.all) this.conditions.add(failure)
    for (const known of ofKind(this.conditions.all, ...commandFailures))
      if (!failures.has(known)) this.conditions.clear(known)
  }

  /** Unpacks an idle application for one turn only. */
  async #withUnpackedState<T>(turn: () => Promise<T>): Promise<T> {
    this.ledger.borrow()
    try {
      return await turn()
    } finally {
      this.ledger.giveBack()
      this.#cluster.giveBack()
    }
  }

  /** Checked before each command, because a call or pause may have taken long. */
  #assertAllowed(until: AbortSignal): void {
    if (until.aborted) throw new Error("this control plane no longer holds the lease")
    if (this.#parts.killed()) throw new Suspended(killSwitchSet)
    const age = this.#shared.leases.age()
    if (age > actWithin) throw new Error(`waiting to renew the lease, which is ${Math.round(age)}ms old`)
  }

  #currentActivity(): Activity {
    const { version } = this.ledger
    if (this.#activity?.version !== version) this.#activity = activityAt(version, this.ledger.state)
    return this.#activity
  }

  #log(condition: Condition, hasEnded: boolean): void {
    const { log } = this.#parts
    const release = releaseConcerned(this.ledger.peek(), condition)
    const context = { app: this.ledger.app, release, part: labelOf(condition), condition: condition.kind }
    if (hasEnded) log.info(context, "recovered")
    else log.warn(context, condition.message)
  }
}

const changesPolling: readonly Event["type"][] = ["app-added", "app-renamed", "source-changed"]

const commandFailures = [
  "fence-failed",
  "routes-unknown",
  "job-blocked",
  "start-failed",
  "drain-failed",
  "stop-failed",
  "service-refused",
] as const
