import { rollbackCalls } from "../core/external/rollback.ts"
import { fractionOf } from "../core/model/chance.ts"
import type { AppName, InstanceId } from "../core/model/ids.ts"
import type { Duration, Instant } from "../core/model/time.ts"
import { releaseBehind } from "../core/releases/release-behind.ts"
import type { Application } from "../core/state/application.ts"
import type { Effect, MeasureSpec } from "../core/state/effects.ts"
import { type Fact, poolName } from "../core/state/input.ts"
import { wanted } from "../core/wanted.ts"
import { errorText } from "../lib/error-text.ts"
import type { Agent } from "../ports/agent.ts"
import type { RouterCounters } from "../ports/counters.ts"
import type { StoredEvent } from "../ports/journal.ts"
import type { Snapshot } from "../ports/snapshots.ts"
import { type Activity, activityAt } from "./activity.ts"
import { AnalysisRun } from "./analysis/analysis-run.ts"
import { CounterSum } from "./analysis/counter-sum.ts"
import { followAnalysis } from "./analysis/follow-analysis.ts"
import { readRouters, sharedAddressProblem } from "./analysis/read-routers.ts"
import { backOff } from "./back-off.ts"
import { type ClusterView, factsFor, roomIn } from "./cluster/cluster-view.ts"
import { actWithin, type Holding, type LeaseManager } from "./cluster/lease-manager.ts"
import { listedRouters, routesOn } from "./cluster/replicas.ts"
import { ServerLiveness } from "./cluster/server-liveness.ts"
import type { ServerObserver } from "./cluster/server-observer.ts"
import type { CoalescedTimer } from "./coalesced-timer.ts"
import { CommitReader } from "./commit-reader.ts"
import { type Dependencies, news, untilNextCheck } from "./dependencies.ts"
import { HookCaller } from "./hook-caller.ts"
import type { SnapshotKeeper } from "./journal/keep-snapshots.ts"
import { killSwitchSet, Ledger } from "./journal/ledger.ts"
import type { CacheSlot, StateCache } from "./journal/state-cache.ts"
import { Reconciler } from "./reconciler.ts"
import type { RollbackBudget } from "./rollback-budget.ts"
import type { Semaphore } from "./semaphore.ts"
import { UnattributedRequests } from "./unattributed-requests.ts"

/** Everything that all applications of one control plane share. */
export type Shared = {
  readonly parts: Dependencies
  readonly budget: RollbackBudget
  readonly observer: ServerObserver
  readonly leases: LeaseManager
  readonly snapshots: SnapshotKeeper
  /** Caches states and cluster views. */
  readonly stateCache: StateCache
  /** Limits how many idle applications are looked at together; active ones do not wait. */
  readonly idleTurns: Semaphore
  /** The shared timer of idle applications. */
  readonly rounds: CoalescedTimer
  /** Limits concurrent repository polls. */
  readonly repositoryPolls: Semaphore
  /** The interval between an idle application's turns if no change is reported. */
  readonly idleInterval: () => Duration
  readonly heard: (events: readonly StoredEvent[]) => void
  /** Reports whether an application is active, so that servers are polled more often. */
  readonly setActive: (app: AppName, moving: boolean) => void
}

/** An application's control loop: observe, decide, store, act and sleep, while its lease is held. */
export class ApplicationLoop implements Holding {
  readonly ledger: Ledger
  /** Problems that keep the application from being worked on, by part, as sentences. */
  readonly problems = new Map<string, string>()
  /** The parts in `problems` whose last attempt timed out. */
  timedOut: ReadonlySet<string> = new Set()
  readonly #parts: Dependencies
  readonly #shared: Shared
  #term: AbortController | undefined
  readonly #liveness: ServerLiveness
  #poke = new AbortController()
  readonly #reader: CommitReader
  readonly #hooks: HookCaller
  readonly #world: CacheSlot<ClusterView>
  #activity: Activity | undefined
  #finished: Promise<unknown> = Promise.resolve()
  #follows = false
  #measures: readonly MeasureSpec[] = []
  #watching = false
  #analyzing = false
  #refusedForRoom: ReadonlyMap<InstanceId, string> = new Map()
  /** The effects of the last state, reused while it is the same. */
  #cachedEffects: { readonly state: Application; readonly effects: readonly Effect[] } | undefined
  /** When the rules next act without an event, as of the last turn. */
  #wakeAt: Instant | undefined
  /** Failed turns in a row with the same cause; another cause starts the count again. */
  #failures = 0
  #failed = ""

  constructor(app: AppName, shared: Shared) {
    const { parts } = shared
    this.#shared = shared
    this.#parts = parts
    this.#liveness = new ServerLiveness(parts)
    this.#world = shared.stateCache.slot<ClusterView>({ servers: new Map(), problems: {} })
    const callbacks = {
      heard: (events: readonly StoredEvent[]) => {
        shared.snapshots.heard(this.ledger, events)
        shared.heard(events)
        // A re-added application must not wait for a delayed poll or use its former repository.
        if (events.some(({ event, version }) => event.type === "app-added" && version > 1)) {
          this.#reader.startOver()
        }
        this.poke()
      },
      fenced: () => shared.leases.lost(app),
      room: () => roomIn(this.world, this.#refusedForRoom, this.problems),
    }
    this.ledger = new Ledger(app, parts, shared.budget, callbacks, shared.stateCache)
    this.#reader = new CommitReader({
      parts,
      ledger: this.ledger,
      asking: shared.repositoryPolls,
      foundAt: () => this.#currentActivity().foundAt,
      held: () => shared.leases.held,
      problem: (part, problem) => this.#problem(part, problem),
    })
    this.#hooks = new HookCaller(parts, (job, outcome) =>
      this.ledger.apply({ type: "job-ended", job, outcome, at: parts.clock.now(), by: "immunity" }),
    )
  }

  /** The servers' last reports about the application. */
  get world(): ClusterView {
    return this.#world.peek()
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

  /** Begins with a snapshot instead of the first event. */
  restore(snapshot: Snapshot): void {
    this.ledger.restore(snapshot)
    this.#activity = activityAt(snapshot.version, snapshot.state)
    this.#shared.snapshots.restored(this.ledger)
  }

  /** Applies a stored event. An event that cannot be read stops this application alone. */
  take(event: StoredEvent): void {
    try {
      this.ledger.take([event])
      this.#problem("journal", undefined)
    } catch (error) {
      this.#problem("journal", errorText(error))
    }
  }

  /** Begins the next turn now, because something changed. */
  poke(): void {
    // Aborting again would create an error with its stack for each of a hundred thousand events at a start.
    if (!this.#poke.signal.aborted) this.#poke.abort(news)
  }

  /** Announces that the repository may have new commits. */
  hint(): void {
    this.#reader.hint()
  }

  async #work(epoch: number, until: AbortSignal): Promise<void> {
    await this.#awaitReadableJournal(until)
    if (!until.aborted) await Promise.all([this.#turns(epoch, until), this.#reader.read(until)])
    // The problems end with the term: another control plane does the work now.
    this.problems.clear()
    this.#measures = []
    this.#shared.setActive(this.ledger.app, false)
  }

  /** Retries while the journal cannot be read; other applications are not affected. */
  async #awaitReadableJournal(until: AbortSignal): Promise<void> {
    for (let failures = 1; this.problems.has("journal") && !until.aborted; failures++) {
      try {
        await this.ledger.catchUp()
        this.#problem("journal", undefined)
      } catch (error) {
        this.#problem("journal", errorText(error))
        await this.#parts.clock.sleep(this.#retryDelay(Math.min(failures, 7)), until)
      }
    }
  }

  async #turns(epoch: number, until: AbortSignal): Promise<void> {
    const reconciler = new Reconciler(this.#parts, epoch, () => this.#forbidden(until))
    const { app } = this.ledger
    this.#refusedForRoom = reconciler.refusedForRoom
    for (let first = true; !until.aborted; first = false) {
      let acted = false
      const began = this.#parts.clock.mono()
      try {
        // A change reported while the turn waits to begin is seen by that turn.
        const turn = () => {
          if (this.#poke.signal.aborted) this.#poke = new AbortController()
          return this.#turn(reconciler, until)
        }
        acted = this.#isActive()
          ? await turn()
          : await this.#shared.idleTurns.through(() => this.#withUnpackedState(turn))
        this.#problem("turn", undefined)
        this.#countFailure([...reconciler.problems.keys()].join())
      } catch (error) {
        if (until.aborted) return
        this.#problem("turn", errorText(error))
        this.#countFailure("turn")
      }
      if (until.aborted) return
      const underWay = this.#isActive()
      // Otherwise, thousands of idle applications would keep their effects in memory between turns.
      if (!underWay) {
        this.#cachedEffects = undefined
        reconciler.rest()
      }
      this.#shared.setActive(app, acted || underWay)
      const rest = acted || underWay ? undefined : this.#rest(first)
      const pause = this.#pause(acted, rest, this.#parts.clock.mono() - began)
      const where = pause === rest && this.#hasTimeFor(rest) ? this.#shared.rounds : this.#parts.clock
      await where.sleep(pause, this.#poke.signal)
    }
  }

  /** `what`: the cause; empty after a turn that succeeded. */
  #countFailure(what: string): void {
    this.#failures = what === "" ? 0 : what === this.#failed ? this.#failures + 1 : 1
    this.#failed = what
  }

  /** Unpacks an idle application for one turn only. */
  async #withUnpackedState<T>(turn: () => Promise<T>): Promise<T> {
    this.ledger.borrow()
    try {
      return await turn()
    } finally {
      this.ledger.giveBack()
      this.#world.giveBack()
    }
  }

  /** Why no command may be sent. Checked before each one, because a call or pause may have taken long. */
  #forbidden(until: AbortSignal): string | undefined {
    if (until.aborted) return "this control plane no longer holds the lease"
    if (this.#parts.killed()) return killSwitchSet
    const age = this.#shared.leases.age()
    if (age > actWithin) return `waiting to renew the lease, which is ${Math.round(age)}ms old`
    return undefined
  }

  /** One turn: observe, decide, act. Returns whether any command was sent. */
  async #turn(reconciler: Reconciler, until: AbortSignal): Promise<boolean> {
    if (until.aborted) return false
    reconciler.from(this.ledger.state)
    const { clock } = this.#parts
    const [world] = await Promise.all([
      this.#shared.observer.observe(this.ledger.app, until),
      this.#parts.killed() ? undefined : reconciler.fence(this.ledger.app, this.#shared.observer, until),
    ])
    if (until.aborted) return false
    if (this.#isActive()) this.#world.set(world)
    else this.#world.lend(world)
    for (const server of [...Object.keys(world.problems), ...world.servers.keys()]) {
      // If the agent responded, the problem is its router's.
      const responded = world.servers.has(server)
      this.#problem(`server ${server}`, responded ? undefined : world.problems[server])
      this.#problem(`router ${server}`, responded ? world.problems[server] : undefined)
    }
    this.#problem("answers", unreadableIn(world))
    // An observation without changes is applied too: it lets the rules check the time.
    for (const fact of factsFor(
      this.ledger.state,
      world,
      this.#parts.agents,
      this.#liveness.standings(this.ledger.state, world),
    )) {
      if (until.aborted) return false
      await this.ledger.apply({ ...fact, at: clock.now(), by: "immunity" })
    }
    if (until.aborted) return false
    this.#reader.looked([...this.#parts.agents.keys()].filter((server) => !world.servers.has(server)))
    const { state } = this.ledger
    const known = this.#cachedEffects?.state === state ? this.#cachedEffects.effects : undefined
    const { effects, wakeAt } = wanted(state, clock.now(), known)
    this.#cachedEffects = { state, effects }
    this.#wakeAt = wakeAt
    this.#measures = effects.flatMap((effect) => (effect.kind === "measure" ? [effect.measure] : []))
    if (state.external) void this.#analyze(until)
    if (this.#measures.length > 0) void this.#watch(until)
    if (this.#parts.killed()) return false
    this.#problem("room", this.#parts.room())
    this.#hooks.ask(effects, until)
    this.#hooks.ask(rollbackCalls(state, clock.now()), until)
    const acted = await reconciler.perform(this.ledger.state, effects, world, until)
    // Copied together with the problems, so that a reader never sees one without its code.
    this.timedOut = new Set(reconciler.timedOut)
    for (const [label, problem] of reconciler.problems) this.#problem(label, problem)
    for (const label of this.problems.keys()) {
      if (/^(job|start|release|stop|routes|fence) /.test(label) && !reconciler.problems.has(label))
        this.problems.delete(label)
    }
    if (!acted && !this.#isActive()) reconciler.prune(this.ledger.state, world, until)
    return acted
  }

  #currentActivity(): Activity {
    const { version } = this.ledger
    if (this.#activity?.version !== version) this.#activity = activityAt(version, this.ledger.state)
    return this.#activity
  }

  #isActive(): boolean {
    return this.#currentActivity().underWay
  }

  /** The first pause is a share of the usual one, which spreads the applications over time. */
  #rest(first: boolean): Duration {
    const rest = this.#shared.idleInterval()
    return first ? rest * fractionOf(this.ledger.app) : rest
  }

  /** Whether the next turn can be one round late without missing a deadline. */
  #hasTimeFor(rest: Duration): boolean {
    const { pace, clock } = this.#parts
    return this.#wakeAt === undefined || this.#wakeAt - clock.now() >= rest + pace.idle
  }

  /** The longest pause until the next turn; a stored event or a change on a server ends it earlier. */
  #pause(acted: boolean, rest: Duration | undefined, took: Duration): Duration {
    const { pace, clock } = this.#parts
    // A failed command is not repeated at once.
    const soon = this.#failures > 0 ? pace.busy : untilNextCheck(pace, took)
    if (acted) return soon
    const again = this.#retryDelay(this.#failures)
    const left = rest ?? pace.idle
    const longest = this.#failures > 0 ? Math.min(left, again) : left
    if (this.#wakeAt === undefined) return Math.max(soon, longest)
    return Math.max(soon, Math.min(longest, this.#wakeAt - clock.now()))
  }

  #retryDelay(failures: number): Duration {
    const { idle } = this.#parts.pace
    return backOff(this.ledger.app, failures, { first: idle, longest: idle * 1_024 })
  }

  /**
   * Measures concurrently with the turns, so that a slow command does not delay analysis. Ends when there is
   * nothing to measure.
   */
  async #watch(until: AbortSignal): Promise<void> {
    if (this.#watching) return
    const by = { app: this.ledger.app, epoch: this.ledger.epoch }
    this.#watching = true
    const watches = new Map<string, AnalysisRun>()
    const unattributed = new UnattributedRequests()
    const sum = new CounterSum()
    for (let specs = this.#measures; !until.aborted && specs.length > 0; specs = this.#measures) {
      const read = await this.#read(sum, until)
      for (const spec of specs) {
        try {
          const key = `${spec.rollout}/${spec.stage}`
          const known = watches.get(key)
          // Accepting a difference re-evaluates all measurements.
          const watch = known?.judges(spec)
            ? known
            : await AnalysisRun.open(by, this.#withOwnHistory(spec), this.#parts)
          watches.set(key, watch)
          const reading = unattributed.check(read, spec.canary.route)
          const fact = await watch.look(this.ledger.state, spec, reading, until, this.world.servers)
          if (until.aborted) break
          if (fact === "fenced") this.#shared.leases.lost(by.app)
          else if (fact)
            await this.ledger.apply({
              ...this.#withRouting(fact),
              at: this.#parts.clock.now(),
              by: "immunity",
            })
          this.#problem(`watch ${spec.rollout}`, undefined)
        } catch (error) {
          if (!until.aborted) this.#problem(`watch ${spec.rollout}`, errorText(error))
        }
      }
      await this.#parts.clock.sleep(this.#parts.pace.measure, until)
    }
    this.#watching = false
    for (const label of this.problems.keys())
      if (label === "metrics" || label === "sticky" || label.startsWith("watch "))
        this.#problem(label, undefined)
  }

  /** After a failure, the next turn resumes the analysis. */
  async #analyze(until: AbortSignal): Promise<void> {
    if (this.#analyzing) return
    this.#analyzing = true
    this.#problem(
      "analysis",
      await followAnalysis(this.#parts, this.ledger, until).then(() => undefined, errorText),
    )
    this.#analyzing = false
  }

  /** A run learns from the bake of the region's previous release whatever its baseline is, as `verify` does. */
  #withOwnHistory(spec: MeasureSpec): MeasureSpec {
    const from = this.ledger.state.rollouts[spec.rollout]?.from
    return spec.control && from !== undefined
      ? { ...spec, control: { ...spec.control, pool: poolName(from) } }
      : spec
  }

  async #read(sum: CounterSum, until: AbortSignal): Promise<RouterCounters | { readonly blind: string }> {
    const agent = [...this.#parts.agents.values()].find(({ instancesOnly }) => !instancesOnly)
    if (!agent) return { blind: "no server has a router to query" }
    try {
      const counters = await this.#counters(agent, sum, until)
      this.#problem("sticky", sharedAddressProblem(counters))
      this.#problem("metrics", undefined)
      return counters
    } catch (error) {
      const blind = `router: ${errorText(error)}`
      this.#problem("metrics", blind)
      return { blind }
    }
  }

  /** With several routers, analysis continues while at least one of those that receive traffic responds. */
  async #counters(primary: Agent, sum: CounterSum, until: AbortSignal): Promise<RouterCounters> {
    const { app } = this.ledger
    const { world } = this
    const read = (agent: Agent) => this.#shared.observer.counters(app, agent, until)
    const listed = listedRouters(world, app)
    if (listed.length === 0) return read(primary)
    const reachable = [...this.#parts.agents.values()].filter(
      ({ server }) => routesOn(world, app, server).length > 0,
    )
    const readings = await readRouters(reachable, read).catch(() => new Map())
    const counters = sum.add(readings, this.#parts.clock.now())
    if (listed.some((server) => readings.has(server))) return counters
    throw new Error(`no response from ${listed.join(", ")}`)
  }

  /** Adds the router's own reports about instances, which need no monitoring. */
  #withRouting(fact: Fact): Fact {
    if (fact.type !== "looked") return fact
    const routers = [...this.world.servers.values()].flatMap(({ router }) => router ?? [])
    const refusing = routers.flatMap((router) => router.refusing ?? [])
    const routesUnknown =
      routers.length === 0 || [...this.problems.keys()].some((label) => label.startsWith("routes "))
    return {
      ...fact,
      ...(refusing.length > 0 ? { refusing } : {}),
      ...(routesUnknown ? { routesUnknown } : {}),
    }
  }

  #problem(label: string, problem: string | undefined): void {
    const known = this.problems.get(label)
    if (problem === known) return
    if (problem === undefined) {
      this.problems.delete(label)
      this.#parts.log.info(this.#logContext(label), "recovered")
      return
    }
    this.problems.set(label, problem)
    this.#parts.log.warn(this.#logContext(label), problem)
  }

  /** The release of the instance, job or rollout that the label names. */
  #logContext(label: string): Readonly<Record<string, unknown>> {
    const { app } = this.ledger
    const [kind, name = ""] = label.split(" ")
    const release = releaseBehind(this.ledger.peek(), kind === "watch" ? Number(name) : name)
    return { app, ...(release === undefined ? {} : { release }), part: label }
  }
}

/** The first instance whose responses a router cannot forward. */
function unreadableIn({ servers }: ClusterView): string | undefined {
  const seen = [...servers.values()]
  for (const { router } of seen)
    for (const [id, because] of Object.entries(router?.unreadable ?? {}))
      if (seen.some(({ instances }) => instances.some((instance) => instance.id === id)))
        return `the router cannot forward responses from ${id}, so clients receive 502: ${because}`
  return undefined
}
