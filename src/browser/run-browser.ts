import { constants, existsSync } from "node:fs"
import { cp, open, rm, writeFile } from "node:fs/promises"
import { createRequire } from "node:module"
import { dirname, extname, join } from "node:path"
import type { Recording, Replay } from "../core/exploration/run.ts"
import type { Duration } from "../core/model/time.ts"
import type { JobPriority, Sandbox } from "../ports/sandbox.ts"
import { findBrowser } from "./find-browser.ts"
import {
  type CheckResult,
  type RunnerRequest,
  requestFile,
  resultFile,
  singleLine,
} from "./runner/protocol.ts"

export type BrowserEnvironment = {
  readonly sandbox: Sandbox
  /** A folder that the caller removes afterwards. Runs that follow each other may share it. */
  readonly workspace: string
  /** The same folder, where it lies beside those of other jobs. */
  readonly jobFolder?: string
  readonly path: string
  readonly timeout: Duration
  readonly priority?: JobPriority | undefined
  readonly log: (chunk: Uint8Array) => void
  readonly signal: AbortSignal
}

type Results = { readonly check: CheckResult; readonly record: Recording; readonly replay: Replay }

const maxResultBytes = 64 * 1024 ** 2

/** Runs the browser and its driver with the same confinement as a test command. Throws if the browser fails. */
export async function runBrowser<Request extends RunnerRequest>(
  request: Request,
  { sandbox, workspace, jobFolder, path, timeout, priority, log, signal }: BrowserEnvironment,
): Promise<Results[Request["kind"]]> {
  const browser = findBrowser()
  if ("problem" in browser) throw new Error(browser.problem)
  if (!existsSync(join(workspace, "package.json"))) await copyRunner(workspace)
  for (const file of [requestFile, resultFile]) await rm(join(workspace, file), { force: true })
  await writeFile(join(workspace, requestFile), JSON.stringify(request), { flag: "wx" })
  await sandbox.grant(workspace)
  const env = { PATH: path, HOME: workspace, TMPDIR: workspace, IMMUNITY_BROWSER: browser.executable }
  const command = `node main${extname(import.meta.filename)}`
  let tail = Buffer.alloc(0)
  const record = (chunk: Uint8Array): void => {
    log(chunk)
    tail = Buffer.concat([tail, chunk]).subarray(-4_096)
  }
  const outcome = await sandbox.run(
    { command, cwd: workspace, jobFolder, env, timeout, priority, network: "allowed" },
    record,
    signal,
  )
  if (outcome.kind !== "exited")
    throw new Error(
      `${browser.executable} ${outcome.kind === "killed" ? `was killed by ${outcome.signal}` : "timed out"}`,
    )
  if (outcome.code !== 0)
    throw new Error(
      `${browser.executable} failed (${singleLine(tail.toString().trim().split("\n").at(-1) ?? "")})`,
    )
  return JSON.parse(String(await readOutput(join(workspace, resultFile), maxResultBytes)))
}

/** Reads a file that the confined process has written, and which therefore must not be a link. */
export async function readOutput(path: string, maxBytes: number): Promise<Buffer> {
  await using file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  if ((await file.stat()).size > maxBytes) throw new Error(`the browser's output exceeds ${maxBytes} bytes`)
  return await file.readFile()
}

/** The confined user may be unable to read the installation, for example under /root. */
async function copyRunner(workspace: string): Promise<void> {
  const library = dirname(createRequire(import.meta.url).resolve("playwright-core/package.json"))
  await cp(join(import.meta.dirname, "runner"), workspace, { recursive: true })
  await cp(library, join(workspace, "node_modules/playwright-core"), { recursive: true })
  await writeFile(join(workspace, "package.json"), '{ "type": "module" }')
}
