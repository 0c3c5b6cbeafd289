import { execFile, spawn } from "node:child_process"
import { once } from "node:events"
import { closeSync, existsSync, openSync, readlinkSync, realpathSync } from "node:fs"
import { chmod, mkdir } from "node:fs/promises"
import { dirname, join } from "node:path"
import { buffer } from "node:stream/consumers"
import { setTimeout } from "node:timers/promises"
import { promisify } from "node:util"
import { lowPriority } from "../../agent/jobs/low-priority.ts"
import { readJson, writeAtomically } from "../../lib/atomic-file.ts"
import { bootId } from "../../lib/boot-id.ts"
import { pids } from "../../lib/process-table.ts"
import { become } from "../../providers/compute/accounts.ts"
import { startOf } from "../../providers/compute/proc.ts"
import { launch } from "../../providers/compute/process/launch.ts"
import type { Scripts } from "../engines/scripts.ts"
import { lockStorage } from "../engines/shell.ts"
import { pathWith } from "./programs.ts"
import { logOf } from "./records.ts"
import { type Runtime, type StoredService, scriptFailure, settingsOf, stopGraceMs } from "./runtime.ts"

type ProcessRecord = {
  readonly pid: number
  readonly start: string | undefined
  readonly boot: string | undefined
}

const isRoot = process.getuid?.() === 0
/** initdb refuses a user without a name. Every distribution has this one, and no job or instance runs as it. */
const namedUser = 1

/** Runs a service with a program of this machine. Under root, each service has a user of its own. */
export class ProgramRuntime implements Runtime {
  readonly #service: StoredService
  readonly #program: string
  readonly #scripts: Scripts
  readonly #data: string
  readonly #sockets: string
  readonly #processFile: string

  constructor(service: StoredService, program: string, scripts: Scripts) {
    this.#service = service
    this.#program = program
    this.#scripts = scripts
    this.#data = join(service.folder, "data")
    this.#sockets = join(service.folder, "sockets")
    this.#processFile = join(service.folder, "process.json")
  }

  async create(signal: AbortSignal): Promise<void> {
    await this.#runAloneAs(namedUser, this.#scripts.initialize, signal)
    await this.runAlone(this.#scripts.populate, signal)
  }

  runAlone(code: string, signal: AbortSignal): Promise<void> {
    return this.#runAloneAs(this.#service.record.port, code, signal)
  }

  /** A server that is being filled has no password yet, so the folder of its socket is closed until `start`. */
  async #runAloneAs(user: number, code: string, signal: AbortSignal): Promise<void> {
    await mkdir(this.#sockets, { recursive: true })
    await chmod(this.#sockets, 0o700)
    await chmod(this.#service.folder, 0o711)
    if (isRoot) await promisify(execFile)("chown", ["-hR", `${user}:${user}`, this.#data, this.#sockets])
    await buffer(this.#runAs(user, code, signal))
  }

  async isRunning(): Promise<boolean> {
    return (await this.#pid()) !== undefined
  }

  async start(): Promise<void> {
    this.#killLeftovers()
    // The relay for containers runs as another user.
    await chmod(this.#sockets, 0o755)
    const log = openSync(logOf(this.#service), "a", 0o600)
    try {
      const { child, pid, go } = await launch({
        command: this.#script(`${lockStorage}\n${this.#scripts.serve}`),
        ...{ cwd: this.#data, env: this.#env, before: asUser(this.#service.record.port) },
        stdio: ["ignore", log, log],
        shares: false,
      })
      child.unref()
      const record: ProcessRecord = { pid, start: startOf(pid), boot: bootId() }
      await writeAtomically(this.#processFile, JSON.stringify(record)).catch((error: unknown) => {
        child.kill("SIGKILL")
        throw error
      })
      go()
    } finally {
      closeSync(log)
    }
  }

  async stop(): Promise<void> {
    const pid = await this.#pid()
    if (pid !== undefined) send(pid, this.#scripts.stopSignal)
    for (
      const deadline = performance.now() + stopGraceMs;
      pid !== undefined && (await this.isRunning());
      await setTimeout(50)
    )
      if (performance.now() > deadline) send(pid, "SIGKILL")
    this.#killLeftovers()
  }

  run(code: string, signal: AbortSignal): AsyncIterable<Uint8Array> {
    return this.#runAs(this.#service.record.port, code, signal)
  }

  async attach(code: string): Promise<number> {
    const [file = "", ...args] = [...asUser(this.#service.record.port), "sh", "-c", this.#script(code)]
    const env = { ...this.#env, TERM: process.env.TERM, LANG: "C.UTF-8" }
    // Ctrl-C cancels a query of the client.
    process.on("SIGINT", () => undefined)
    const [exitCode] = await once(spawn(file, args, { cwd: this.#data, env, stdio: "inherit" }), "exit")
    return exitCode ?? 1
  }

  async *#runAs(user: number, code: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    signal.throwIfAborted()
    const [file = "", ...args] = [...asUser(user), ...lowPriority, "sh", "-c", this.#script(code)]
    const child = spawn(file, args, {
      cwd: this.#data,
      env: this.#env,
      detached: true,
      stdio: ["ignore", "pipe", "pipe"],
    })
    await once(child, "spawn")
    const closed = once(child, "close")
    const kill = (): void => void (child.pid && child.exitCode === null && send(-child.pid, "SIGKILL"))
    let errors = ""
    child.stderr.on("data", (chunk: Buffer) => {
      errors = `${errors}${chunk}`.slice(-10_000)
    })
    signal.addEventListener("abort", kill)
    try {
      yield* child.stdout
      const [exitCode] = await closed
      signal.throwIfAborted()
      if (exitCode !== 0) throw scriptFailure(this.#service, errors)
    } finally {
      signal.removeEventListener("abort", kill)
      kill()
    }
  }

  /** The path of a Unix socket may have only 107 bytes, so its folder is reached through a descriptor. */
  #script(code: string): string {
    const args = settingsOf(this.#service).args.map((_, i) => `"$ARGUMENT_${i}"`)
    return `set -e -- ${args.join(" ")}; umask 077; exec 8<../sockets; SOCKETS=/proc/self/fd/8\n${code}`
  }

  get #env(): Readonly<Record<string, string>> {
    const { env, args } = settingsOf(this.#service)
    const { password, port } = this.#service.record
    if (!existsSync(this.#program))
      throw new Error(
        `${this.#program} is no longer installed; install version ${this.#service.storage.software.version} again, or a later one of the same major version`,
      )
    return {
      TZ: "UTC",
      ...env,
      ...Object.fromEntries(args.map((text, i) => [`ARGUMENT_${i}`, text])),
      ...{
        PATH: pathWith(this.#program),
        PROGRAMS: dirname(realpathSync(this.#program)),
        HOME: this.#data,
        TMPDIR: this.#data,
      },
      ...{ PASSWORD: password, BIND: "127.0.0.1", PORT: String(port) },
    }
  }

  async #pid(): Promise<number | undefined> {
    const known = (await readJson(this.#processFile)) as ProcessRecord | undefined
    return known?.start && known.boot === bootId() && startOf(known.pid) === known.start
      ? known.pid
      : undefined
  }

  /** A process of PostgreSQL outlives a killed server until its query ends. */
  #killLeftovers(): void {
    const lock = join(realpathSync(this.#service.folder), "data", "lock")
    for (const pid of pids())
      try {
        if (readlinkSync(`/proc/${pid}/fd/9`) === lock) send(pid, "SIGKILL")
      } catch {
        // The process has no such descriptor, or belongs to another user.
      }
  }
}

const asUser = (id: number): readonly string[] => (isRoot ? become({ uid: id, gid: id }) : [])

function send(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error
  }
}
