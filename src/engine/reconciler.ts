import { commitOf } from "../core/model/configuration.ts"
import type { CommitId, Digest, GroupId, InstanceId, ServerName } from "../core/model/ids.ts"
import type { Duration } from "../core/model/time.ts"
import { unreachable } from "../core/model/unreachable.ts"
import type { Application } from "../core/state/application.ts"
import type { Effect, JobSpec, RouteSpec } from "../core/state/effects.ts"
import { errorText } from "../lib/error-text.ts"
import type { Agent, AgentResult, Observed } from "../ports/agent.ts"
import type { Fence } from "../ports/router.ts"
import { ArtifactTransfer } from "./cluster/artifact-transfer.ts"
import { type ClusterView, released } from "./cluster/cluster-view.ts"
import { applyGroup, removeGroup } from "./cluster/group-commands.ts"
import { orphansIn, sparing } from "./cluster/orphans.ts"
import { Pruning } from "./cluster/prune.ts"
import { drainReplicas, routesOfReplica, routesOn } from "./cluster/replicas.ts"
import type { Sender } from "./cluster/sender.ts"
import type { Dependencies } from "./dependencies.ts"
import { unsealed, unsealedJob } from "./unseal.ts"
import { TimeoutError, withTimeout } from "./with-timeout.ts"

type Stop = Extract<Effect, { kind: "stop-instance" }>
type Table = { readonly routes: readonly RouteSpec[]; readonly text: string }

/** Executes one application's effects under one lease. Every command is safe to repeat. */
export class Reconciler {
  readonly #parts: Dependencies
  readonly #epoch: number
  readonly #forbidden: () => string | undefined
  readonly #pushed = new Map<ServerName, { readonly table: string; readonly at: Duration }>()
  readonly #fenced = new Set<ServerName>()
  readonly #running = new Set<string>()
  /** Created when first needed; most applications never need it. */
  #transfer: ArtifactTransfer | undefined
  readonly #pruning: Pruning
  /** The effects of the last turn. */
  #effects: readonly Effect[] = nothing
  /** The labels of the same effects. */
  #wanted: ReadonlySet<string> = none
  /** The routing table of these effects, with its text for comparison. */
  #table: Table | undefined
  #generation = 0
  /** Error messages from the last turn, by effect label. */
  readonly problems = new Map<string, string>()
  /** The labels in `problems` whose last attempt timed out. */
  readonly timedOut = new Set<string>()
  /** Desired instances that a server rejected for lack of capacity, with the reason. */
  readonly refusedForRoom = new Map<InstanceId, string>()

  /** `forbidden` says why no command may be given at this moment. */
  constructor(parts: Dependencies, epoch: number, forbidden: () => string | undefined) {
    this.#parts = parts
    this.#epoch = epoch
    this.#forbidden = forbidden
    this.#pruning = new Pruning(parts)
  }

  /** Announces the epoch to every server before the first command reaches any of them. */
  async fence(
    app: string,
    observer: { readonly isSilent: (server: ServerName) => boolean },
    signal: AbortSignal,
  ): Promise<void> {
    await Promise.all(
      [...this.#parts.agents.values()].map(async (agent) => {
        if (this.#fenced.has(agent.server) || observer.isSilent(agent.server)) return
        try {
          const response = await this.#timed(signal, (limit) => agent.fence(app, this.#epoch, limit))
          if (response.kind === "done") this.#fenced.add(agent.server)
          this.#note(`fence ${agent.server}`, response.kind === "refused" ? response.because : undefined)
        } catch (error) {
          this.#noteError(`fence ${agent.server}`, error)
        }
      }),
    )
  }

  /** Applies the effects that are not yet satisfied; returns whether any command was sent. */
  async perform(
    state: Application,
    effects: readonly Effect[],
    world: ClusterView,
    signal: AbortSignal,
  ): Promise<boolean> {
    if (effects !== this.#effects) {
      this.#effects = effects
      this.#wanted = new Set(effects.map(labelOf))
    }
    this.#forgetUnwanted()
    let sent = false
    // Routes go first and to all servers at once, so that no halt comes between a decision and its command.
    for (const effect of effects) {
      if (effect.kind === "set-routes")
        sent = (await this.#setRoutes(state, effect.routes, world, signal)) || sent
    }
    const others = [...effects, ...orphansIn(state, world, released(world, this.#parts.agents))].filter(
      (effect) => !isHandledElsewhere(effect) && !this.#isSatisfied(effect, world),
    )
    const slow = new Set(others.filter((effect) => isSlow(effect) || this.#mayNeedTransfer(effect)))
    const quick = others.filter((effect) => !slow.has(effect))
    for (const effect of slow) this.#inBackground(state, effect, world, signal)
    const done = await Promise.all(quick.map((effect) => this.#guarded(state, effect, world, signal)))
    return sent || done.some(Boolean)
  }

  /** Skips instances that already exist, the usual case, without starting a call. */
  #isSatisfied(effect: Effect, world: ClusterView): boolean {
    if (effect.kind !== "start-instance" && effect.kind !== "apply-group") return false
    const { id, server } = effect.kind === "apply-group" ? effect.group : effect.instance
    const { agent, seen } = this.#at(server, world)
    if (!agent || !seen) return false
    const exists = (instance: InstanceId) => seen.instances.some((one) => one.id === instance)
    const isSatisfied =
      effect.kind === "start-instance"
        ? exists(id)
        : seen.groups?.find((group) => group.id === id)?.revision === effect.group.revision &&
          !effect.group.without.some(exists)
    if (!isSatisfied) return false
    this.refusedForRoom.delete(id)
    this.#note(labelOf(effect), undefined)
    return true
  }

  /** Frees the memory of the last effects; the next turn computes them again. */
  rest(): void {
    if (this.#running.size > 0) return
    this.#effects = nothing
    this.#wanted = none
    this.#table = undefined
  }

  /** Call it before the first turn. */
  from(state: Application): void {
    this.#pruning.from(state)
  }

  /**
   * Deletes unused artifacts from reachable servers in the background. Failures are not reported as
   * application problems.
   */
  prune(state: Application, world: ClusterView, signal: AbortSignal): void {
    if (state.ahead) return
    for (const server of this.#parts.agents.keys()) {
      const { agent, seen } = this.#at(server, world)
      if (agent && seen) this.#pruning.begin(state, agent, () => this.#next(state.app), signal)
    }
  }

  /** Removes the problems of effects that are no longer wanted. */
  #forgetUnwanted(): void {
    for (const server of this.#fenced)
      if (!this.#parts.agents.has(server)) this.#note(`routes ${server}`, undefined)
    for (const label of this.problems.keys())
      if (/^(job|start|release|stop) /.test(label) && !this.#wanted.has(label)) this.#note(label, undefined)
    for (const id of this.refusedForRoom.keys())
      if (!this.#wanted.has(`start ${id}`)) this.refusedForRoom.delete(id)
  }

  /** Whether the artifact may have to be copied to the server first. */
  #mayNeedTransfer(effect: Effect): boolean {
    if (effect.kind !== "start-instance") return false
    return this.#parts.agents.get(effect.instance.server)?.instancesOnly === true
  }

  /** Runs a slow command without delaying traffic changes; one per label at a time. */
  #inBackground(state: Application, effect: Effect, world: ClusterView, signal: AbortSignal): void {
    const label = labelOf(effect)
    if (this.#running.has(label)) return
    this.#running.add(label)
    void this.#guarded(state, effect, world, signal).finally(() => this.#running.delete(label))
  }

  async #guarded(
    state: Application,
    effect: Effect,
    world: ClusterView,
    signal: AbortSignal,
  ): Promise<boolean> {
    const label = labelOf(effect)
    try {
      const refused = await this.#execute(state, effect, world, signal)
      this.#note(label, refused === "" ? undefined : refused)
      return refused !== undefined
    } catch (error) {
      this.#noteError(label, error)
      return true
    }
  }

  /** Undefined if there is nothing to do, empty on success, otherwise the reason for the rejection. */
  async #execute(
    state: Application,
    effect: Effect,
    world: ClusterView,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    switch (effect.kind) {
      case "set-routes":
      case "measure":
      case "ask-hook":
        return undefined
      case "run-job": {
        const response = await this.#runJob(state, whereItRuns(effect.job, world), world, signal)
        return response && because(response)
      }
      case "stop-task": {
        const { agent, seen } = this.#at(effect.server, world)
        if (!agent || !seen?.jobs.some(({ id, state }) => id === effect.job && state === "running"))
          return undefined
        return because(
          await this.#timed(signal, (limit) =>
            agent.stopTask(this.#next(state.app), effect.job, effect.reason, limit),
          ),
        )
      }
      case "start-instance": {
        const { agent, seen } = this.#at(effect.instance.server, world)
        if (!agent || !seen) return undefined
        await this.#transferArtifact(state.app, effect.instance.digest, agent, signal)
        // The transfer may have taken long, and the instance may no longer be wanted.
        if (!this.#wanted.has(labelOf(effect))) return undefined
        const instance = unsealed(this.#parts.sealer, state.app, effect.instance)
        const response = await this.#timed(signal, (limit) =>
          agent.startInstance(this.#next(state.app), instance, limit),
        )
        return this.#noteCapacity(instance.id, response)
      }
      case "apply-group": {
        const { group } = effect
        const response = await applyGroup(this.#sender(state, world, signal), group, async (agent, isNew) => {
          if (isNew) await this.#transferArtifact(state.app, group.digest, agent, signal)
          return this.#wanted.has(labelOf(effect))
            ? unsealed(this.#parts.sealer, state.app, group)
            : undefined
        })
        return response && this.#noteCapacity(group.id, response)
      }
      case "remove-group": {
        const response = await removeGroup(this.#sender(state, world, signal), effect)
        return response && because(response)
      }
      case "release-instance":
        return this.#release(state.app, effect, world, signal)
      case "stop-instance":
        return this.#stop(state, effect, world, signal)
      default:
        return unreachable(effect)
    }
  }

  #noteCapacity(id: InstanceId | GroupId, response: AgentResult): string {
    if (response.kind === "refused" && response.code === "no-room")
      this.refusedForRoom.set(id, response.because)
    else this.refusedForRoom.delete(id)
    return because(response)
  }

  #sender(state: Application, world: ClusterView, signal: AbortSignal): Sender {
    const { clock, pace } = this.#parts
    return {
      state,
      world,
      joined: this.#joined().map(({ server }) => server),
      at: (server) => this.#at(server, world),
      send: (act, calls = 1) =>
        withTimeout(clock, calls * pace.call, signal, (limit) => act(this.#next(state.app), limit)),
    }
  }

  async #stop(
    state: Application,
    effect: Stop,
    world: ClusterView,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { agent, seen } = this.#at(effect.server, world)
    if (!agent || !seen?.instances.some((instance) => instance.id === effect.instance)) return undefined
    if (agent.instancesOnly) {
      if (!(await drainReplicas(this.#sender(state, world, signal), [effect.instance], effect.grace)))
        return undefined
      // An agent stops only instances that were released through it.
      const result = await this.#timed(signal, (limit) =>
        agent.releaseInstance(this.#next(state.app), effect.instance, effect.grace, limit),
      )
      if (result.kind === "refused") return result.because
      if (result.kind === "busy") return undefined
    }
    const wait = AbortSignal.any([signal, AbortSignal.timeout(this.#parts.pace.call + effect.grace)])
    return because(await agent.stopInstance(this.#next(state.app), effect.instance, effect.grace, wait))
  }

  #joined(): readonly Agent[] {
    return [...this.#parts.agents.values()].filter(({ instancesOnly }) => instancesOnly)
  }

  #transferArtifact(app: string, digest: Digest, to: Agent, signal: AbortSignal): Promise<void> {
    this.#transfer ??= new ArtifactTransfer(this.#parts)
    return this.#transfer.bring(() => this.#next(app), digest, to, signal)
  }

  /** Calls every primary router: an instance is released only when none sends it requests. */
  async #release(
    app: string,
    { instance, drain }: Extract<Effect, { kind: "release-instance" }>,
    world: ClusterView,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const responses = await Promise.all(
      this.#routing().map(async ({ server }) => {
        const { agent, seen } = this.#at(server, world)
        if (!agent || !seen?.router || seen.router.released.includes(instance)) return undefined
        const response = await this.#timed(signal, (limit) =>
          agent.releaseInstance(this.#next(app), instance, drain, limit),
        )
        return response.kind === "refused" ? response.because : ""
      }),
    )
    const results = responses.filter((response) => response !== undefined)
    return results.find((response) => response !== "") ?? results[0]
  }

  /** Servers with a primary router. */
  #routing(): readonly Agent[] {
    return [...this.#parts.agents.values()].filter(({ instancesOnly }) => !instancesOnly)
  }

  async #runJob(
    state: Application,
    job: JobSpec,
    world: ClusterView,
    signal: AbortSignal,
  ): Promise<AgentResult | undefined> {
    // A test reaches the new instances through a router's address, which is on that router's own loopback.
    const named = this.#parts.agents.get(job.server)
    const tester = job.kind === "test" && (!named || named.instancesOnly) ? this.#routing()[0] : undefined
    const { agent, seen } = this.#at(tester?.server ?? job.server, world)
    if (!agent || !seen || seen.jobs.some((known) => known.id === job.id)) return undefined
    // The transfer may have taken long, and the job may no longer be wanted.
    const isWanted = () => this.#wanted.has(labelOf({ kind: "run-job", job }))
    const start = async (url?: string): Promise<AgentResult | undefined> => {
      if (!isWanted()) return undefined
      const spec = unsealedJob(this.#parts.sealer, state.app, job)
      return this.#timed(signal, (limit) => agent.runJob(this.#next(state.app), spec, url, limit))
    }
    const startWithSource = async (commit: CommitId, url?: string): Promise<AgentResult | undefined> => {
      const upload = AbortSignal.any([signal, AbortSignal.timeout(120_000)])
      const tar = await this.#parts.source.archive(state.source, commit, upload)
      if (!isWanted()) return void tar.destroy()
      const brought = await agent.putSource(this.#next(state.app), commit, tar, upload)
      return brought.kind === "refused" ? brought : start(url)
    }
    if (job.kind === "task") {
      await this.#transferArtifact(state.app, job.instance.digest, agent, signal)
      return start()
    }
    if (job.kind === "test") {
      const listener = seen.router?.listeners[job.route]
      const serves = seen.router?.apps[state.app]?.routes.some(
        (route) => route.route === job.route && route.pools.length > 0,
      )
      if (!listener || !serves) return undefined
      if ("command" in job) await this.#transferArtifact(state.app, job.digest, agent, signal)
      const url = `http://${listener}`
      const result = await start(url)
      const needsSource = result?.kind === "refused" && result.code === "no-source"
      return needsSource ? startWithSource(commitOf(job.release), url) : result
    }
    return startWithSource(job.commit)
  }

  async #setRoutes(
    state: Application,
    routes: readonly RouteSpec[],
    world: ClusterView,
    signal: AbortSignal,
  ): Promise<boolean> {
    if (this.#table?.routes !== routes) this.#table = { routes, text: JSON.stringify(routes) }
    const usual = this.#table
    const agents = this.#routing().filter(({ server }) => this.#fenced.has(server))
    const sent = await Promise.all([
      ...agents.map((agent) => {
        const spared = sparing(state, routes, world, agent.server)
        const table = spared === routes ? usual : { routes: spared, text: JSON.stringify(spared) }
        return this.#push(agent, state.app, table, world, signal)
      }),
      ...this.#joined().map((agent) => this.#pushToReplica(agent, state, routes, world, signal)),
    ])
    return sent.some(Boolean)
  }

  /** An unreachable replica is skipped, so that it delays no rollback, and gets the table when it returns. */
  async #pushToReplica(
    agent: Agent,
    state: Application,
    all: readonly RouteSpec[],
    world: ClusterView,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { server } = agent
    // A returning replica's own table is out of date, so the primary decides which orphans keep their traffic.
    const routes = routesOfReplica(sparing(state, all, world, this.#routing()[0]?.server ?? server), server)
    const isReplica = routes.length > 0 || routesOn(world, state.app, server).length > 0
    if (isReplica && this.#fenced.has(server) && world.servers.get(server)?.router)
      return this.#push(agent, state.app, { routes, text: JSON.stringify(routes) }, world, signal)
    this.#pushed.delete(server)
    this.#note(`routes ${server}`, undefined)
    return false
  }

  /**
   * Sends the whole table to one server when it changed or a repetition is due; returns whether it changed.
   */
  async #push(
    agent: Agent,
    app: string,
    { routes, text: table }: Table,
    world: ClusterView,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { clock, pace } = this.#parts
    const seen = world.servers.get(agent.server)
    const known = seen?.router?.apps[app]
    const last = this.#pushed.get(agent.server)
    const due = !last || last.table !== table || clock.mono() - last.at >= pace.push
    // A router that restarted without the table, or with an older one, gets it at once.
    const forgotten = seen?.router !== undefined && (known?.epoch !== this.#epoch || known.generation < 1)
    if (!due && !forgotten) return false
    const generation = this.#generation
    try {
      const response = await this.#timed(signal, (limit) => agent.setRoutes(this.#next(app), routes, limit))
      this.#note(`routes ${agent.server}`, response.kind === "refused" ? response.because : undefined)
      if (response.kind === "refused") return false
      // Keeping the earlier string avoids a second copy in memory after every repeated push.
      this.#pushed.set(agent.server, { table: last?.table === table ? last.table : table, at: clock.mono() })
      // After startup, most routers already have this table, so no new observation is needed.
      return (last?.table ?? (known && JSON.stringify(known.routes))) !== table
    } catch (error) {
      // Once a table was sent, its outcome is unknown: the next turn supersedes it with a newer generation.
      if (this.#generation > generation) this.#pushed.delete(agent.server)
      this.#noteError(`routes ${agent.server}`, error)
      return true
    }
  }

  #at(server: ServerName, world: ClusterView): { agent: Agent | undefined; seen: Observed | undefined } {
    const fenced = this.#fenced.has(server)
    return { agent: fenced ? this.#parts.agents.get(server) : undefined, seen: world.servers.get(server) }
  }

  /** The fence of the next command; throws when no command may be given. */
  #next(app: string): Fence {
    const forbidden = this.#forbidden()
    if (forbidden) throw new Error(forbidden)
    this.#generation += 1
    return { app, epoch: this.#epoch, generation: this.#generation }
  }

  #timed<T>(signal: AbortSignal, act: (limit: AbortSignal) => Promise<T>): Promise<T> {
    return withTimeout(this.#parts.clock, this.#parts.pace.call, signal, act)
  }

  #noteError(label: string, error: unknown): void {
    this.#note(label, errorText(error))
    if (error instanceof TimeoutError) this.timedOut.add(label)
  }

  #note(label: string, problem: string | undefined): void {
    this.timedOut.delete(label)
    if (problem === undefined) {
      this.problems.delete(label)
      return
    }
    this.problems.set(label, problem)
  }
}

const nothing: readonly Effect[] = []
const none: ReadonlySet<string> = new Set()

/** A test becomes a task on a server that can run it beside the instances. */
function whereItRuns(job: JobSpec, world: ClusterView): JobSpec {
  if (job.kind !== "test" || !job.instance) return job
  const { instance, ...test } = job
  const { id, server, timeout } = job
  return world.servers.get(server)?.runsTests ? { kind: "task", id, server, timeout, instance } : test
}

/** Routes go first; measurements and hooks belong to the application's loop. */
const isHandledElsewhere = ({ kind }: Effect): boolean =>
  kind === "set-routes" || kind === "measure" || kind === "ask-hook"

const isSlow = ({ kind }: Effect): boolean =>
  kind === "stop-instance" ||
  kind === "stop-task" ||
  kind === "run-job" ||
  kind === "apply-group" ||
  kind === "remove-group"

const because = (
  sent: { readonly kind: "done" } | { readonly kind: "refused"; readonly because: string },
): string => (sent.kind === "refused" ? sent.because : "")

function labelOf(effect: Effect): string {
  switch (effect.kind) {
    case "run-job":
      return `job ${effect.job.id}`
    case "stop-task":
      return `stop ${effect.job}`
    case "start-instance":
      return `start ${effect.instance.id}`
    case "release-instance":
      return `release ${effect.instance}`
    case "stop-instance":
      return `stop ${effect.instance}`
    case "apply-group":
      return `start ${effect.group.id}`
    case "remove-group":
      return `stop ${effect.group}`
    case "set-routes":
    case "measure":
    case "ask-hook":
      return effect.kind
    default:
      return unreachable(effect)
  }
}
