import { createServer } from "node:net"
import { PortRange } from "../../lib/port-range.ts"

/** A range apart from that of instances, and above 10080, to which browsers and `fetch` refuse to connect. */
export const demoPorts = { first: 10_100, size: 9_900 } as const
const range = new PortRange(demoPorts.first, demoPorts.size)

/** Loopback ports that are free, and that no other running process got here. Throws when there are too few. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const found: number[] = []
  const tried = new Set<number>()
  while (found.length < count) {
    const port = await range.free("127.0.0.1", tried)
    tried.add(port)
    if (await reserve(port)) found.push(port)
  }
  return found
}

/** A port looks free until its owner listens. An abstract socket marks it as taken until this process ends. */
const reserve = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    createServer()
      .once("error", (error: NodeJS.ErrnoException) => resolve(error.code !== "EADDRINUSE"))
      .listen(`\0immunity-port-${port}`, () => resolve(true))
      .unref()
  })
