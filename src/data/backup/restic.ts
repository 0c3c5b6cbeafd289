import { spawnSync } from "node:child_process"
import { createHash } from "node:crypto"
import { addAbortListener } from "node:events"
import { existsSync, lstatSync, mkdirSync, writeFileSync } from "node:fs"
import { homedir, hostname } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"
import type { Readable } from "node:stream"
import { text } from "node:stream/consumers"
import type { StoredBackup } from "../../core/model/backups.ts"
import type { Digest } from "../../core/model/ids.ts"
import type { Duration } from "../../core/model/time.ts"
import { asPath, serverPath } from "../../installation/folders.ts"
import { replaceFileSync } from "../../lib/atomic-file.ts"
import { requireRoom, withinFreeSpace } from "../../lib/disk.ts"
import { errorText } from "../../lib/error-text.ts"
import { textOf } from "../../lib/process-table.ts"
import { cpuSecondsOf } from "../../providers/compute/proc.ts"
import { startTool } from "../tool.ts"
import { type RecoveryKey, sshTarget } from "./key.ts"
import { watchForStall } from "./stall.ts"

/** `id` is restic's, and changes with each tag. */
export type Snapshot = StoredBackup & { readonly id: string; readonly paths: readonly string[] }

/** A snapshot with the artifact of one release, which backups share. */
export type StoredRelease = Pick<Snapshot, "id" | "server"> & {
  readonly digest: Digest
  readonly path: string
}

/** Newest first. `usedReleases`: by the ID of a backup. */
export type Catalog = {
  readonly backups: readonly Snapshot[]
  readonly releases: readonly StoredRelease[]
  readonly usedReleases: ReadonlyMap<string, readonly string[]>
}

/** restic ran to its end and reported an error, as opposed to being stopped or killed. */
export class ResticRefused extends Error {}

/** `isGentle`: it uses one core, and leaves the others to the applications. */
type Options = { readonly cache?: string; readonly isGentle?: boolean; readonly longestStall?: Duration }

export type Selection = {
  readonly own: string
  /** Folders that applications write to. */
  readonly live: readonly string[]
  readonly excluded: readonly string[]
  readonly releases: readonly Digest[]
  /** Reads every file again, because the destination may have lost its content. */
  readonly isForced: boolean
}

type Ended = { readonly code: number | null; readonly output: string; readonly errors: string }
type Listed = Pick<Snapshot, "id" | "paths"> & { time: string; hostname: string; tags?: readonly string[] }
type Message = { readonly item?: string; readonly message?: string; readonly percent_done?: number }

/** Newer versions of restic would try an unreachable destination for 15 minutes. */
const contactTimeoutMs = 60_000
const staleLockMs = 30 * 60_000
const someFilesUnread = 3
const [backupTag, releaseTag] = ["immunity", "immunity-release"]

/** A destination, reached through restic 0.14 or later. */
export class Restic {
  readonly argv: readonly [string, ...string[]]
  readonly env: Readonly<Record<string, string | undefined>>
  /** It hides damage at the destination, so it must not outlast one backup, test or recovery. */
  readonly cache: string
  readonly #dir: string
  readonly #longestStall: Duration | undefined
  #hasFailedToRead = false

  /** `dir`: a private folder for its keys and temporary files. */
  constructor({ SSH_KEY_BASE64: sshKey, ...key }: RecoveryKey, dir: string, options: Options = {}) {
    const PATH = asPath(`${process.env.PATH}:${serverPath()}`)
    const program = PATH.split(":")
      .map((folder) => join(folder, "restic"))
      .find(existsSync)
    if (program === undefined) throw new Error("restic is not installed; install the package restic")
    mkdirSync(dir, { recursive: true, mode: 0o700 })
    if (sshKey) replaceFileSync(join(dir, "ssh-key"), Buffer.from(sshKey, "base64").toString())
    const target = sshTarget(key.RESTIC_REPOSITORY)
    const identity = sshKey
      ? "-i ssh-key -oIdentitiesOnly=yes -oUserKnownHostsFile=known-hosts -oStrictHostKeyChecking=accept-new"
      : ""
    const ssh = `env -C '${dir}' ssh -oBatchMode=yes -oServerAliveInterval=30 -oLogLevel=ERROR ${identity} ${target} -s sftp`
    const { HTTPS_PROXY, NO_PROXY, SSL_CERT_FILE } = process.env
    this.#dir = dir
    this.#longestStall = options.longestStall
    this.cache = options.cache ?? join(dir, "cache")
    this.argv = [program, ...(target === undefined ? [] : ["-o", `sftp.command=${ssh}`])]
    this.env = {
      ...{ PATH, HOME: homedir(), TMPDIR: dir, HTTPS_PROXY, NO_PROXY, SSL_CERT_FILE },
      ...(options.isGentle && { GOMAXPROCS: "1" }),
      ...{ RESTIC_CACHE_DIR: this.cache, RESTIC_PROGRESS_FPS: "0.2", ...key },
    }
  }

  /** Runs a command that transfers little, and so shows whether the destination responds. */
  contact(...args: readonly string[]): Promise<string> {
    return this.run(args, AbortSignal.timeout(contactTimeoutMs))
  }

  async run(args: readonly string[], signal: AbortSignal): Promise<string> {
    const ended = await this.#start([...this.argv, ...args], signal)
    if (ended.code !== 0) throw failure(ended, signal)
    return ended.output
  }

  /** Whether restic accepts a command. Throws if it was stopped before it could tell. */
  succeeds(args: readonly string[], signal: AbortSignal): Promise<boolean> {
    return this.run(args, signal).then(
      () => true,
      (error: unknown) => (error instanceof ResticRefused ? false : Promise.reject(error)),
    )
  }

  /** Immunity's backups, newest first. */
  async list(): Promise<readonly Snapshot[]> {
    return (await this.catalog()).backups
  }

  async catalog(): Promise<Catalog> {
    const listed: readonly Listed[] = JSON.parse(await this.contact("snapshots", "--no-lock", "--json"))
    const all = listed
      .map(({ id, paths, time, hostname: server, tags = [] }) => ({
        id,
        paths,
        server,
        at: Date.parse(time),
        tags,
      }))
      .sort((a, b) => b.at - a.at)
    const digestsIn = (tags: readonly string[]): readonly Digest[] =>
      tags.filter((tag): tag is Digest => tag.startsWith("sha256:"))
    return {
      backups: all
        .filter(({ tags }) => tags.includes(backupTag))
        .map(({ tags, ...backup }) => ({
          ...backup,
          name: tags.find((tag) => /^\d{8}-/.test(tag)) ?? backup.id,
          isComplete: tags.includes("complete"),
          isVerified: tags.includes("verified"),
        })),
      releases: all
        .filter(({ tags }) => tags.includes(releaseTag))
        .flatMap(({ id, server, paths: [path = ""], tags }) =>
          digestsIn(tags).map((digest) => ({ id, server, path, digest })),
        ),
      usedReleases: new Map(all.map(({ id, tags }) => [id, digestsIn(tags)])),
    }
  }

  /** The IDs of the destination's files of one kind. */
  async filesOf(kind: "locks" | "packs" | "snapshots", signal: AbortSignal): Promise<readonly string[]> {
    return (await this.run(["list", kind, "--no-lock"], signal)).match(/^\w{64}$/gm) ?? []
  }

  /** Reads all data at the destination, and returns the IDs of the packs whose content has changed. */
  async damagedPacks(signal: AbortSignal): Promise<readonly string[]> {
    const ended = await this.#start([...this.argv, "check", "--no-lock", "--read-data"], signal)
    if (ended.code === 0) return []
    if (ended.code === null) throw failure(ended, signal)
    const damaged: string[] = []
    // The report only narrows the search. The name of a pack is the hash of its content, and that decides.
    for (const id of await this.filesOf("packs", signal)) {
      if (!`${ended.output}${ended.errors}`.includes(id.slice(0, 8))) continue
      const read = await this.#start(
        [...this.argv, "cat", "pack", "--no-lock", "--no-cache", id],
        signal,
        hashOf,
      )
      if (read.code === 0 && read.output !== id) damaged.push(id)
    }
    return damaged
  }

  /** Replaces damaged packs with their intact parts. Returns false before restic 0.17, which cannot. */
  async salvage(packs: readonly string[], signal: AbortSignal): Promise<boolean> {
    // It leaves copies of the packs in its working folder.
    mkdirSync(this.cache, { recursive: true })
    const argv = ["env", "-C", this.cache, ...this.argv, "repair", "packs", ...packs]
    return (await this.#start(argv, signal)).code === 0
  }

  /** The holder of a lock may have been killed just before, so an upload looks again. */
  #hasLeftLock = false

  /** Removes the locks of killed processes. */
  async unlock(): Promise<void> {
    const ids = await this.filesOf("locks", AbortSignal.timeout(contactTimeoutMs))
    for (const id of ids) {
      const lock = JSON.parse(await this.contact("cat", "lock", id, "--no-lock").catch(() => "{}"))
      // restic probes the holder with SIGHUP, which would end a process that got its ID after a reboot.
      const isProbed = lock.hostname === hostname() && Date.now() - Date.parse(lock.time) < staleLockMs
      this.#hasLeftLock = isProbed && existsSync(`/proc/${lock.pid}`)
      if (this.#hasLeftLock) return
    }
    if (ids.length > 0) await this.contact("unlock")
  }

  /** Returns the paths that exist but could not be read. */
  async save(
    { name, server }: Pick<StoredBackup, "name" | "server">,
    { own, live, excluded, releases, isForced }: Selection,
    onProgress: (share: number) => void,
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    if (this.#hasLeftLock) await this.unlock()
    const patterns = join(this.#dir, "excluded")
    writeFileSync(patterns, excluded.map((path) => `${literalPattern(path)}\n`).join(""))
    const options = [`--exclude-file=${patterns}`, ...(isForced ? ["--force"] : [])]
    const argv = this.#backup(server, [backupTag, name, ...releases], [...options, own, ...live])
    const ended = await this.#start([...withoutLinks(live), ...argv], signal, reporting(onProgress))
    if (ended.code === 0) return []
    const unread = ended.errors.split("\n").flatMap((line) => jsonIn(line)?.item ?? [])
    if (ended.code !== someFilesUnread || unread.length === 0) throw failure(ended, signal)
    return [...new Set(unread)].filter((path) => !isGone(path))
  }

  async saveRelease(
    { server, digest, path }: Omit<StoredRelease, "id">,
    onProgress: (share: number) => void,
    signal: AbortSignal,
  ): Promise<void> {
    if (this.#hasLeftLock) await this.unlock()
    const argv = this.#backup(server, [releaseTag, digest], ["--force", path])
    const ended = await this.#start(argv, signal, reporting(onProgress))
    if (ended.code !== 0) throw failure(ended, signal)
  }

  /** Writes the files of a snapshot below a folder. */
  async download(id: string, target: string, signal: AbortSignal): Promise<void> {
    mkdirSync(target, { recursive: true, mode: 0o700 })
    try {
      // restic allocates a large file at once, which no later check would prevent.
      requireRoom(target, JSON.parse(await this.run(["stats", "--no-lock", "--json", id], signal)).total_size)
      await withinFreeSpace(target, signal, (limit) =>
        this.run(["restore", "--no-lock", "--target", target, id], limit),
      )
    } catch (error) {
      this.#hasFailedToRead ||= error instanceof ResticRefused
      throw error
    }
  }

  /** A download has failed in a way that suggests damage at the destination. */
  get hasFailedToRead(): boolean {
    return this.#hasFailedToRead
  }

  async tag(name: string, tag: "complete" | "verified", signal: AbortSignal): Promise<void> {
    await this.run(["tag", `--add=${tag}`, `--tag=${backupTag},${name}`], signal)
  }

  #backup(server: string, tags: readonly string[], args: readonly string[]): readonly string[] {
    return [...this.argv, "backup", "--json", `--host=${server}`, `--tag=${tags.join()}`, ...args]
  }

  async #start(
    argv: readonly string[],
    signal: AbortSignal,
    read: (output: Readable) => Promise<string> = text,
  ): Promise<Ended> {
    const { child, done } = startTool(argv, { env: this.env, signal })
    const { pid = Number.NaN } = child
    // Its ssh would keep the pipes open.
    const killAll = (): void => {
      try {
        process.kill(-pid, "SIGKILL")
      } catch {
        // All have ended.
      }
    }
    using stall = watchForStall("the transfer", () => activityOf(pid), this.#longestStall)
    using _ = addAbortListener(AbortSignal.any([signal, stall.signal]), killAll)
    child.stdin.end()
    const [output, errors] = await Promise.all([
      read(child.stdout),
      text(child.stderr),
      done.catch(() => undefined),
    ])
    if (stall.signal.aborted)
      throw new Error(`${errorText(stall.signal.reason)}; check the destination and the connection to it`)
    return { code: child.exitCode, output, errors }
  }
}

/** Grows by 1 with more bytes or more computing than restic's reports of its progress take in five minutes. */
function activityOf(pid: number): number {
  const io = textOf(pid, "io")
  // Where the kernel does not count bytes, a slow transfer looks like a stalled one, so none is stopped.
  if (io === undefined) return performance.now()
  const bytes = [...io.matchAll(/^[rw]char: (\d+)/gm)].reduce((sum, [, count]) => sum + Number(count), 0)
  return bytes / (256 * 1024) + cpuSecondsOf(pid) / 10
}

const reporting =
  (onProgress: (share: number) => void) =>
  async (output: Readable): Promise<string> => {
    for await (const line of createInterface({ input: output })) {
      const share = jsonIn(line)?.percent_done
      if (share !== undefined) onProgress(share)
    }
    return ""
  }

async function hashOf(output: Readable): Promise<string> {
  const hash = createHash("sha256")
  for await (const chunk of output) hash.update(chunk)
  return hash.digest("hex")
}

function failure({ code, errors }: Ended, signal: AbortSignal): Error {
  const lines = errors
    .split("\n")
    .map((line) => (jsonIn(line)?.message ?? line).replace(/\p{Cc}(\[2K)?/gu, " ").trim())
  const cause = lines.filter(Boolean).slice(0, 2).join(" ").slice(0, 400)
  const detail = cause && `: ${cause}`
  if (signal.aborted || code === null)
    return new Error(`restic ${signal.aborted ? "timed out" : "was killed"}${detail}`)
  return new ResticRefused(`restic failed${detail}`)
}

function jsonIn(line: string): Message | undefined {
  try {
    return JSON.parse(line.slice(line.indexOf("{")))
  } catch {
    return undefined
  }
}

/** restic replaces the bytes of a name that are not UTF-8, so such a file cannot be looked up. */
function isGone(path: string): boolean {
  try {
    return !path.includes("\uFFFD") && !lstatSync(path, { throwIfNoEntry: false })
  } catch {
    return false
  }
}

const literalPattern = (path: string): string =>
  path
    .replace(/[\\*?[]/g, "\\$&")
    .replaceAll("$", "$$$$")
    .replace(/\s$/, "[$&]")

/**
 * restic saves a link as a link, but would follow one that replaces a folder while it reads that folder. As root, it
 * therefore gets mounts on which the kernel follows none, where the machine allows that.
 */
function withoutLinks(folders: readonly string[]): readonly string[] {
  const script =
    'while [ "$1" != -- ]; do mount --rbind "$1" "$1" && mount -o remount,bind,nosymfollow "$1" || exit 1; shift; done; shift; exec "$@"'
  const args = ["--mount", "sh", "-c", script, "sh", ...folders, "--"]
  return process.getuid?.() === 0 && spawnSync("unshare", [...args, "true"]).status === 0
    ? ["unshare", ...args]
    : []
}
