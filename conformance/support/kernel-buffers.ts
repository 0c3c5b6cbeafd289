import { existsSync, readFileSync } from "node:fs"
import type { Socket } from "node:net"

const portOf = (address: string): number => Number.parseInt(address.split(":")[1] ?? "", 16)

/** The bytes in the send and receive queues at both ends of a loopback connection. Linux lets them grow to many megabytes. */
export function bytesInKernel({ localPort, remotePort }: Socket): number {
  const rows = ["/proc/net/tcp", "/proc/net/tcp6"]
    .filter(existsSync)
    .flatMap((file) => readFileSync(file, "utf8").split("\n"))
  // A row can be listed twice if other connections open during the read.
  const byEnd = new Map<number, number>()
  for (const row of rows) {
    const [, local = "", remote = "", , queues = ""] = row.trim().split(/\s+/)
    const ports = [portOf(local), portOf(remote)]
    if (!ports.includes(localPort ?? -1) || !ports.includes(remotePort ?? -1)) continue
    const [sending = 0, receiving = 0] = queues.split(":").map((hex) => Number.parseInt(hex, 16))
    byEnd.set(portOf(local), sending + receiving)
  }
  return [...byEnd.values()].reduce((sum, bytes) => sum + bytes, 0)
}
