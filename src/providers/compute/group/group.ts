import { join } from "node:path"
import { lostExit, lostTo } from "../../../core/instances/lost-exit.ts"
import { endedMember, type MemberFacts, nextStartStep } from "../../../core/model/compose/start-order.ts"
import type { Duration } from "../../../core/model/time.ts"
import type { Exit } from "../../../core/state/events.ts"
import { errorText } from "../../../lib/error-text.ts"
import { SerialQueue } from "../../../lib/serial-queue.ts"
import type { Container } from "../../../ports/containers.ts"
import { StartRefused } from "../../../ports/group-engine.ts"
import type { HealthCommands } from "../docker/health-commands.ts"
import type { GroupParts } from "./create.ts"
import { MemberHealth } from "./health.ts"
import { GroupLog } from "./logs.ts"
import type { GroupRecord, Member } from "./records.ts"

export type GroupContext = Pick<GroupParts, "dir" | "containers" | "engine" | "clock"> & {
  readonly healthCommands: HealthCommands
  readonly save: (record: GroupRecord) => Promise<void>
  /** Runs a command that changes the engine's list of containers. */
  readonly change: <T>(act: () => Promise<T>) => Promise<T>
  /** Why the group may not start yet. */
  readonly reasonToWait: (record: GroupRecord) => string | undefined
  /** Connects workers and tasks to the groups of their release that are ready. */
  readonly connectVisitors: (signal: AbortSignal) => Promise<void>
}

/** By the member's name. A container that is missing has no entry. */
export type Seen = ReadonlyMap<string, Container>

const pollInterval: Duration = 200
const engineTimeout: Duration = 120_000
/** For the rest of a group that has failed, or that was only started for its migration. It has no requests to finish. */
const shortGrace: Duration = 2_000
const restartDelay = (failures: number): Duration => Math.min(250 * 2 ** failures, 8_000)

/** Starts the containers of one group in their order, and ends all of them when one has ended. */
export class Group {
  record: GroupRecord
  /** What its start is waiting for. `name`: the container that is not healthy. */
  waiting: { readonly because: string; readonly name?: string } | undefined
  wasKilled = false
  readonly #context: GroupContext
  readonly #health: MemberHealth
  readonly #log: GroupLog | undefined
  readonly #failures = new Map<string, { readonly count: number; readonly notBefore: number }>()
  /** A stop must not overtake a start. */
  readonly #steps = new SerialQueue()
  readonly #saves = new SerialQueue()
  readonly #closed = new AbortController()
  #ending: Promise<void> | undefined

  constructor(record: GroupRecord, context: GroupContext) {
    this.record = record
    this.#context = context
    this.#health = new MemberHealth(context.healthCommands, context.clock)
    const file = join(context.dir, "logs", `${record.about.instance}.log`)
    this.#log = record.hasSession ? undefined : new GroupLog(file, record.members.length > 1, context)
  }

  /** Resolves when it no longer starts. A failure of the engine only delays it. */
  async startUp(): Promise<void> {
    const { signal } = this.#closed
    while (this.record.phase === "starting" && !this.record.end && !signal.aborted) {
      await this.#steps
        .run(() => this.#step(AbortSignal.timeout(engineTimeout)))
        .catch((error: unknown) => {
          this.waiting = { because: `the container engine has failed: ${errorText(error)}` }
        })
      await this.#context.clock.sleep(pollInterval, signal)
    }
  }

  async #step(signal: AbortSignal): Promise<void> {
    const { members, kind, end } = this.record
    const because = this.#context.reasonToWait(this.record)
    if (because) this.waiting = { because }
    if (end || because) return
    const seen = await this.#inspect(signal)
    const step = nextStartStep(members, (name) => this.#factsOf(name, seen))
    if (step.kind === "start") return this.#start(step.names, seen, signal)
    if (step.kind === "fail") return this.#fail(step.name, seen)
    if (step.kind === "wait") {
      this.waiting = { name: step.name, because: this.#about(step.name, step.because) }
      return
    }
    if (kind === "start" || kind === "command")
      return this.#end({ code: 0, signal: undefined, because: "exited with code 0" })
    await this.update({ phase: "ready", wasReady: true })
    await this.#context.connectVisitors(signal)
  }

  async #start(names: readonly string[], seen: Seen, signal: AbortSignal): Promise<void> {
    const { engine, clock, change, connectVisitors } = this.#context
    if (this.record.kind === "worker" || this.record.kind === "command") await connectVisitors(signal)
    for (const { name, container } of this.record.members.filter((member) => names.includes(member.name))) {
      const found = seen.get(name)
      if (found?.state === "ended") {
        const { count = 0, notBefore = 0 } = this.#failures.get(name) ?? {}
        this.waiting = {
          name,
          because: this.#about(name, `it ${exitOf(found).because}, and is started again`),
        }
        if (clock.mono() < notBefore) continue
        this.#failures.set(name, { count: count + 1, notBefore: clock.mono() + restartDelay(count) })
      }
      try {
        await change(() => engine.start(container, signal))
      } catch (error) {
        if (!(error instanceof StartRefused)) throw error
        const because = `${this.#subject(name)}could not be started: ${error.message}`
        return this.#end({ code: undefined, signal: undefined, because }, name)
      }
    }
  }

  #factsOf(name: string, seen: Seen): MemberFacts {
    const [container, member] = [seen.get(name), this.record.members.find((one) => one.name === name)]
    if (!container || !member) return { state: "missing" }
    if (container.state === "created") return { state: "created" }
    if (container.state === "running")
      return { state: "running", problem: this.#health.problemOf(member, container, false) }
    return {
      state: "ended",
      hasSucceeded: container.exitCode === 0,
      failures: this.#failures.get(name)?.count ?? 0,
    }
  }

  /** Why a group that has been ready is not healthy. */
  problemIn(seen: Seen): { readonly name: string; readonly because: string } | undefined {
    const problems = this.record.members.flatMap((member) => {
      const container = seen.get(member.name)
      const problem = container?.state === "running" && this.#health.problemOf(member, container, true)
      return problem ? { name: member.name, because: this.#about(member.name, problem) } : []
    })
    return problems[0]
  }

  /** Takes note of the engine's list, which may be out of date. `isAlive` looks at the processes instead. */
  observe(seen: Seen, isAlive: (container: Container) => boolean): void {
    const { phase, members, end } = this.record
    if (end && this.#mayRun) return void this.#finish(shortGrace)
    if (phase !== "ready") return
    this.#follow(seen)
    const isRunning = (name: string): boolean => {
      const container = seen.get(name)
      return container?.state === "running" && isAlive(container)
    }
    if (endedMember(members, isRunning) === undefined || this.#ending) return
    this.#ending = this.#steps
      .run(async () => {
        const current = await this.#inspect(AbortSignal.timeout(engineTimeout))
        const name = endedMember(members, (one) => current.get(one)?.state === "running")
        if (name !== undefined && !this.record.end) await this.#fail(name, current)
      })
      .catch(() => undefined)
      .finally(() => (this.#ending = undefined))
  }

  /** Resolves when no container runs. */
  async stop(grace: Duration): Promise<void> {
    const exit: Exit = { code: undefined, signal: undefined, because: "stopped on request" }
    await this.#steps.run(async () => {
      if (!this.record.end) await this.update({ end: { exit } }).catch(() => undefined)
      if (this.#mayRun) await this.#stopAll(grace)
    })
  }

  #fail(name: string, seen: Seen): Promise<void> {
    const container = seen.get(name)
    const exit: Exit = container ? exitOf(container) : lostExit("was removed")
    const isStart = this.record.phase === "starting" && this.record.members.length > 1
    const hint =
      isStart && exit.code === 0 && !exit.lost
        ? "; if it is meant to finish, give it once: true in immunity.yaml"
        : ""
    // A task that ends with 0 has succeeded, which a group that has not started has not.
    const code = this.record.kind === "start" ? exit.code || 1 : exit.code
    return this.#end({ ...exit, code, because: this.#subject(name) + exit.because + hint }, name)
  }

  /** The group counts as ended only once nothing of it can write. */
  async #end(exit: Exit, name?: string): Promise<void> {
    this.waiting = { because: exit.because }
    // A full disk must not keep a group running.
    await this.update({ end: { exit, name } }).catch(() => undefined)
    await this.#stopAll(shortGrace)
  }

  #finish(grace: Duration): Promise<void> {
    this.#ending ??= this.stop(grace)
      .catch(() => undefined)
      .finally(() => (this.#ending = undefined))
    return this.#ending
  }

  async #stopAll(grace: Duration): Promise<void> {
    const { containers, change } = this.#context
    const signal = AbortSignal.timeout(grace + engineTimeout)
    const seen = await this.#inspect(signal)
    const stop = async ({ name, container, stopGrace = grace }: Member): Promise<void> => {
      if (seen.get(name)?.state !== "running") return
      await change(() => containers.stop(container, Math.min(grace, stopGrace), signal))
      if (grace > 0 && (await containers.find(container, signal))?.exitCode === 137) this.wasKilled = true
    }
    await Promise.all(this.record.members.map(stop))
    await this.#log?.copied()
    await this.update({ phase: "ended" }).catch(() => undefined)
  }

  async #inspect(signal: AbortSignal): Promise<Seen> {
    const seen = new Map<string, Container>()
    for (const { name, container } of this.record.members) {
      const found = await this.#context.containers.find(container, signal)
      if (found) seen.set(name, found)
    }
    this.#follow(seen)
    return seen
  }

  #follow(seen: Seen): void {
    for (const [name, container] of seen)
      if (container.state !== "created") this.#log?.follow(name, container)
  }

  #subject(name: string): string {
    return this.record.kind === "command" ? "" : `its container ${name} `
  }

  #about(name: string, clause: string): string {
    return `its container ${name} is not healthy: ${clause}`
  }

  get #mayRun(): boolean {
    return this.record.phase === "starting" || this.record.phase === "ready"
  }

  update(change: Partial<GroupRecord>): Promise<void> {
    this.record = { ...this.record, ...change }
    return this.#saves.run(async () =>
      this.#closed.signal.aborted ? undefined : this.#context.save(this.record),
    )
  }

  /** Its record is not saved again afterwards. */
  async close(): Promise<void> {
    this.#closed.abort()
    this.#log?.close()
    await this.#saves.idle()
  }
}

/** `because` continues the container's name. */
function exitOf({ exitCode: code, outOfMemory, memoryLimit, endedBy }: Container): Exit {
  if (endedBy) return { ...lostTo[endedBy], code }
  const limit = memoryLimit === undefined ? "" : ` at its limit of ${Math.round(memoryLimit / 1024 ** 2)} MB`
  if (outOfMemory) return { code, signal: "SIGKILL", because: `ran out of memory${limit}` }
  return code === 137
    ? { code, signal: "SIGKILL", because: "was killed by SIGKILL, perhaps for lack of memory" }
    : { code, signal: undefined, because: `exited with code ${code}` }
}
