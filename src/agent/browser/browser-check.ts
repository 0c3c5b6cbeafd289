import { cp, writeFile } from "node:fs/promises"
import { createRequire } from "node:module"
import { dirname, extname, join } from "node:path"
import type { Duration } from "../../core/model/time.ts"
import type { JobPriority, Sandbox } from "../../ports/sandbox.ts"
import { chownToConfinedUser } from "../workspace-owner.ts"
import { findBrowser } from "./find-browser.ts"
import { type CheckRequest, regressionExitCode, singleLine } from "./runner/protocol.ts"

/** `unavailable`: the browser is missing or failed, so nothing is known about the release. */
export type BrowserOutcome =
  | { readonly kind: "passed" }
  | { readonly kind: "failed"; readonly because: string }
  | { readonly kind: "unavailable"; readonly because: string }

type Environment = {
  readonly sandbox: Sandbox
  /** A folder that the caller removes afterwards. */
  readonly workspace: string
  /** The same folder, where it lies beside those of other jobs. */
  readonly jobFolder?: string
  readonly path: string
  readonly timeout: Duration
  readonly priority?: JobPriority
  readonly log: (chunk: Uint8Array) => void
  readonly signal: AbortSignal
}

/** Runs the browser and its driver with the same confinement as a test command. Never throws. */
export async function runBrowserCheck(
  request: Omit<CheckRequest, "executable">,
  environment: Environment,
): Promise<BrowserOutcome> {
  const browser = findBrowser()
  if ("problem" in browser) return { kind: "unavailable", because: browser.problem }
  try {
    await copyRunner(environment.workspace)
    return await run({ ...request, ...browser }, environment)
  } catch (error) {
    return { kind: "unavailable", because: String(error) }
  }
}

/** The confined user may be unable to read the installation, for example under /root. */
async function copyRunner(workspace: string): Promise<void> {
  const library = dirname(createRequire(import.meta.url).resolve("playwright-core/package.json"))
  await cp(join(import.meta.dirname, "runner"), workspace, { recursive: true })
  await cp(library, join(workspace, "node_modules/playwright-core"), { recursive: true })
  await writeFile(join(workspace, "package.json"), '{ "type": "module" }')
  await chownToConfinedUser(workspace)
}

async function run(
  request: CheckRequest,
  { sandbox, workspace, jobFolder, path, timeout, priority, log, signal }: Environment,
): Promise<BrowserOutcome> {
  const env = {
    PATH: path,
    HOME: workspace,
    TMPDIR: workspace,
    IMMUNITY_BROWSER_CHECK: JSON.stringify(request),
  }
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
  if (outcome.kind !== "exited") {
    const reason = outcome.kind === "killed" ? `was killed by ${outcome.signal}` : "timed out"
    return { kind: "unavailable", because: `${request.executable} ${reason}` }
  }
  if (outcome.code === 0) return { kind: "passed" }
  const lastLine = singleLine(tail.toString().trim().split("\n").at(-1) ?? "")
  return outcome.code === regressionExitCode
    ? { kind: "failed", because: lastLine }
    : { kind: "unavailable", because: `${request.executable} failed (${lastLine})` }
}
