import { once } from "node:events"
import { existsSync, readFileSync } from "node:fs"
import { BlockList, connect } from "node:net"
import { networkInterfaces } from "node:os"
import { setTimeout } from "node:timers/promises"

const connectTimeoutMs = 10_000
const acceptTimeMs = 100

/**
 * Whether the server at a port takes connections. One such as gunicorn listens before its workers have loaded, and
 * connections then only wait in the kernel. `pid` is a process in its network. Nothing is sent, so any protocol will do.
 * True also where this machine has no way to it.
 */
export async function acceptsConnections(pid: number, host: string, port: number): Promise<boolean> {
  if (!isAdjacent(host)) return true
  const socket = connect({ host, port })
  const signal = AbortSignal.timeout(connectTimeoutMs)
  try {
    await once(socket, "connect", { signal })
    socket.on("error", () => undefined)
    await setTimeout(acceptTimeMs)
    // A server that has given up has no waiting connections either.
    const queues = queuesAt(pid, port)
    return queues.length > 0 && queues.every((waiting) => waiting === 0)
  } catch {
    // Only a firewall leaves a connection without any response.
    return signal.aborted
  } finally {
    socket.destroy()
  }
}

/** The address of an isolated container would otherwise be looked for beyond this machine. */
function isAdjacent(host: string): boolean {
  const own = new BlockList()
  for (const { family, address, cidr } of Object.values(networkInterfaces()).flatMap((all) => all ?? []))
    if (family === "IPv4" && cidr) own.addSubnet(address, Number(cidr.split("/")[1]))
  return own.check(host)
}

/** For a listening socket, which has the state 0A, the receive queue counts the connections that wait. */
function queuesAt(pid: number, port: number): readonly number[] {
  const local = port.toString(16).toUpperCase().padStart(4, "0")
  const listening = new RegExp(`^\\s*\\d+: \\w+:${local} \\S+ 0A \\w+:(\\w+)`, "gm")
  return ["tcp", "tcp6"]
    .map((name) => `/proc/${pid}/net/${name}`)
    .filter(existsSync)
    .flatMap((file) => [...readFileSync(file, "utf8").matchAll(listening)])
    .map(([, count = "0"]) => Number.parseInt(count, 16))
}
