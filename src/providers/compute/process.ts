import { closeSync, openSync } from "node:fs"
import { chmod, chown, lstat, mkdir, open, readdir, readFile, rename, rm } from "node:fs/promises"
import { constants } from "node:os"
import { join } from "node:path"
import type { AppName } from "../../core/model/ids.ts"
import type { Difference, Exit } from "../../core/state/events.ts"
import type { Artifacts } from "../../ports/artifacts.ts"
import type { Clock } from "../../ports/clock.ts"
import type { Compute, ComputeSpec, RunningInstance } from "../../ports/compute.ts"
import { nameOf, onDisk } from "../../ports/file-names.ts"
import type { Fence } from "../../ports/router.ts"
import { type Accounts, instanceAccounts } from "./accounts.ts"
import { DataFolders } from "./data-folders.ts"
import { FileChecks } from "./file-checks.ts"
import { FileDrift } from "./file-drift.ts"
import { launch } from "./launch.ts"
import { inspectMachine, type MachineInspection } from "./machine-inspection.ts"
import { refusePodFields } from "./no-pod-fields.ts"
import { PortRange } from "./port-range.ts"
import { processesAtHome, startOf, type Usage, usageByGroup } from "./proc.ts"
import { RunningDrift, type Settled, settledAs } from "./running-drift.ts"

/** The stored record of an instance, from which a new agent finds it again. */
type Record = {
  readonly spec: Omit<ComputeSpec, "secretEnv">
  readonly port: number
  readonly pid: number
  /** The instance's own user id, where it has one. */
  readonly uid?: number | undefined
  readonly start: string | undefined
  readonly startedAt: number
  readonly exit: Exit | undefined
  /** The instance's state after its first minute. */
  readonly settled?: Settled | undefined
}

const driftEvery = 1_000
const usageEvery = 450
const aMinute = 60_000

export type ProcessComputeParts = {
  /** Holds `run/<instance>/` and `logs/<instance>.log`. */
  readonly dir: string
  readonly artifacts: Artifacts
  readonly clock: Clock
  /** The PATH of instances. */
  readonly path: string
  /** The address on which instances listen, passed to them as HOST; absent: loopback, without HOST. */
  readonly host?: string | undefined
  /** How long a new instance may open ports and set itself up, in milliseconds; a minute by default. */
  readonly settling?: number | undefined
}

/** Runs instances as plain processes, each in its own copy of the artifact; they outlive the agent. */
export function processCompute(parts: ProcessComputeParts): Compute {
  return new ProcessCompute(parts)
}

type Looked = {
  readonly running: RunningDrift
  at: number
  found: readonly Difference[]
}

class ProcessCompute implements Compute {
  readonly runsLocally = true
  readonly #parts: ProcessComputeParts
  readonly #known = new Map<string, Record>()
  readonly #files: FileChecks
  readonly #data: DataFolders
  readonly #drift = new Map<string, Looked>()
  #around: { readonly at: number; readonly found: MachineInspection } | undefined
  #usage: { readonly at: number; readonly found: ReadonlyMap<number, Usage> } | undefined
  /** The ends of instances that are child processes of this one. */
  readonly #exits = new Map<string, Promise<void>>()
  readonly #stopping = new Set<string>()
  #loaded: Promise<void> | undefined
  #accounts: Accounts | undefined
  readonly #ports = new PortRange(20_000, 10_000)

  constructor(parts: ProcessComputeParts) {
    this.#parts = parts
    this.#files = new FileChecks(parts.clock)
    this.#data = new DataFolders(join(parts.dir, "data"))
  }

  async start(spec: ComputeSpec, { app }: Fence): Promise<void> {
    refusePodFields(spec.run)
    await this.#load()
    if (this.#known.has(spec.id)) return
    const home = this.#home(spec.id)
    await discard(home)
    try {
      await this.#startIn(home, spec, app)
    } catch (error) {
      await discard(home)
      throw error
    }
  }

  async #startIn(home: string, { secretEnv, ...spec }: ComputeSpec, app: AppName): Promise<void> {
    await mkdir(join(home, "tmp"), { recursive: true })
    await mkdir(join(this.#parts.dir, "logs"), { recursive: true })
    await this.#parts.artifacts.copy(spec.digest, join(home, "app"))
    const uid = this.#accounts?.free(this.#taken((record) => record.uid))
    if (uid !== undefined) {
      await chown(join(home, "tmp"), uid, uid)
      // The instance's user can traverse this folder to the application; other instances cannot.
      await chown(home, 0, uid)
      await chmod(home, 0o710)
    }
    const { data = [] } = spec.run
    const hasGroups = uid !== undefined
    const group =
      data.length === 0
        ? undefined
        : await this.#data.prepare(app, spec.region, data, join(home, "app"), hasGroups)
    const port = await this.#ports.free(
      this.#host,
      this.#taken((record) => record.port),
    )
    const log = openSync(join(this.#parts.dir, "logs", `${spec.id}.log`), "a", 0o600)
    const exitFile = spec.task && openSync(join(home, "exit-code"), "w", 0o600)
    try {
      const { child, pid, go } = await launch({
        command: spec.run.start,
        cwd: join(home, "app"),
        log,
        exitFile,
        before: uid === undefined ? [] : (this.#accounts?.become(uid, group) ?? []),
        shares: group !== undefined,
        env: {
          METRICS_PORT: String(port + 1),
          ...spec.run.env,
          ...secretEnv,
          PATH: this.#parts.path,
          HOME: join(home, "tmp"),
          TMPDIR: join(home, "tmp"),
          PORT: String(port),
          ...(this.#parts.host === undefined ? {} : { HOST: this.#parts.host }),
          IMMUNITY_RELEASE: spec.release,
          IMMUNITY_REGION: spec.region,
          IMMUNITY_INSTANCE: spec.id,
        },
      })
      this.#exits.set(
        spec.id,
        new Promise((resolve) =>
          child.once("exit", (code, signal) => resolve(this.#ended(spec.id, exitOf(code, signal)))),
        ),
      )
      const startedAt = this.#parts.clock.now()
      await this.#remember({ spec, port, pid, uid, start: startOf(pid), startedAt, exit: undefined })
      go()
      this.#usage = undefined
      child.unref()
    } finally {
      closeSync(log)
      if (exitFile !== undefined) closeSync(exitFile)
    }
  }

  async stop(id: string, grace: number, signal: AbortSignal): Promise<void> {
    await this.#load()
    const record = this.#known.get(id)
    if (!record) return
    const home = this.#home(id)
    this.#stopping.add(id)
    if (alive(record)) send(-record.pid, "SIGTERM")
    const deadline = this.#parts.clock.mono() + grace
    const runs = () => alive(record) || processesAtHome(join(home, "tmp")).length > 0
    while (runs() && this.#parts.clock.mono() < deadline && !signal.aborted) await this.#parts.clock.sleep(50)
    if (alive(record)) send(-record.pid, "SIGKILL")
    while (alive(record)) await this.#parts.clock.sleep(20)
    await Promise.race([this.#exits.get(id), this.#parts.clock.sleep(1_000)])
    this.#stopping.delete(id)
    await this.#ended(id, { code: undefined, signal: "SIGTERM", because: "ended as ordered" })
  }

  async list(): Promise<readonly RunningInstance[]> {
    await this.#load()
    // Without instances, the scan of all processes is skipped.
    if (this.#known.size === 0) return []
    const usage = this.#recentUsage()
    return Promise.all(
      [...this.#known.values()].map((record) => this.#describe(record, usage.get(record.pid))),
    )
  }

  /** A scan reads every process of the machine, and rollouts list instances many times per second. */
  #recentUsage(): ReadonlyMap<number, Usage> {
    const at = this.#parts.clock.mono()
    if (!this.#usage || at - this.#usage.at >= usageEvery) this.#usage = { at, found: usageByGroup() }
    return this.#usage.found
  }

  async forget(id: string): Promise<void> {
    this.#known.delete(id)
    this.#drift.delete(id)
    this.#files.forget(id)
    this.#exits.delete(id)
    await discard(this.#home(id))
  }

  async #describe(record: Record, usage: Usage | undefined): Promise<RunningInstance> {
    const { spec } = record
    const running = record.exit === undefined && alive(record)
    if (!running && !record.exit) {
      // The kernel shows the end of a process slightly before its parent receives the exit code.
      await Promise.race([this.#exits.get(spec.id), this.#parts.clock.sleep(1_000)])
      await this.#ended(spec.id, await this.#recordedExit(spec.id))
    }
    return {
      id: spec.id,
      state: running ? "running" : "ended",
      address: this.#address(record.port),
      startedAt: record.startedAt,
      exit: this.#known.get(spec.id)?.exit,
      memory: running ? usage?.memory : undefined,
      cpuSeconds: running ? usage?.cpuSeconds : undefined,
      differences: running && !spec.task ? await this.#differences(record) : [],
    }
  }

  /** The exit of a process that an earlier agent started; only tasks record their exit code. */
  async #recordedExit(id: string): Promise<Exit> {
    const code = await readFile(join(this.#home(id), "exit-code"), "utf8").catch(() => "")
    if (/^\d+\n$/.test(code)) return exitOf(Number(code), null)
    const because = "ended; its agent was restarted since it began, so its exit code is not known"
    return { code: undefined, signal: undefined, because }
  }

  async #differences(record: Record): Promise<readonly Difference[]> {
    const { id, digest, run } = record.spec
    const known = this.#drift.get(id) ?? {
      running: new RunningDrift(),
      at: Number.NEGATIVE_INFINITY,
      found: [],
    }
    this.#drift.set(id, known)
    if (this.#parts.clock.mono() - known.at >= driftEvery) {
      known.at = this.#parts.clock.mono()
      known.found = await this.#sinceSettled(record, known.running).catch(() => known.found)
    }
    const files = await this.#files.differences(
      id,
      async () =>
        new FileDrift(join(this.#home(id), "app"), await this.#parts.artifacts.manifest(digest), run.data),
    )
    return [...files, ...known.found]
  }

  /** Without a user of its own, an instance cannot be told apart from other processes. */
  async #sinceSettled(record: Record, drift: RunningDrift): Promise<readonly Difference[]> {
    const { pid, uid, startedAt, spec } = record
    if (uid === undefined) return []
    const { clock, settling = aMinute } = this.#parts
    if (!this.#around || clock.mono() - this.#around.at >= driftEvery)
      this.#around = { at: clock.mono(), found: inspectMachine(this.#taken((known) => known.uid)) }
    const { found } = this.#around
    const running = { pid, uid, startedAt, home: join(this.#home(spec.id), "tmp") }
    const hasSettled = clock.now() >= startedAt + settling
    const settled = (hasSettled && record.settled) || settledAs(running, found)
    if (hasSettled && !record.settled) await this.#remember({ ...record, settled })
    return drift.differences(running, settled, found)
  }

  /** Ends all processes that the instance left behind, too. */
  async #ended(id: string, exit: Exit): Promise<void> {
    const record = this.#known.get(id)
    if (!record) return
    // On a regular stop, a shell ends before its child processes, which still have their grace period.
    if (!this.#stopping.has(id))
      for (const pid of processesAtHome(join(this.#home(id), "tmp"))) send(pid, "SIGKILL")
    if (record.exit) return
    // The folder may be removed already; the exit is known in memory all the same.
    await this.#remember({ ...record, exit }).catch(() => undefined)
  }

  async #remember(record: Record): Promise<void> {
    this.#known.set(record.spec.id, record)
    const file = join(this.#home(record.spec.id), "instance.json")
    const temporary = `${file}.new`
    const handle = await open(temporary, "w", 0o600)
    try {
      await handle.writeFile(JSON.stringify(record))
      await handle.sync()
    } finally {
      await handle.close()
    }
    await rename(temporary, file)
  }

  #load(): Promise<void> {
    this.#loaded ??= this.#findAgain()
    return this.#loaded
  }

  async #findAgain(): Promise<void> {
    const folder = join(this.#parts.dir, "run")
    await mkdir(folder, { recursive: true, mode: 0o711 })
    this.#accounts = instanceAccounts(folder)
    const names = await readdir(folder)
    for (const name of names) {
      const text = await readFile(join(this.#home(name), "instance.json"), "utf8").catch(() => undefined)
      // A folder without a record was never started: a crash came first, and the order will be repeated.
      if (text === undefined) await discard(this.#home(name))
      else this.#known.set(name, JSON.parse(text) as Record)
    }
  }

  #taken(what: (record: Record) => number | undefined): ReadonlySet<number> {
    const running = [...this.#known.values()].filter((record) => !record.exit)
    return new Set(running.map(what).filter((value) => value !== undefined))
  }

  get #host(): string {
    return this.#parts.host ?? "127.0.0.1"
  }

  #address(port: number): string {
    return this.#host.includes(":") ? `[${this.#host}]:${port}` : `${this.#host}:${port}`
  }

  #home(id: string): string {
    if (!/^[a-z0-9][a-z0-9-]{0,150}$/.test(id)) throw new Error(`${id} is not an instance id`)
    return join(this.#parts.dir, "run", id)
  }
}

/** A shell reports a signal as 128 plus its number. */
function exitOf(code: number | null, signal: NodeJS.Signals | null): Exit {
  const name = Object.entries(constants.signals).find(([, number]) => number + 128 === code)?.[0]
  const by = signal ?? name
  if (by) return { code: undefined, signal: by, because: `ended by ${by}` }
  return { code: code ?? undefined, signal: undefined, because: `ended with exit code ${code}` }
}

/** The pid alone may belong to another process by now. */
const alive = (record: Record): boolean => record.start !== undefined && startOf(record.pid) === record.start

/** A negative pid addresses the whole process group. */
function send(pid: number, signal: NodeJS.Signals): void {
  if (Math.abs(pid) <= 1) return
  try {
    process.kill(pid, signal)
  } catch {
    // The process has already ended.
  }
}

/** Removes a tree whose folders are read-only. */
async function discard(folder: string): Promise<void> {
  const open = async (path: string): Promise<void> => {
    const found = await lstat(onDisk(path)).catch(() => undefined)
    if (!found?.isDirectory()) return
    await chmod(onDisk(path), 0o700)
    for (const name of await readdir(onDisk(path), { encoding: "buffer" }))
      await open(join(path, nameOf(name)))
  }
  await open(folder).catch(() => undefined)
  await rm(folder, { recursive: true, force: true })
}
