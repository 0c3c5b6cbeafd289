import { type ChildProcessByStdio, spawn } from "node:child_process"
import { join } from "node:path"
import type { Readable, Writable } from "node:stream"
import { killGroup } from "../../lib/process-group.ts"
import type { Address } from "./git-address.ts"

/** One run of git. Arguments are an array without a shell; untrusted values come after `--`. */
export type GitRun = {
  readonly args: readonly string[]
  /** The bare repository to use. */
  readonly dir?: string | undefined
  /** The allowed protocols come from the address; absent: none. */
  readonly address?: Address | undefined
  /** Replaces inherited variables. */
  readonly env?: NodeJS.ProcessEnv | undefined
  readonly timeoutMs: number
  /** Maximum bytes of output; git is stopped above it. */
  readonly limit: number
  readonly signal: AbortSignal
  readonly input?: Buffer | undefined
  /**
   * Leaves the mirror unchanged: the index and new objects go to another folder, and `others` are read, too.
   */
  readonly apart?: WorkFolders | undefined
}

/** Folders outside the mirror; `others` contain git objects. */
export type WorkFolders = { readonly dir: string; readonly others: readonly string[] }

/** `code` 0 means success. Output is bytes, since git guarantees no encoding. */
export type GitResult = { readonly code: number; readonly out: Buffer; readonly said: string }

/**
 * Runs git to its end. Throws when it cannot start, is too slow, prints too much or is aborted, and ends its
 * whole process group. `started` gets the pid at once.
 */
export async function runGit(run: GitRun, started?: (pid: number) => void): Promise<GitResult> {
  const child = startGit(run)
  if (child.pid !== undefined) started?.(child.pid)
  const parts: Buffer[] = []
  let bytes = 0
  let stopped: string | undefined
  child.stdout.on("data", (part: Buffer) => {
    bytes += part.length
    if (bytes <= run.limit) {
      parts.push(part)
      return
    }
    stopped = `its output exceeded ${run.limit.toLocaleString("en")} bytes`
    endGroup(child)
  })
  const ended = await watchGit(child, run)
  const because = stopped ?? ended.stopped
  if (because !== undefined) throw new Error(`git ${run.args[0]} was killed: ${because}`)
  return { code: ended.code, out: Buffer.concat(parts), said: ended.said }
}

export type GitChild = ChildProcessByStdio<Writable | null, Readable, Readable>

/** Starts git in its own process group, with our settings alone. */
export function startGit(run: GitRun): GitChild {
  const { args, dir, address, apart, input } = run
  const where = dir === undefined ? [] : ["--git-dir", dir]
  const env = {
    ...environment(address?.protocols),
    ...run.env,
    ...(apart && apartFrom(apart)),
    IMMUNITY_GIT_TOKEN: address?.token,
  }
  const words = [...where, ...settings, ...credentialHelper(address), ...args]
  const options = { cwd: "/", env, detached: true }
  if (input === undefined) return spawn("git", words, { ...options, stdio: ["ignore", "pipe", "pipe"] })
  const child = spawn("git", words, { ...options, stdio: ["pipe", "pipe", "pipe"] })
  // If git ends early, its own message gives the reason.
  child.stdin.on("error", () => undefined).end(input)
  return child
}

/** Scoped to one origin, so that a redirect or `lfs.url` cannot obtain the token. */
export function credentialHelper(address: Address | undefined): readonly string[] {
  if (!address?.token) return []
  const helper = `!f() { printf 'username=x-access-token\\npassword=%s\\n' "$IMMUNITY_GIT_TOKEN"; }; f`
  return ["-c", `credential.${new URL(address.url).origin}.helper=${helper}`]
}

const apartFrom = ({ dir, others }: WorkFolders): NodeJS.ProcessEnv => ({
  GIT_INDEX_FILE: join(dir, "index"),
  GIT_OBJECT_DIRECTORY: join(dir, "objects"),
  GIT_ALTERNATE_OBJECT_DIRECTORIES: others.map((folder) => JSON.stringify(folder)).join(":"),
})

/** Waits for the end of git; `stopped` reports why it was stopped early. */
export function watchGit(
  child: GitChild,
  run: GitRun,
): Promise<{ readonly code: number; readonly said: string; readonly stopped: string | undefined }> {
  let output = ""
  let stopped: string | undefined
  const end = (because: string): void => {
    stopped ??= because
    endGroup(child)
  }
  const onAbort = (): void => end("the operation was cancelled")
  const timer = setTimeout(() => end(`timed out after ${Math.round(run.timeoutMs / 1_000)}s`), run.timeoutMs)
  run.signal.addEventListener("abort", onAbort)
  if (run.signal.aborted) onAbort()
  child.stderr.on("data", (part: Buffer) => {
    output = (output + part.toString("utf8")).slice(-4_000)
  })
  return new Promise((resolve, reject) => {
    const done = (act: () => void): void => {
      clearTimeout(timer)
      run.signal.removeEventListener("abort", onAbort)
      act()
    }
    child.once("error", (error) =>
      done(() => reject(new Error(`git could not be started: ${error.message}. Install git.`))),
    )
    child.once("close", (code) =>
      done(() => resolve({ code: code ?? -1, said: failureLine(output), stopped })),
    )
  })
}

/** Stops git with its child processes, since a transport that hangs would outlive it. */
export function endGroup(child: GitChild): void {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return
  killGroup(child.pid)
}

/**
 * Disables hooks, helpers, filters and submodules, regardless of repository and account; damaged objects are
 * rejected.
 */
const settings: readonly string[] = [
  "core.hooksPath=/dev/null",
  "core.fsmonitor=false",
  "core.attributesFile=/dev/null",
  "core.symlinks=false",
  "protocol.ext.allow=never",
  "submodule.recurse=false",
  "fetch.fsckObjects=true",
  // Harmless faults that old tools wrote into many histories.
  ...[
    "zeroPaddedFilemode",
    "zeroPaddedDate",
    "badTimezone",
    "badDate",
    "badDateOverflow",
    "badEmail",
    "badName",
    "missingSpaceBeforeDate",
    "missingSpaceBeforeEmail",
    "missingEmail",
    "missingNameBeforeEmail",
    "multipleAuthors",
    "missingAuthor",
    "nulInCommit",
    "nullSha1",
  ].map((fault) => `fetch.fsck.${fault}=ignore`),
  "gc.autoDetach=false",
  "http.lowSpeedLimit=1000",
  "http.lowSpeedTime=20",
  "credential.helper=",
  "core.askPass=",
].flatMap((setting) => ["-c", setting])

/** The environment variables that git and its transports inherit. */
const inherited =
  /^(?:PATH|HOME|SSH_AUTH_SOCK|GIT_SSL_CA(?:INFO|PATH)|SSL_CERT_(?:FILE|DIR))$|^(?:https?|all|no)_proxy$/i

export const inheritedEnvironment = (): NodeJS.ProcessEnv =>
  Object.fromEntries(Object.entries(process.env).filter(([name]) => inherited.test(name)))

function environment(protocols: string | undefined): NodeJS.ProcessEnv {
  const machine = inheritedEnvironment()
  // Git's TLS library may not read OpenSSL's variables.
  const authorities = machine.GIT_SSL_CAINFO ?? machine.SSL_CERT_FILE
  const folder = machine.GIT_SSL_CAPATH ?? machine.SSL_CERT_DIR
  return {
    ...machine,
    ...(authorities && { GIT_SSL_CAINFO: authorities }),
    ...(folder && { GIT_SSL_CAPATH: folder }),
    LC_ALL: "C",
    GIT_CONFIG_NOSYSTEM: "1",
    GIT_CONFIG_GLOBAL: "/dev/null",
    GIT_ATTR_NOSYSTEM: "1",
    GIT_TERMINAL_PROMPT: "0",
    GIT_OPTIONAL_LOCKS: "0",
    GIT_NO_REPLACE_OBJECTS: "1",
    GIT_LITERAL_PATHSPECS: "1",
    // An empty list allows no protocol.
    GIT_ALLOW_PROTOCOL: protocols ?? "",
    GIT_SSH_COMMAND: "ssh -oBatchMode=yes -oConnectTimeout=10",
    GIT_SSH_VARIANT: "ssh",
  }
}

/** The line with the reason, safe for printing. */
function failureLine(output: string): string {
  const lines = plain(output)
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "" && !line.startsWith("hint:"))
  const reported = lines.findIndex((line) => /^(fatal|error|ERROR|remote|ssh):/.test(line))
  // After a failed ssh connection, the reason is in the line before git's own message.
  const ofSsh = lines[reported]?.startsWith("fatal: Could not read from remote")
    ? lines[reported - 1]
    : undefined
  const line = ofSsh ?? lines[reported] ?? lines.at(-1) ?? ""
  // A host's own words vary, so git's conclusion follows them.
  const conclusion = line.startsWith("remote:") ? lines.find((one) => one.startsWith("fatal: ")) : undefined
  return conclusion ? `${line.slice(0, 150)} (${conclusion.slice(7, 300)})` : line.slice(0, 300)
}

/** Removes control characters from untrusted text, since a terminal would execute them. */
export const plain = (text: string): string =>
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is replaced here
  text.replace(/[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u202a-\u202e\u2066-\u2069]/g, " ")
