import { createHash } from "node:crypto"
import { closeSync, lstatSync, openSync, readdirSync, readFileSync, readlinkSync, readSync } from "node:fs"
import { join } from "node:path"
import { pids } from "../../lib/process-table.ts"
import type { Listener } from "../../ports/compute.ts"
import type { Container } from "../../ports/containers.ts"
import { livingAt } from "./proc.ts"

/** Folders that any user can write to; all others are closed to an instance's user. */
const commonPlaces = ["/tmp", "/var/tmp", "/dev/shm"]
/** `::1`, as /proc/net/tcp6 prints it. */
const ipv6Loopback = "00000000000000000000000001000000:"

export type FoundProcess = {
  readonly pid: number
  readonly parent: number
  readonly session: number
  readonly name: string
}

type Socket = { readonly address: string; readonly inode: string; readonly isLoopback: boolean }

/** Processes, sockets and files of instances. Empty without /proc. */
export type MachineInspection = {
  /** By primary group, which is unique to an instance. */
  readonly processes: ReadonlyMap<number, readonly FoundProcess[]>
  /** Listening sockets by user; `address` includes the port. */
  readonly listening: ReadonlyMap<number, readonly Socket[]>
  /** Files and folders in shared places, by group, with their status-change times. */
  readonly written: ReadonlyMap<number, readonly { readonly path: string; readonly at: number }[]>
}

/** Inspects the machine once for all instances; `among`: the users and groups of interest. */
export function inspectMachine(among: ReadonlySet<number>): MachineInspection {
  return { processes: processesOf(among), listening: listeningOf(among), written: writtenBy(among) }
}

/** Users and groups with a running process on this machine. Empty without /proc. */
export function idsInUse(): ReadonlySet<number> {
  const owners = pids().flatMap((pid) => quietly(() => lstatSync(`/proc/${pid}`)) ?? [])
  return new Set(owners.flatMap(({ uid, gid }) => [uid, gid]))
}

/** The inodes of the sockets that a process has open. */
export function socketsOf(pid: number): ReadonlySet<string> {
  const links = (quietly(() => readdirSync(`/proc/${pid}/fd`)) ?? []).map(
    (name) => quietly(() => readlinkSync(`/proc/${pid}/fd/${name}`)) ?? "",
  )
  return new Set(links.flatMap((link) => /^socket:\[(\d+)\]$/.exec(link)?.[1] ?? []))
}

export const workingFolderOf = (pid: number): string | undefined =>
  quietly(() => readlinkSync(`/proc/${pid}/cwd`))

/**
 * The variables that a process was started with, each with a hash of its value; empty when they cannot be
 * read.
 */
export function environmentOf(pid: number): Readonly<Record<string, string>> {
  const text = quietly(() => readFileSync(`/proc/${pid}/environ`, "utf8")) ?? ""
  return Object.fromEntries(
    text.split("\0").flatMap((variable) => {
      const at = variable.indexOf("=")
      const value = variable.slice(at + 1)
      return at > 0 ? [[variable.slice(0, at), createHash("sha256").update(value).digest("base64url")]] : []
    }),
  )
}

function processesOf(among: ReadonlySet<number>): MachineInspection["processes"] {
  const found = new Map<number, FoundProcess[]>()
  for (const pid of pids()) {
    const gid = groupOf(pid)
    if (gid === undefined || !among.has(gid)) continue
    const living = livingAt(pid)
    if (living)
      add(found, gid, { pid, parent: living.parent, session: living.session, name: plain(living.name) })
  }
  return found
}

export const groupOf = (pid: number): number | undefined => quietly(() => lstatSync(`/proc/${pid}`).gid)

function listeningOf(among: ReadonlySet<number>): MachineInspection["listening"] {
  const found = new Map<number, Socket[]>()
  for (const { uid, ...socket } of socketsIn("/proc/net")) if (among.has(uid)) add(found, uid, socket)
  return found
}

/** Where these processes listen. They must share a network namespace. */
export function listenersOf(processes: readonly number[]): readonly Listener[] {
  const own = new Set(processes.flatMap((pid) => [...socketsOf(pid)]))
  return socketsIn(`/proc/${processes[0]}/net`)
    .filter(({ inode }) => own.has(inode))
    .map(listenerOf)
}

/**
 * Where a container's `processes` listen; undefined if it runs on another machine. Only root can tell whose a socket
 * is, so other users get all those of its network, except Docker's DNS server.
 */
export function listenersOfContainer(
  { id, pid }: Pick<Container, "id" | "pid">,
  processes: readonly number[],
): readonly Listener[] | undefined {
  if (processes.length > 0 && process.getuid?.() === 0) return listenersOf(processes)
  const isHere =
    processes.length > 0 || quietly(() => readFileSync(`/proc/${pid}/cgroup`, "utf8"))?.includes(id)
  if (!isHere) return undefined
  return socketsIn(`/proc/${pid}/net`)
    .map(listenerOf)
    .filter(({ host }) => host !== "127.0.0.11")
}

function listenerOf({ address, isLoopback }: Socket): Listener {
  const [host = "", port] = address.split(":")
  return { host: isLoopback && !host.startsWith("127.") ? "::1" : host, port: Number(port), isLoopback }
}

const socketsIn = (folder: string): readonly (Socket & { readonly uid: number })[] =>
  ["tcp", "tcp6"]
    .flatMap((table) => (quietly(() => readListeners(join(folder, table))) ?? "").split("\n").slice(1))
    .flatMap((line) => {
      const [, local = "", , state, , , , user, , inode = ""] = line.trim().split(/\s+/)
      // State 0A is LISTEN.
      if (state !== "0A") return []
      const address = placeOf(local)
      const isLoopback = address.startsWith("127.") || local.startsWith(ipv6Loopback)
      return [{ uid: Number(user), address, inode, isLoopback }]
    })

/** Linux lists listening sockets first, so the connections of a busy server need not be read. */
function readListeners(table: string): string {
  const file = openSync(table, "r")
  try {
    const buffer = Buffer.alloc(4_096)
    let text = ""
    for (;;) {
      const chunk = buffer.toString("latin1", 0, readSync(file, buffer))
      text += chunk
      if (chunk === "" || /:[0-9A-F]{4} 0[1-9B] /.test(chunk)) return text
    }
  } finally {
    closeSync(file)
  }
}

/** The kernel prints addresses in hexadecimal, with each four bytes in the machine's byte order. */
function placeOf(local: string): string {
  const [address = "", port = ""] = local.split(":")
  const words = address.match(/.{8}/g) ?? []
  const bytes = words.flatMap((word) =>
    (word.match(/../g) ?? []).reverse().map((byte) => Number.parseInt(byte, 16)),
  )
  const isAny = bytes.every((byte) => byte === 0)
  const last = bytes.slice(-4).join(".")
  return `${isAny ? "*" : bytes.at(-4) === 127 || bytes.length === 4 ? last : "an address"}:${Number.parseInt(port, 16)}`
}

function writtenBy(among: ReadonlySet<number>): MachineInspection["written"] {
  const found = new Map<number, { path: string; at: number }[]>()
  for (const place of commonPlaces) {
    for (const name of quietly(() => readdirSync(place)) ?? []) {
      const stat = quietly(() => lstatSync(join(place, name)))
      if (stat && among.has(stat.gid))
        add(found, stat.gid, { path: join(place, plain(name)), at: stat.ctimeMs })
    }
  }
  return found
}

function add<T>(found: Map<number, T[]>, uid: number, what: T): void {
  found.set(uid, [...(found.get(uid) ?? []), what])
}

/** A process can choose its own name, so unusual characters are replaced. */
const plain = (name: string): string => name.replace(/[^\w.:-]/g, "?").slice(0, 60)

/** Undefined when the process has just exited or cannot be read. */
function quietly<T>(poll: () => T): T | undefined {
  try {
    return poll()
  } catch {
    return undefined
  }
}
