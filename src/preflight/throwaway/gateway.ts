// Runs inside an environment's network. A container mounts only this file, so it imports nothing but Node's modules.

import { once } from "node:events"
import { appendFileSync, chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { connect, createServer, type Socket } from "node:net"
import { dirname } from "node:path"
import { setTimeout } from "node:timers/promises"
import { TLSSocket } from "node:tls"

/** Where an environment sees the folder that it shares with the outside. */
export const sharedInside = "/run/throwaway"
/** A `GatewaySettings`, and one line for each connection: the service and the address at which it was called. */
export const [settingsFile, connectionsFile] = ["gateway.json", "connections"]

/** The socket in the folder of a declared service. */
export const declaredSocket = "server.sock"

export type Route = {
  readonly service: string
  /** A port, or the path of a socket. */
  readonly at: number | string
  /** Absent: any address. */
  readonly host?: string
  readonly socket: string
  readonly tlsRequest?: string | undefined
}

export type GatewaySettings = {
  /** The first match decides. */
  readonly routes: readonly Route[]
  readonly tls: { readonly key: string; readonly cert: string } | undefined
}

/** Joins two connections until one of them ends. */
export function splice(one: Socket, other: Socket): void {
  for (const [from, to] of [
    [one, other],
    [other, one],
  ] as const)
    from.on("error", () => to.destroy()).pipe(to)
}

/**
 * Forwards the addresses of services to their sockets, and records each attempt, also for a service that does
 * not run. A client of the socket `entrance` sends a port as two bytes, and is connected to it at `instanceHost`.
 * For port 0, it gets the number of connections that have found nothing, as text. `ownRoutes` replace those
 * of the settings.
 */
export async function runGateway(
  entrance: string,
  instanceHost: string,
  instancePort?: number,
  ownRoutes?: readonly Route[],
): Promise<void> {
  const { routes, tls } = JSON.parse(
    readFileSync(`${sharedInside}/${settingsFile}`, "utf8"),
  ) as GatewaySettings
  let [unserved, ownFailures] = [0, 0]
  for (const [at, candidates] of Map.groupBy(ownRoutes ?? routes, (route) => route.at)) {
    const forward = async (client: Socket): Promise<void> => {
      const address = client.localAddress?.replace("::ffff:", "") ?? "a Unix socket"
      const route = candidates.find(({ host = address }) => host === address)
      if (!route) return void client.destroy()
      const { service, socket, tlsRequest } = route
      appendFileSync(`${sharedInside}/${connectionsFile}`, `${service} ${address}\n`)
      if (!existsSync(dirname(socket))) unserved++
      const start = tlsRequest === undefined ? undefined : await readBytes(client, tlsRequest.length / 2)
      if (tls && start?.toString("hex") === tlsRequest && start) {
        client.write("S")
        return splice(new TLSSocket(client, { isServer: true, ...tls }), connect(socket))
      }
      if (start) client.unshift(start)
      splice(client, connect(socket))
    }
    if (at !== instancePort) await listen(at, forward)
  }
  await listen(`${sharedInside}/${entrance}`, async (client) => {
    const port = (await readBytes(client, 2)).readUInt16BE()
    if (port === 0) return void client.end(String(unserved + failedConnections() - ownFailures))
    const instance = connect({ port, host: instanceHost, allowHalfOpen: true })
    splice(
      client,
      instance.on("error", ({ code }: NodeJS.ErrnoException) => code === "ECONNREFUSED" && ownFailures++),
    )
  })
}

/** The kernel's count of attempts in this network to reach another machine, a name server or a closed port. */
const failedConnections = (): number =>
  sumOfCounters("/proc/net/snmp", { "Ip:": "OutNoRoutes", "Tcp:": "AttemptFails", "Udp:": "NoPorts" })

/** `counters`: the name of one counter for each protocol in a network's `snmp` file. */
export function sumOfCounters(file: string, counters: Readonly<Record<string, string>>): number {
  const lines = readFileSync(file, "utf8").split("\n")
  const counts = Object.entries(counters).map(([protocol, name]) => {
    const [names = [], values = []] = lines
      .filter((line) => line.startsWith(protocol))
      .map((line) => line.split(" "))
    return Number(values[names.indexOf(name)] ?? 0)
  })
  return counts.reduce((sum, count) => sum + count)
}

/** Gives the server that shares this network a socket in a folder, and creates `ready` there once it listens. */
export async function runBridge(folder: string, host: string, port: number): Promise<void> {
  // The image of PostgreSQL trusts 127.0.0.1, so a wrong password would fail only in production.
  await listen(`${folder}/${declaredSocket}`, async (client) =>
    splice(client, connect({ host, port, localAddress: host, allowHalfOpen: true })),
  )
  for (; ; await setTimeout(100)) {
    const attempt = connect(port, host)
    const isOpen = await once(attempt, "connect").catch(() => false)
    attempt.destroy()
    if (isOpen) return writeFileSync(`${folder}/ready`, "")
  }
}

async function listen(address: number | string, serve: (client: Socket) => Promise<void>): Promise<void> {
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (client) => {
    client.on("error", () => undefined)
    serve(client).catch(() => client.destroy())
  })
  if (typeof address === "string") mkdirSync(dirname(address), { recursive: true })
  await once(server.listen(address), "listening")
  if (typeof address === "string") chmodSync(address, 0o777)
}

async function readBytes(socket: Socket, count: number): Promise<Buffer> {
  for (;;) {
    const bytes: Buffer | null = socket.read(count)
    if (bytes) return bytes
    await once(socket, "readable")
  }
}
