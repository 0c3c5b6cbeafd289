import { Agent as SecureConnections, request as secureRequest } from "node:https"
import { type Agent, AgentUnreachable } from "../ports/agent.ts"
import { agentClient } from "../protocol/agent-rpc.ts"
import { localMethods } from "../protocol/legacy/agent-methods.ts"
import { type Connection, call, overSocket } from "../protocol/rpc.ts"
import { type Credentials, serverHost } from "./trust/authority.ts"

/** A client for the agent on this machine. A rejected promise means that the outcome is unknown. */
export const connectAgent = (options: { readonly server: string; readonly socketPath: string }): Agent =>
  agentClient(options.server, connectionTo(options.socketPath, overSocket(options.socketPath)))

/**
 * A client for an agent on another machine: both sides show certificates, and the agent's must carry its
 * server's name.
 */
export const connectRemoteAgent = (options: {
  readonly server: string
  /** `host:port`. */
  readonly address: string
  /** The current credentials; a new object after each renewal. */
  readonly credentials: () => Credentials
}): Agent => ({
  ...agentClient(options.server, overTls(options), overTls(options), overTls(options)),
  instancesOnly: true,
})

const connectionTo = (address: string, open: Connection["open"]): Connection => ({
  peer: "agent",
  open,
  unreachable: () => new AgentUnreachable(`cannot reach the agent at ${address}`),
})

function overTls({
  server,
  address,
  credentials,
}: {
  readonly server: string
  readonly address: string
  readonly credentials: () => Credentials
}): Connection {
  const at = address.lastIndexOf(":")
  const host = address.slice(0, at).replace(/^\[|\]$/g, "")
  const port = Number(address.slice(at + 1))
  let shown: Credentials | undefined
  let connections: SecureConnections | undefined
  return connectionTo(address, (options) => {
    const current = credentials()
    if (current !== shown) {
      connections?.destroy()
      connections = new SecureConnections({
        ...current,
        minVersion: "TLSv1.3",
        servername: serverHost(server),
        keepAlive: true,
        maxSockets: 32,
      })
      shown = current
    }
    return secureRequest({ ...options, host, port, agent: connections })
  })
}

/** Stops the agent behind a socket with all its instances and routers, for demos and tests. */
export const shutdownAgent = (socketPath: string, signal: AbortSignal): Promise<unknown> =>
  call(connectionTo(socketPath, overSocket(socketPath)), localMethods.shutdown, undefined, signal)
