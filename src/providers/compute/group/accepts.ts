import { once } from "node:events"
import { existsSync, readFileSync } from "node:fs"
import { connect } from "node:net"
import { setTimeout } from "node:timers/promises"

const connectTimeoutMs = 1_000
const acceptTimeMs = 100

/**
 * Whether the server at a port takes connections. One such as gunicorn listens before its workers have loaded, and
 * connections then only wait in the kernel. `pid` is a process in its network. Nothing is sent, so any protocol will do.
 * True also where this machine cannot reach it.
 */
export async function acceptsConnections(pid: number, host: string, port: number): Promise<boolean> {
  const socket = connect({ host, port })
  try {
    await once(socket, "connect", { signal: AbortSignal.timeout(connectTimeoutMs) })
    socket.on("error", () => undefined)
    await setTimeout(acceptTimeMs)
    return waitingAt(pid, port) === 0
  } catch {
    return true
  } finally {
    socket.destroy()
  }
}

/** For a listening socket, which has the state 0A, the receive queue counts the connections that wait. */
function waitingAt(pid: number, port: number): number {
  const local = port.toString(16).toUpperCase().padStart(4, "0")
  const listening = new RegExp(`^\\s*\\d+: \\w+:${local} \\S+ 0A \\w+:(\\w+)`, "gm")
  const tables = ["tcp", "tcp6"].map((name) => `/proc/${pid}/net/${name}`).filter(existsSync)
  const queues = tables.flatMap((file) => [...readFileSync(file, "utf8").matchAll(listening)])
  return queues.reduce((sum, [, count = "0"]) => sum + Number.parseInt(count, 16), 0)
}
