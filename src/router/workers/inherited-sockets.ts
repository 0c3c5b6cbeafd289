import { type AddressInfo, Socket } from "node:net"
import { formatAddress } from "../../lib/address.ts"

/** A listening socket that another process opened and keeps, so that clients wait there during a restart. */
export type InheritedSocket = {
  readonly address: string
  readonly fd: number
  /** Never read from: a process that only passes the socket on must not accept clients. */
  readonly handle: Socket
}

/** The sockets from systemd (sd_listen_fds(3)); none when they were meant for another process. */
export function inheritedSockets(env: NodeJS.ProcessEnv = process.env): readonly InheritedSocket[] {
  if (env.LISTEN_PID !== String(process.pid)) return []
  return Array.from({ length: Number(env.LISTEN_FDS) || 0 }, (_, at) => inheritedSocket(3 + at))
}

export function inheritedSocket(fd: number): InheritedSocket {
  const handle = new Socket({ fd, readable: false, writable: false })
  const { address, port } = handle.address() as AddressInfo
  return { address: formatAddress({ host: address, port }), fd, handle }
}
