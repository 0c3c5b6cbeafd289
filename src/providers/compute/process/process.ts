import { closeSync, openSync } from "node:fs"
import { chmod, chown, mkdir, readdir, readFile } from "node:fs/promises"
import { constants } from "node:os"
import { join } from "node:path"
import { lostTo } from "../../../core/instances/lost-exit.ts"
import type { AppName } from "../../../core/model/ids.ts"
import { nodeVariable } from "../../../core/model/node-variable.ts"
import type { Difference, Exit } from "../../../core/state/events.ts"
import { writeAtomically } from "../../../lib/atomic-file.ts"
import { discard } from "../../../lib/file-trees.ts"
import { PortRange } from "../../../lib/port-range.ts"
import { withReleaseTools } from "../../../lib/release-tools.ts"
import type { Artifacts, SharedCopies } from "../../../ports/artifacts.ts"
import type { Clock } from "../../../ports/clock.ts"
import type {
  Compute,
  ComputeSpec,
  InstanceSockets,
  RunningInstance,
  TaskStreams,
} from "../../../ports/compute.ts"
import type { NodeRuntimes } from "../../../ports/node-runtimes.ts"
import type { Fence } from "../../../ports/router.ts"
import { type Account, become, freeAccountId, type Isolation, isolationIn } from "../accounts.ts"
import { DataFolders } from "../data-folders.ts"
import { DescriptorMeter } from "../descriptor-meter.ts"
import { makeWritable, writableFolders } from "../instance-folders.ts"
import { inspectMachine, listenersOf, type MachineInspection } from "../machine-inspection.ts"
import { MemoryMeter } from "../memory-meter.ts"
import { refusePodFields } from "../no-pod-fields.ts"
import { proportionalBytes, startOf, type Usage, usageByGroup } from "../proc.ts"
import { CachedScan } from "./cached-scan.ts"
import { FileChecks } from "./file-checks.ts"
import { FileDrift } from "./file-drift.ts"
import { InstanceProcesses, isAlive, type Leader, pidScope } from "./instance-processes.ts"
import { type LaunchSpec, launch } from "./launch.ts"
import { launchAttached } from "./process-streams.ts"
import { RunningDrift, type Settled, settledAs } from "./running-drift.ts"
import { driftInterval, usageInterval } from "./scan-intervals.ts"

/** The stored record of an instance, from which a new agent finds it again. */
type Record = Leader & {
  readonly spec: Omit<ComputeSpec, "secretEnv">
  readonly port: number
  /** The id of the instance's own group, where it has one, and of its user unless there is a `dataOwner`. */
  readonly uid?: number | undefined
  readonly dataOwner?: number | undefined
  /** The instances with which it shares files. */
  readonly sharing?: string | undefined
  readonly warnings?: readonly string[] | undefined
  readonly startedAt: number
  readonly exit: Exit | undefined
  /** The instance's state after its first minute. */
  readonly settled?: Settled | undefined
}

const aMinute = 60_000

export type ProcessComputeParts = {
  /** Holds `run/<instance>/` and `logs/<instance>.log`. */
  readonly dir: string
  readonly artifacts: Artifacts & SharedCopies
  readonly clock: Clock
  /** The PATH of instances whose release names no Node. */
  readonly path: string
  readonly runtimes?: NodeRuntimes | undefined
  /** The address on which instances listen, passed to them as HOST; absent: loopback, without HOST. */
  readonly host?: string | undefined
  /** How long a new instance may open ports and set itself up, in milliseconds; a minute by default. */
  readonly settling?: number | undefined
}

/** Runs instances as plain processes, each in its own copy of the artifact; they outlive the agent. */
export function processCompute(parts: ProcessComputeParts): Compute {
  return new ProcessCompute(parts)
}

type Inspection = {
  readonly running: RunningDrift
  at: number
  found: readonly Difference[]
  /** The modified files that later copies no longer share. */
  unshared?: string
}

class ProcessCompute implements Compute {
  readonly runsLocally = true
  readonly #parts: ProcessComputeParts
  readonly #known = new Map<string, Record>()
  readonly #files: FileChecks
  readonly #data: DataFolders
  readonly #streams = new Map<string, TaskStreams>()
  readonly #drift = new Map<string, Inspection>()
  readonly #machine: CachedScan<MachineInspection>
  readonly #usage: CachedScan<ReadonlyMap<number, Usage>>
  readonly #memory: MemoryMeter
  readonly #descriptors: DescriptorMeter
  /** The ends of instances that are child processes of this one. */
  readonly #exits = new Map<string, Promise<Exit>>()
  /** The instances among them that have not exited. */
  readonly #children = new Set<string>()
  /** The processes of instances that are being stopped. */
  readonly #stopping = new Map<string, InstanceProcesses>()
  readonly #killed = new Set<string>()
  /** Shared files that were found intact, by sharing group. */
  readonly #verified = new Map<string | undefined, Map<bigint, string>>()
  #pruneTimer: NodeJS.Timeout | undefined
  #loaded: Promise<void> | undefined
  #isolation: Isolation = { hasAccounts: false }
  readonly #ports = new PortRange(20_000, 10_000)

  constructor(parts: ProcessComputeParts) {
    this.#parts = parts
    this.#machine = new CachedScan(parts.clock, () => driftInterval(this.#known.size))
    this.#usage = new CachedScan(parts.clock, () =>
      usageInterval([...this.#known.values()].map(({ spec }) => spec.run)),
    )
    this.#memory = new MemoryMeter(parts.clock, (pid) => proportionalBytes(pid, ["Pss"]))
    this.#descriptors = new DescriptorMeter(parts.clock)
    this.#files = new FileChecks(parts.clock, () => driftInterval(this.#known.size))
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

  async #prepare(
    home: string,
    { digest, region, run }: ComputeSpec,
    app: AppName,
  ): Promise<Pick<Record, "uid" | "dataOwner" | "sharing" | "warnings">> {
    const { hasAccounts } = this.#isolation
    const { data = [], writable = [] } = run
    const [root, sharing] = [join(home, "app"), `${app}+${region}`]
    await mkdir(join(home, "tmp"), { recursive: true })
    if (hasAccounts) await chmod(home, 0o710)
    await this.#parts.artifacts.copyShared(digest, root, sharing, [...data, ...writable])
    const taken = this.#taken((record) => record.uid)
    const shared =
      data.length === 0
        ? undefined
        : await this.#data.prepare(app, region, data, root, hasAccounts, taken, run.storedAs)
    const ids = { uid: hasAccounts ? freeAccountId(taken, home) : undefined, dataOwner: shared?.owner }
    const account = accountOf(ids)
    for (const folder of writableFolders(run)) await makeWritable(root, folder, account)
    if (account) {
      await chown(join(home, "tmp"), account.uid, account.gid)
      // The instance's group can traverse this folder to the application; other instances cannot.
      await chown(home, 0, account.gid)
    }
    return { ...ids, sharing, warnings: shared?.warnings }
  }

  async #startIn(home: string, { secretEnv, ...spec }: ComputeSpec, app: AppName): Promise<void> {
    await mkdir(join(this.#parts.dir, "logs"), { recursive: true })
    const version = spec.run.env[nodeVariable]
    const runtime = version === undefined ? undefined : await this.#parts.runtimes?.forRelease(version)
    const prepared = await this.#prepare(home, spec, app)
    const account = accountOf(prepared)
    const port = await this.#ports.free(
      this.#host,
      this.#taken((record) => record.port),
    )
    const log = openSync(join(this.#parts.dir, "logs", `${spec.id}.log`), "a", 0o600)
    const exitFile = spec.task && openSync(join(home, "exit-code"), "w", 0o600)
    try {
      const launchSpec: LaunchSpec = {
        command: withReleaseTools(spec.run.start, join(home, "app")),
        cwd: join(home, "app"),
        stdio: ["ignore", log, log],
        exitFile,
        before: account ? become(account) : [],
        shares: prepared.dataOwner !== undefined,
        env: {
          METRICS_PORT: String(port + 1),
          ...spec.run.env,
          ...secretEnv,
          PATH: runtime?.path ?? this.#parts.path,
          HOME: join(home, "tmp"),
          TMPDIR: join(home, "tmp"),
          PORT: String(port),
          ...(this.#parts.host === undefined ? {} : { HOST: this.#parts.host }),
          IMMUNITY_RELEASE: spec.release,
          IMMUNITY_REGION: spec.region,
          IMMUNITY_INSTANCE: spec.id,
        },
      }
      const attached = spec.session && (await launchAttached(launchSpec, spec.session, home, account))
      if (attached) this.#streams.set(spec.id, attached.streams)
      const { child, pid, go } = attached ?? (await launch(launchSpec))
      const exited = new Promise<Exit>((resolve) =>
        child.once("exit", (code, signal) => resolve(exitOf(code, signal))),
      )
      this.#children.add(spec.id)
      child.once("exit", () => this.#children.delete(spec.id))
      this.#exits.set(
        spec.id,
        exited.then((exit) => this.#ended(spec.id, exit).then(() => exit)),
      )
      const startedAt = this.#parts.clock.now()
      await this.#remember({
        spec,
        port,
        pid,
        ...prepared,
        ...(runtime?.warning && { warnings: [...(prepared.warnings ?? []), runtime.warning] }),
        start: startOf(pid),
        scope: pidScope(),
        startedAt,
        exit: undefined,
      })
      go()
      this.#usage.clear()
      child.unref()
    } finally {
      closeSync(log)
      if (exitFile !== undefined) closeSync(exitFile)
    }
  }

  streams(id: string): TaskStreams | undefined {
    return this.#streams.get(id)
  }

  async stop(id: string, grace: number, signal: AbortSignal): Promise<void> {
    await this.#load()
    const record = this.#known.get(id)
    if (!record) return
    const { clock } = this.#parts
    const processes = this.#stopping.get(id) ?? this.#processesOf(record)
    this.#stopping.set(id, processes)
    processes.terminate()
    const deadline = clock.mono() + grace
    const runs = (): boolean => isAlive(record) || processes.find().length > 0
    while (runs() && clock.mono() < deadline && !signal.aborted) await clock.sleep(50)
    if (grace > 0 && runs()) this.#killed.add(id)
    while (processes.kill()) await clock.sleep(20)
    const exit = await Promise.race([this.#exits.get(id), clock.sleep(1_000)])
    this.#stopping.delete(id)
    await this.#ended(id, exit ?? { code: undefined, signal: "SIGTERM", because: "stopped on request" })
  }

  wasKilled(id: string): boolean {
    return this.#killed.has(id)
  }

  /** Once an exit is recorded, the session is empty and its id may be reused. */
  #processesOf(record: Record): InstanceProcesses {
    const leader = record.exit ? { ...record, scope: undefined } : record
    return new InstanceProcesses(leader, this.#home(record.spec.id), record.uid)
  }

  async listeners(id: string): Promise<InstanceSockets | undefined> {
    const record = this.#known.get(id)
    if (!record || record.exit) return undefined
    return { host: this.#host, port: record.port, listeners: listenersOf(this.#processesOf(record).find()) }
  }

  warnings(): readonly string[] {
    return this.#isolation.warning === undefined ? [] : [this.#isolation.warning]
  }

  async list(): Promise<readonly RunningInstance[]> {
    await this.#load()
    // Without instances, the scan of all processes is skipped.
    if (this.#known.size === 0) return []
    const usage = this.#usage.get(() =>
      usageByGroup(new Set([...this.#known.values()].map(({ pid }) => pid)), this.#memory),
    )
    void this.#descriptors.refresh(() =>
      [...this.#known.values()].flatMap(({ spec, pid, exit }) => {
        const used = exit || spec.task ? undefined : usage.get(pid)
        return used ? [{ id: spec.id, pids: used.pids, cpuSeconds: used.cpuSeconds }] : []
      }),
    )
    return Promise.all(
      [...this.#known.values()].map((record) => this.#describe(record, usage.get(record.pid))),
    )
  }

  async forget(id: string): Promise<void> {
    this.#verified.get(this.#known.get(id)?.sharing)?.clear()
    this.#known.delete(id)
    this.#drift.delete(id)
    this.#files.forget(id)
    this.#exits.delete(id)
    this.#killed.delete(id)
    this.#streams.delete(id)
    await discard(this.#home(id))
    // Delayed, so that a replacement, or the instances that follow a release command, can reuse the files.
    this.#pruneTimer ??= setTimeout(() => {
      this.#pruneTimer = undefined
      this.#parts.artifacts.pruneShared().catch(() => undefined)
    }, aMinute).unref()
  }

  async #describe(record: Record, usage: Usage | undefined): Promise<RunningInstance> {
    const { spec } = record
    const running = record.exit === undefined && (this.#stopping.has(spec.id) || this.#isAlive(record))
    if (!running && !record.exit) {
      // The kernel shows the end of a process slightly before its parent receives the exit code.
      await Promise.race([this.#exits.get(spec.id), this.#parts.clock.sleep(1_000)])
      const isFromEarlierBoot = record.scope !== undefined && record.scope !== pidScope()
      await this.#ended(spec.id, isFromEarlierBoot ? lostTo.reboot : await this.#recordedExit(spec.id))
    }
    const descriptors = running ? this.#descriptors.countsOf(spec.id) : undefined
    return {
      id: spec.id,
      state: running ? "running" : "ended",
      address: this.#address(record.port),
      startedAt: record.startedAt,
      exit: this.#known.get(spec.id)?.exit,
      memory: running ? usage?.memory : undefined,
      cpuSeconds: running ? usage?.cpuSeconds : undefined,
      openFiles: descriptors?.openFiles,
      connections: descriptors?.connections,
      differences: running && !spec.task ? await this.#differences(record) : [],
      warnings: record.warnings,
    }
  }

  /** A child process reports its own exit, so only the instances of an earlier agent need a look at /proc. */
  #isAlive(record: Record): boolean {
    return this.#children.has(record.spec.id) || isAlive(record)
  }

  /** The exit of a process that an earlier agent started; only tasks record their exit code. */
  async #recordedExit(id: string): Promise<Exit> {
    const code = await readFile(join(this.#home(id), "exit-code"), "utf8").catch(() => "")
    if (/^\d+\n$/.test(code)) return exitOf(Number(code), null)
    const because = "exited with an unknown code because its agent was restarted"
    return { code: undefined, signal: undefined, because }
  }

  async #differences(record: Record): Promise<readonly Difference[]> {
    const { id, digest, run } = record.spec
    const known: Inspection = this.#drift.get(id) ?? {
      running: new RunningDrift(new InstanceProcesses(record, this.#home(id))),
      at: Number.NEGATIVE_INFINITY,
      found: [],
    }
    this.#drift.set(id, known)
    if (this.#parts.clock.mono() - known.at >= driftInterval(this.#known.size)) {
      known.at = this.#parts.clock.mono()
      known.found = await this.#sinceSettled(record, known.running).catch(() => known.found)
    }
    const { artifacts } = this.#parts
    const files = await this.#files.differences(id, async () => {
      const verified = this.#verified.get(record.sharing) ?? new Map<bigint, string>()
      this.#verified.set(record.sharing, verified)
      const written = [...(run.data ?? []), ...(run.writable ?? [])]
      return new FileDrift(join(this.#home(id), "app"), await artifacts.manifest(digest), written, verified)
    })
    const changed = files.flatMap(({ path, what }) => (what === "changed" ? [path] : []))
    if (record.sharing !== undefined && changed.join() !== (known.unshared ?? "")) {
      await artifacts.unshare(digest, record.sharing, changed).catch(() => undefined)
      known.unshared = changed.join()
    }
    return [...files, ...known.found]
  }

  /** Without a user of its own, an instance cannot be told apart from other processes. */
  async #sinceSettled(record: Record, drift: RunningDrift): Promise<readonly Difference[]> {
    const { pid, port, startedAt } = record
    const account = accountOf(record)
    if (!account) return []
    const { clock, settling = aMinute } = this.#parts
    const found = this.#machine.get(() =>
      inspectMachine(
        new Set([...this.#taken(({ uid }) => uid), ...this.#taken(({ dataOwner }) => dataOwner)]),
      ),
    )
    const running = { pid, port, startedAt, ...account }
    const hasSettled = clock.now() >= startedAt + settling
    const settled = (hasSettled && record.settled) || settledAs(running, found)
    if (hasSettled && !record.settled) await this.#remember({ ...record, settled })
    return drift.differences(running, settled, found)
  }

  /** Stops all processes that the instance left behind, too. */
  async #ended(id: string, exit: Exit): Promise<void> {
    const record = this.#known.get(id)
    // On a regular stop, a shell ends before its child processes, which still have their grace period.
    if (!record || record.exit || this.#stopping.has(id)) return
    this.#processesOf(record).kill()
    // The folder may be removed already; the exit is known in memory all the same.
    await this.#remember({ ...record, exit }).catch(() => undefined)
  }

  async #remember(record: Record): Promise<void> {
    this.#known.set(record.spec.id, record)
    const file = join(this.#home(record.spec.id), "instance.json")
    await writeAtomically(file, JSON.stringify(record), { sync: "file" })
  }

  #load(): Promise<void> {
    this.#loaded ??= this.#findAgain()
    return this.#loaded
  }

  async #findAgain(): Promise<void> {
    const folder = join(this.#parts.dir, "run")
    await mkdir(folder, { recursive: true, mode: 0o711 })
    this.#isolation = isolationIn(folder)
    const names = await readdir(folder)
    for (const name of names) {
      const text = await readFile(join(this.#home(name), "instance.json"), "utf8").catch(() => undefined)
      // A folder without a record was never started: a crash came first, and the command will be repeated.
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
  if (by) return { code: undefined, signal: by, because: `killed by ${by}` }
  return { code: code ?? undefined, signal: undefined, because: `exited with code ${code}` }
}

const accountOf = ({ uid, dataOwner }: Pick<Record, "uid" | "dataOwner">): Account | undefined =>
  uid === undefined ? undefined : { uid: dataOwner ?? uid, gid: uid }
