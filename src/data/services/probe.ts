import { connect } from "node:net"
import { buffer } from "node:stream/consumers"
import { errorText } from "../../lib/error-text.ts"
import { ComposeRuntime } from "./compose/runtime.ts"
import { type StoredService, scriptsOf } from "./runtime.ts"
import { runtimeOf } from "./storage.ts"

const timeoutMs = 30_000
/** Docker accepts a connection to a published port itself, and closes it if nothing listens inside. */
const staysOpenMs = 500

export const probeIntervalOf = ({ storage }: StoredService): number =>
  scriptsOf(storage)?.probeIntervalMs ?? 15_000

/** Why a running service cannot be used; undefined if it can. */
export async function probe(service: StoredService, signal: AbortSignal): Promise<string | undefined> {
  const [scripts, runtime] = [scriptsOf(service.storage), runtimeOf(service)]
  const limit = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)])
  // A database's own check may initiate a replica set, but it also passes on an entrypoint's temporary server.
  const unhealthy =
    runtime instanceof ComposeRuntime ? await runtime.checkHealth(limit).catch(errorText) : undefined
  if (!scripts)
    return (await acceptsConnections(service.record.port))
      ? unhealthy
      : `nothing listens on its port ${service.storage.definition.port}`
  const output = runtime.run(
    `exec >&2; ${scripts.probe}`,
    AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]),
  )
  return buffer(output).then(() => undefined, errorText)
}

export const acceptsConnections = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect({ host: "127.0.0.1", port, timeout: timeoutMs })
    const end = (isOpen: boolean): void => {
      resolve(isOpen)
      socket.destroy()
    }
    socket.on("connect", () => socket.setTimeout(staysOpenMs))
    socket.on("timeout", () => end(!socket.connecting)).on("data", () => end(true))
    socket.on("error", () => end(false)).on("end", () => end(false))
  })
