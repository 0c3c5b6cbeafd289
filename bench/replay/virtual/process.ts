import { basename, dirname } from "node:path"
import { type Handler, HttpServer } from "./http-server.ts"
import { type Environment, type Files, runProgram } from "./modules.ts"
import { after, elapsed } from "./time.ts"

export type Program = {
  readonly files: Files
  readonly entry: string
  readonly args?: readonly string[]
  /** The time until its instance is healthy, if that is longer than usual. */
  readonly startMs?: number | undefined
  /** Replaces further imports, such as the driver of a database. */
  readonly imports?: (owner: VirtualProcess) => Environment["imports"]
}

const megabyte = 2 ** 20

/** Rounded from the shop under Node. Its heap grows as it warms up, and shrinks at each garbage collection. */
const usual = {
  memory: 24 * megabyte,
  warmMemory: 9 * megabyte,
  warmAfterRequests: 800,
  garbagePerRequest: 16 * 1024,
  maxGarbage: 10 * megabyte,
  startCpuMs: 300,
  idleCpuMsPerSecond: 0.5,
  requestCpuMs: 0.7,
  openFiles: 20,
}
const cpuMsPerReading = 0.5

/** One process of an application. Its code is real; its memory and CPU time are accounted instead of used. */
export class VirtualProcess {
  log = ""
  exitCode: number | undefined
  openFiles: number = usual.openFiles
  connections = 0
  readonly #startedAt = elapsed()
  readonly #onExit: (() => void)[] = []
  #requests = 0
  #allocated = 0
  #garbage = 0
  #collectsAt: number = usual.maxGarbage / 2
  #cpuMs: number = usual.startCpuMs
  #busyUntil = 0

  start({ files, entry, args = [], imports }: Program, env: Readonly<Record<string, string>>): void {
    const setTimeout = (act: () => void, ms: number): void => this.after(Math.max(1, ms), act)
    const setInterval = (act: () => void, ms: number): void =>
      setTimeout(() => {
        setInterval(act, ms)
        act()
      }, ms)
    const print = (line: unknown): void => {
      this.log += `${line instanceof Error ? line.stack : line}\n`
    }
    const process = {
      env,
      argv: ["node", entry, ...args],
      uptime: () => this.#ageMs / 1_000,
      exit: (code: number) => this.exit(code),
      once: () => undefined,
      cpuUsage: (from?: NodeJS.CpuUsage) => this.#spin(from),
      getBuiltinModule: globalThis.process.getBuiltinModule,
    }
    const alloc = (bytes: number): void => {
      this.#allocated += bytes
    }
    const Buffer = { alloc, from: globalThis.Buffer.from }
    const own = imports?.(this)
    runProgram(files, entry, {
      globals: { process, Buffer, setTimeout, setInterval, console: { log: print, error: print } },
      imports: {
        ...own,
        "node:fs": {
          readFileSync: (path: string | URL) => files[String(path).replace("file:///", "")],
          readdirSync: (folder: string) =>
            Object.keys(files).flatMap((path) => (dirname(path) === folder ? [basename(path)] : [])),
          openSync: () => this.openFiles++,
        },
        "node:http": { ...own?.["node:http"], createServer: (handle: Handler) => this.#serve(handle) },
        "node:timers/promises": {
          setTimeout: (ms: number) => this.sleep(Math.max(1, ms)),
        },
      },
    })
  }

  /** Every buffer that the program has allocated counts, because the cases keep them all. */
  get memory(): number {
    const warmth = 1 - Math.exp(-this.#requests / usual.warmAfterRequests)
    return Math.round(usual.memory + warmth * usual.warmMemory + this.#garbage + this.#allocated)
  }

  /** In hundredths of a second, as Linux reports it. */
  get cpuSeconds(): number {
    return Math.floor((this.#cpuMs + (usual.idleCpuMsPerSecond * this.#ageMs) / 1_000) / 10) / 100
  }

  /** Runs `act` after a delay, unless the process has exited by then. */
  after(ms: number, act: () => void): void {
    after(ms, () => this.#whenFree(act))
  }

  /** Never resolves if the process exits first. */
  sleep(ms: number): Promise<void> {
    return new Promise((wake) => this.after(ms, wake))
  }

  onExit(act: () => void): void {
    this.#onExit.push(act)
  }

  exit(code: number): void {
    this.exitCode ??= code
    for (const act of this.#onExit.splice(0)) act()
  }

  get #ageMs(): number {
    return elapsed() - this.#startedAt
  }

  #whenFree(act: () => void): void {
    if (this.exitCode !== undefined) return
    if (this.#busyUntil > elapsed() + 0.001) this.after(this.#busyUntil - elapsed(), act)
    else act()
  }

  /** The cases burn CPU by reading its usage in a loop, so each reading uses some and blocks the process. */
  #spin(from: NodeJS.CpuUsage | undefined): NodeJS.CpuUsage {
    this.#cpuMs += cpuMsPerReading
    this.#busyUntil = Math.max(this.#busyUntil, elapsed()) + cpuMsPerReading
    return { user: 1_000 * this.#cpuMs - (from?.user ?? 0), system: 0 }
  }

  #countRequest(): void {
    this.#requests += 1
    this.#cpuMs += usual.requestCpuMs * (0.5 + Math.random())
    this.#garbage += usual.garbagePerRequest
    if (this.#garbage < this.#collectsAt) return
    this.#garbage = 0
    this.#collectsAt = usual.maxGarbage * (0.2 + 0.8 * Math.random())
  }

  #serve(handle: Handler): HttpServer {
    const counted: Handler = (request, response) => {
      this.#countRequest()
      handle(request, response)
    }
    const server = new HttpServer(counted, (act) => this.#whenFree(act))
    this.onExit(() => server.destroy())
    return server
  }
}
