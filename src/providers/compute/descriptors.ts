import { closeSync, type Dir, opendirSync, openSync, readlinkSync, readSync } from "node:fs"

/** Work that yields after each small step, so that its caller can let the event loop run. */
export type Steps<T> = Generator<void, T>

/** `sockets` holds inodes, so a socket that forked processes share appears once. */
export type Descriptors = { readonly files: number; readonly sockets: ReadonlySet<string> }

/** The sockets of one network namespace, by inode. */
export type SocketTable = {
  /** The local port, in hexadecimal. */
  readonly listening: ReadonlyMap<string, string>
  /** The local port; empty for a Unix socket. */
  readonly connected: ReadonlyMap<string, string>
}

const listenState = "0A"
/** States 01 and 08 are ESTABLISHED and CLOSE_WAIT. */
const tcpLine = /^ *\d+: \w+:(\w+) \S+ (01|08|0A)(?: +\S+){5} +(\d+)/gm
/** A connected stream socket without a path; an accepted one shows the path of its listener. */
const unixClientLine = /^\w+: \w+ \w+ \w+ 0001 03 +(\d+)$/gm

/** Undefined if a process may not be inspected, or if all have exited. */
export function* descriptorsOf(pids: readonly number[]): Steps<Descriptors | undefined> {
  const sockets = new Set<string>()
  let files = 0
  for (const pid of pids) {
    let folder: Dir | undefined
    try {
      folder = opendirSync(`/proc/${pid}/fd`)
      for (let entry = folder.readSync(); entry; entry = folder.readSync()) {
        const target = linkAt(`/proc/${pid}/fd/${entry.name}`)
        if (target?.startsWith("socket:[")) sockets.add(target.slice("socket:[".length, -1))
        else if (target !== undefined) files += 1
        yield
      }
    } catch (error) {
      if (!isGone(error)) return undefined
    } finally {
      folder?.closeSync()
    }
  }
  return files + sockets.size === 0 ? undefined : { files, sockets }
}

export function networkNamespaceOf(pid: number): string | undefined {
  try {
    return readlinkSync(`/proc/${pid}/ns/net`)
  } catch {
    return undefined
  }
}

/** The sockets in the network namespace of a process; undefined if they cannot be read. */
export function* socketTableOf(pid: number): Steps<SocketTable | undefined> {
  const listening = new Map<string, string>()
  const connected = new Map<string, string>()
  const addTcp = (lines: string): void => {
    for (const [, port = "", state, inode = ""] of lines.matchAll(tcpLine))
      (state === listenState ? listening : connected).set(inode, port)
  }
  const addUnix = (lines: string): void => {
    for (const [, inode = ""] of lines.matchAll(unixClientLine)) connected.set(inode, "")
  }
  // A kernel without IPv6 has no tcp6. The table that must exist comes last, to notice an exit meanwhile.
  yield* readLines(`/proc/${pid}/net/tcp6`, addTcp)
  yield* readLines(`/proc/${pid}/net/unix`, addUnix)
  return (yield* readLines(`/proc/${pid}/net/tcp`, addTcp)) ? { listening, connected } : undefined
}

/** Passes whole lines to `use`, and returns whether the file could be read. */
function* readLines(path: string, use: (lines: string) => void): Steps<boolean> {
  let file: number | undefined
  try {
    file = openSync(path, "r")
    const buffer = Buffer.allocUnsafe(4_096)
    let rest = ""
    for (let length = readSync(file, buffer); length > 0; length = readSync(file, buffer)) {
      const text = rest + buffer.toString("latin1", 0, length)
      const end = text.lastIndexOf("\n") + 1
      use(text.slice(0, end))
      rest = text.slice(end)
      yield
    }
    return true
  } catch {
    return false
  } finally {
    if (file !== undefined) closeSync(file)
  }
}

/** Undefined for a descriptor that has just been closed. */
function linkAt(path: string): string | undefined {
  try {
    return readlinkSync(path)
  } catch (error) {
    if (isGone(error)) return undefined
    throw error
  }
}

const isGone = (error: unknown): boolean =>
  ["ENOENT", "ESRCH"].includes((error as NodeJS.ErrnoException).code ?? "")
