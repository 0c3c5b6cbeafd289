import { once } from "node:events"
import type { IncomingMessage } from "node:http"
import { createServer } from "node:https"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import type { TLSSocket } from "node:tls"
import { errorText } from "../lib/error-text.ts"
import { readLines } from "../lib/segmented-log.ts"
import { RpcError } from "../protocol/errors.ts"
import type { GroupMembers } from "../protocol/route-table.ts"
import { controlMethods, maxRequestBytes, readSnapshot, replicaMethods } from "../protocol/router.ts"
import { accessLogFolder } from "../protocol/router-paths.ts"
import { type BoundMethod, bind, closerOf, requestListener } from "../protocol/rpc.ts"
import type { Log } from "./log.ts"
import type { RunningRouter } from "./main.ts"

export type ReplicaOptions = {
  /** The control port; 0 stands for any free one. */
  readonly port: number
  readonly credentials: { readonly key: string; readonly cert: string; readonly ca: string }
  /** The name in the agent's certificate. */
  readonly agentName: string
  /** The snapshot that the agent stored last; undefined if there is none. */
  readonly storedSnapshot: () => Promise<unknown>
  /** Reports the members of all groups, and again after each change. */
  readonly watchMembers: (report: (members: GroupMembers) => void) => void
}

export type ReplicaServer = { readonly port: number; readonly close: () => void }

/** The time that a running agent has to replace a stored snapshot before it serves traffic, in milliseconds. */
const agentGrace = 3_000

/**
 * Lets an agent on another machine control this router over mutual TLS. `GET /ready` needs no certificate, and
 * succeeds once the router has its tables.
 */
export async function serveReplica(
  router: RunningRouter,
  dir: string,
  options: ReplicaOptions,
  log: Log,
): Promise<ReplicaServer> {
  let readyAt = Number.POSITIVE_INFINITY
  options.watchMembers((members) => router.controller.setMembers(members))
  try {
    const stored = await options.storedSnapshot()
    if (stored !== undefined) {
      await router.controller.restore(readSnapshot(stored, "snapshot"))
      readyAt = performance.now() + agentGrace
    }
  } catch (error) {
    log("error", "cannot use the stored routing tables; waiting for the agent", { because: errorText(error) })
  }
  const own = bind(replicaMethods, {
    async ready() {
      if (performance.now() < readyAt) throw new RpcError("not-ready", "waiting for routing tables")
      return { ready: true }
    },
    accessLog: ({ app, from }) => readLines(join(dir, accessLogFolder, app), from),
  })
  const readyAfter = (method: BoundMethod): BoundMethod => ({
    ...method,
    async handle(...request) {
      const response = await method.handle(...request)
      readyAt = 0
      return response
    },
  })
  const shared = router.methods.map((method) =>
    method.endpoint === controlMethods.restore.endpoint ? readyAfter(method) : method,
  )
  const authorize = (request: IncomingMessage, endpoint: string): void => {
    const socket = request.socket as TLSSocket
    const isAgent = socket.authorized && socket.getPeerX509Certificate()?.checkHost(options.agentName)
    if (!isAgent && endpoint !== replicaMethods.ready.endpoint)
      throw new RpcError("forbidden", "this router accepts commands only from its agent")
  }
  const server = createServer(
    { ...options.credentials, minVersion: "TLSv1.3", requestCert: true, rejectUnauthorized: false },
    requestListener({
      peer: "router",
      methods: [...own, ...shared],
      maxBodyBytes: maxRequestBytes,
      authorize,
    }),
  )
  const close = closerOf(server)
  server.keepAliveTimeout = 60_000
  server.on("tlsClientError", () => undefined)
  await once(server.listen(options.port), "listening")
  return {
    port: (server.address() as AddressInfo).port,
    close: () => void close(),
  }
}
