// Runs inside an environment's network. A container mounts only this file, so it imports nothing but Node's modules.

import { once } from "node:events"
import { appendFileSync, chmodSync, mkdirSync, readFileSync } from "node:fs"
import { connect, createServer, type Socket } from "node:net"
import { dirname } from "node:path"
import { TLSSocket } from "node:tls"

/** Where an environment sees the folder that it shares with the outside. */
export const sharedInside = "/run/throwaway"
/** A `GatewaySettings`, and one line for each connection: the service and the address at which it was called. */
export const [settingsFile, connectionsFile] = ["gateway.json", "connections"]

export type GatewaySettings = {
  readonly routes: readonly {
    readonly service: string
    readonly port: number
    readonly usualSockets: readonly string[]
    readonly socket: string
    readonly tlsRequest: string | undefined
  }[]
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
 * Forwards the usual addresses of services to their sockets, and records each attempt, also for a service that does
 * not run. A client of the socket `entrance` sends a port as two bytes, and is connected to it at `instanceHost`.
 */
export async function runGateway(entrance: string, instanceHost: string): Promise<void> {
  const { routes, tls } = JSON.parse(
    readFileSync(`${sharedInside}/${settingsFile}`, "utf8"),
  ) as GatewaySettings
  for (const { service, port, usualSockets, socket, tlsRequest } of routes) {
    const forward = async (client: Socket): Promise<void> => {
      const address = client.localAddress?.replace("::ffff:", "") ?? "a Unix socket"
      appendFileSync(`${sharedInside}/${connectionsFile}`, `${service} ${address}\n`)
      const start = tlsRequest === undefined ? undefined : await readBytes(client, tlsRequest.length / 2)
      if (tls && start?.toString("hex") === tlsRequest && start) {
        client.write("S")
        return splice(new TLSSocket(client, { isServer: true, ...tls }), connect(socket))
      }
      if (start) client.unshift(start)
      splice(client, connect(socket))
    }
    for (const address of [port, ...usualSockets]) await listen(address, forward)
  }
  await listen(`${sharedInside}/${entrance}`, async (client) => {
    const port = (await readBytes(client, 2)).readUInt16BE()
    splice(client, connect({ port, host: instanceHost, allowHalfOpen: true }))
  })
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
