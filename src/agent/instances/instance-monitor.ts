import { join } from "node:path"
import { lostExit } from "../../core/instances/lost-exit.ts"
import type { InstanceIntervention } from "../../core/model/interventions.ts"
import type { InstanceSpec } from "../../core/state/effects.ts"
import type { AgentInstance } from "../../ports/agent.ts"
import type { RunningInstance } from "../../ports/compute.ts"
import type { AgentContext } from "../agent-context.ts"
import { Explanations } from "../diagnosis/explanations.ts"
import { subjectOf } from "../diagnosis/remedy.ts"
import { allJobs } from "../jobs/job-commands.ts"
import { LogRetention } from "../logs/log-retention.ts"
import { concerning, RecentKills } from "./instance-interventions.ts"
import { logFields } from "./instance-launcher.ts"
import { memoryExceeded } from "./memory-limit.ts"
import { Probe } from "./probes.ts"
import { WorkerStarts } from "./worker-starts.ts"

type Status = Pick<AgentInstance, "state" | "exit" | "probe" | "misconfigured" | "unresponsive">

const checkIntervalMs = 500
const firstCheckDelayMs = 20
/** A worker is healthy as soon as it runs, while its entrypoint may still be writing files. */
const workerStartUpMs = 60_000

/** Watches the health, memory and logs of instances, even when no control plane is polling. */
export class InstanceMonitor {
  readonly kills: RecentKills
  readonly #context: AgentContext
  readonly #explanations: Explanations
  readonly #logs: LogRetention
  readonly #probes = new Map<string, Probe>()
  /** The exit reasons of instances that were stopped for exceeding their memory. */
  readonly #outOfMemory = new Map<string, string>()
  readonly #workerStarts = new WorkerStarts()
  readonly #stopping = new Set<string>()
  readonly #lost = new Map<string, RunningInstance>()
  readonly #closed = new AbortController()
  #firstCheck: NodeJS.Timeout | undefined

  constructor(context: AgentContext) {
    this.#context = context
    this.kills = new RecentKills(context.clock)
    this.#explanations = new Explanations(context)
    this.#logs = new LogRetention(join(context.dir, "logs"), (id) =>
      allJobs(context).some((job) => job.id === id),
    )
    void this.#checkRegularly()
  }

  /** The provider's instances, without tasks. */
  async list(signal: AbortSignal): Promise<readonly RunningInstance[]> {
    const { compute, tasks, governor } = this.#context
    const listed = (await compute.list(signal, governor.maxReadingAge)).filter(({ id }) => !tasks.has(id))
    for (const { id } of listed) this.#lost.delete(id)
    return [...listed, ...this.#lost.values()]
  }

  async describe(instances: readonly RunningInstance[]): Promise<readonly AgentInstance[]> {
    const appOf = (id: string): string => this.#context.state.spec(id)?.app ?? ""
    await this.#explanations.update(
      instances.map(({ id, state, exit }) => ({
        id,
        state,
        exit,
        ...subjectOf(appOf(id), this.#context.state.spec(id)?.spec.run),
        logSize: this.#logs.endOf(id),
        isUnhealthy: this.#probes.get(id)?.health.ready !== true,
      })),
    )
    return instances.map((instance) => ({
      id: instance.id,
      app: appOf(instance.id),
      address: instance.address,
      startedAt: instance.startedAt,
      memory: instance.memory,
      cpuSeconds: instance.cpuSeconds,
      ...(this.#context.state.spec(instance.id)?.spec.run.health.runs && {
        workingFor: this.#workerStarts.workingFor(instance, this.#context.clock.now()),
      }),
      openFiles: instance.openFiles,
      connections: instance.connections,
      // Elsewhere the log is a copy, whose size says nothing while copying is interrupted.
      logSize: this.#context.compute.runsLocally && this.#logs.endOf(instance.id),
      differences: instance.differences,
      ...warningsField([...(instance.warnings ?? []), ...this.#explanations.warningsOf(instance.id)]),
      ...(this.#explanations.lacksConnections(instance.id) && { lacksConnections: true }),
      ...this.#watch(instance),
    }))
  }

  /** The recent kills, and the refused writes that `describe` has found in the logs of these instances. */
  interventions(instances: readonly RunningInstance[]): readonly InstanceIntervention[] {
    const { state, clock } = this.#context
    const writes = instances.flatMap(({ id }): readonly InstanceIntervention[] => {
      const [known, refused] = [state.spec(id), this.#explanations.refusedWritesOf(id)]
      return known && refused
        ? [{ ...concerning(known), ...refused, cause: "write-refused", lastAt: clock.now() }]
        : []
    })
    return [...this.kills.list(), ...writes]
  }

  /** Includes the members of groups. */
  runningIds(instances: readonly RunningInstance[]): readonly string[] {
    const own = instances.flatMap(({ id, state }) => (state === "running" ? [id] : []))
    return [...own, ...(this.#context.groups?.running ?? [])]
  }

  /** Checks a new instance's health soon after its start, without waiting for the next poll. */
  checkSoon(): void {
    this.#firstCheck ??= setTimeout(() => {
      this.#firstCheck = undefined
      this.#check()
    }, firstCheckDelayMs)
  }

  /** Lists a removed instance as ended, because one that was never healthy would seem not to have started yet. */
  reportLost(id: string): void {
    const { clock, changeSignal } = this.#context
    const exit = lostExit("it was removed from its server")
    const unknown = { address: undefined, memory: undefined, differences: [] }
    this.#lost.set(id, { id, state: "ended", startedAt: clock.now(), exit, ...unknown })
    changeSignal.notify()
  }

  expectExit(id: string): void {
    this.#stopping.add(id)
  }

  forget(id: string): void {
    this.#probes.get(id)?.stop()
    this.#probes.delete(id)
    this.#stopping.delete(id)
    this.#workerStarts.forget(id)
    this.#outOfMemory.delete(id)
    this.#lost.delete(id)
  }

  close(): void {
    this.#closed.abort()
    clearTimeout(this.#firstCheck)
    for (const probe of this.#probes.values()) probe.stop()
  }

  async #checkRegularly(): Promise<void> {
    const { signal } = this.#closed
    for (;;) {
      await this.#context.governor.backgroundClock.sleep(checkIntervalMs, signal)
      if (signal.aborted) return
      this.#check()
    }
  }

  #check(): void {
    const { compute, groups, tasks, clock, governor } = this.#context
    const signal = AbortSignal.timeout(5_000)
    void Promise.all([compute.list(signal, governor.maxReadingAge), groups?.observe(signal)])
      .then(([all]) => {
        for (const instance of all) if (!tasks.has(instance.id)) this.#watch(instance)
        if (!compute.continuesLogs) this.#logs.apply(this.runningIds(all), clock.now())
      })
      .catch(() => undefined)
  }

  /** Starts or stops the instance's probe as needed. */
  #watch(instance: RunningInstance): Status {
    const { state, governor, changeSignal, compute } = this.#context
    const spec = state.spec(instance.id)?.spec
    if (instance.state === "ended" || !spec) return this.#ended(instance)
    // On a virtual machine that boots first, the address is known only after the start.
    if (instance.address === undefined)
      return {
        state: "starting",
        exit: undefined,
        ...this.#explanations.ofProbe(instance.id, instance.waitingFor),
      }
    const probe =
      this.#probes.get(instance.id) ??
      new Probe(
        instance.address,
        spec.run,
        governor.backgroundClock,
        () => changeSignal.notify(),
        async () => compute.healthCommand?.(instance.id),
      )
    this.#probes.set(instance.id, probe)
    this.#enforceMemoryLimit(instance, spec)
    const { ready, everReady, failure, isUnresponsive } = probe.health
    const isWarmingUp =
      spec.run.health.runs && this.#context.clock.now() < instance.startedAt + workerStartUpMs
    if (everReady && !isWarmingUp && (spec.run.privateLayer || spec.run.compose) && !spec.run.isDisposable)
      compute.startedUp?.(instance.id)
    return {
      state: ready ? "ready" : everReady ? "unready" : "starting",
      exit: undefined,
      ...(isUnresponsive && { unresponsive: true }),
      ...this.#explanations.ofProbe(instance.id, failure),
    }
  }

  #ended(instance: RunningInstance): Status {
    const { id, exit } = instance
    const { state, changeSignal, log } = this.#context
    const because = this.#outOfMemory.get(id) ?? this.#explanations.ofExit(instance)
    const probe = this.#probes.get(id)
    if (probe) {
      // A serving instance may be terminating, so its traffic is moved immediately.
      changeSignal.notify()
      probe.stop()
      this.#probes.delete(id)
      const known = state.spec(id)
      if (known && !this.#stopping.has(id))
        log?.warn(
          logFields(known.app, known.spec),
          `an instance exited unexpectedly: ${because ?? exit?.because}`,
        )
    }
    return { state: "ended", exit: exit && because ? { ...exit, because } : exit, probe: undefined }
  }

  /** Stops an instance that exceeds its memory, before its neighbours are harmed. */
  #enforceMemoryLimit({ id, memory }: RunningInstance, spec: InstanceSpec): void {
    const reason = memoryExceeded(memory, spec.run.memory)
    if (reason === undefined || this.#outOfMemory.has(id)) return
    this.#outOfMemory.set(id, reason)
    const app = this.#context.state.spec(id)?.app ?? ""
    this.#context.compute.stop(id, 0, AbortSignal.timeout(10_000)).then(
      () => this.kills.add({ app, spec }, "memory-limit", spec.run.memory),
      // The next check tries again.
      () => this.#outOfMemory.delete(id),
    )
  }
}

export const warningsField = (warnings: readonly string[] = []): Pick<AgentInstance, "warnings"> =>
  warnings.length > 0 ? { warnings } : {}
