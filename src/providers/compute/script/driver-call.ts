import { spawn } from "node:child_process"
import { killGroup } from "../../../lib/process-group.ts"
import { type DriverResponse, read, refusalIn, responseSchemas, type Verb } from "./driver-wire.ts"

const maxBytes = 4 * 1024 ** 2
const maxStderr = 2_000
/** How long to wait for output after the driver's end, in ms: its child processes may keep the pipe open. */
const lateMs = 250

/** The timeout of each verb in ms; `stop` gets its grace period in addition. */
const timeoutFor: Readonly<Record<Verb, number>> = {
  capabilities: 10_000,
  start: 60_000,
  stop: 30_000,
  forget: 30_000,
  edit: 30_000,
  list: 10_000,
  logs: 10_000,
  capacity: 10_000,
}

export type Driver = {
  /** The absolute path of an executable. */
  readonly file: string
  /** The driver's working folder and HOME, for its own state. */
  readonly dir: string
  readonly path: string
  /** Replaces all timeouts, for tests of a driver. */
  readonly patienceMs?: number | undefined
}

/** The result of one run. */
export type DriverRun = {
  readonly code: number | null
  readonly signal: string | null
  readonly out: string
  /** The end of its output on stderr. */
  readonly stderr: string
  /** Why the driver was stopped early. */
  readonly stopped: string | undefined
}

/** The driver refused a command; `code` is its reason, such as `no-capacity`. */
export class DriverRefusal extends Error {
  readonly code: string | undefined

  constructor(message: string, code: string | undefined) {
    super(message)
    this.code = code
  }
}

/**
 * Calls one verb with a JSON document and validates the response. Throws on failure, timeout, excessive
 * output or a protocol violation.
 */
export async function callDriver<V extends Verb>(
  driver: Driver,
  verb: V,
  input: object,
  signal: AbortSignal,
  moreMs = 0,
): Promise<DriverResponse<V>> {
  const timeoutMs = (driver.patienceMs ?? timeoutFor[verb]) + moreMs
  const run = await runDriver(driver, verb, JSON.stringify({ version: 1, ...input }), timeoutMs, signal)
  const who = `the driver ${driver.file}`
  if (run.stopped !== undefined)
    throw new Error(`${who} was killed during \`${verb}\`: ${run.stopped}${words(run)}`)
  const document = parsed(run.out)
  const refusal = refusalIn(document)
  if (refusal) throw new DriverRefusal(`${who} refused \`${verb}\`: ${refusal.refused}`, refusal.code)
  if (run.code !== 0) {
    const how = run.code === null ? `with signal ${run.signal}` : `with exit code ${run.code}`
    throw new Error(`${who} failed \`${verb}\` ${how}${words(run)}`)
  }
  if (document === undefined)
    throw new Error(`${who} responded to \`${verb}\` with invalid JSON: ${start(run.out)}${words(run)}`)
  const found = read(responseSchemas[verb], document)
  if ("wrong" in found) throw new Error(`${who} returned an invalid response to \`${verb}\`: ${found.wrong}`)
  return found.response as DriverResponse<V>
}

/**
 * Runs the driver without a shell, with four environment variables and limited output. If it hangs, its
 * process group is stopped.
 */
export function runDriver(
  driver: Driver,
  verb: string,
  input: string,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<DriverRun> {
  const child = spawn(driver.file, [verb], {
    cwd: driver.dir,
    detached: true,
    stdio: ["pipe", "pipe", "pipe"],
    env: { PATH: driver.path, HOME: driver.dir, LANG: "C.UTF-8", IMMUNITY_DRIVER_DIR: driver.dir },
  })
  const out: Buffer[] = []
  let bytes = 0
  let output = ""
  let stopped: string | undefined
  const end = (because: string) => {
    stopped ??= because
    killGroup(child.pid)
  }
  child.stdin.on("error", () => undefined)
  child.stdin.end(input)
  child.stdout.on("data", (part: Buffer) => {
    bytes += part.length
    if (bytes <= maxBytes) out.push(part)
    else end(`it wrote more than ${maxBytes / 1024 ** 2} MB`)
  })
  child.stderr.on("data", (part: Buffer) => {
    output = (output + part.toString("utf8")).slice(-maxStderr)
  })
  const onAbort = () => end("the operation was cancelled")
  const timer = setTimeout(() => end(`timed out after ${timeoutMs / 1_000}s`), timeoutMs)
  signal.addEventListener("abort", onAbort)
  if (signal.aborted) onAbort()
  return new Promise((resolve, reject) => {
    const settled = () => {
      clearTimeout(timer)
      signal.removeEventListener("abort", onAbort)
    }
    child.once("error", (error) => {
      settled()
      reject(
        new Error(
          `the driver ${driver.file} cannot be started: ${error.message}; check that --driver names an executable file`,
        ),
      )
    })
    child.once("exit", (code, by) => {
      settled()
      const done = () => {
        child.stdout.destroy()
        child.stderr.destroy()
        resolve({
          code,
          signal: by,
          out: Buffer.concat(out).toString("utf8"),
          stderr: output.trim(),
          stopped,
        })
      }
      const late = setTimeout(done, lateMs)
      child.once("close", () => {
        clearTimeout(late)
        done()
      })
    })
  })
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

const start = (text: string): string => (text.trim() === "" ? "nothing" : JSON.stringify(text.slice(0, 200)))
const words = ({ stderr }: DriverRun): string => (stderr === "" ? "" : `; stderr: ${stderr.slice(-500)}`)
