import { connect } from "node:net"
import { buffer } from "node:stream/consumers"
import { errorText } from "../../lib/error-text.ts"
import { ComposeRuntime } from "./compose/runtime.ts"
import { type StoredService, scriptsOf } from "./runtime.ts"
import { runtimeOf } from "./storage.ts"

const timeoutMs = 30_000
/** Docker accepts a connection to a published port itself, and closes it if nothing listens inside. */
const staysOpenMs = 500

export const usualIntervalMs = 15_000
/** A server also responds to a ping while it recovers its data, which only a probe notices. */
const longestPingingMs = 120_000
const pingTimeoutMs = 5_000

export type Probed = {
  /** Why the service cannot be used; undefined if it can. */
  readonly problem: string | undefined
  /** When a service that stays ready is due for its next probe. */
  readonly nextInMs: number
  /** It has also passed its own health check. */
  readonly isHealthy: boolean
}

/** Probes a running service. */
export async function probe(service: StoredService, signal: AbortSignal): Promise<Probed> {
  const [scripts, runtime] = [scriptsOf(service.storage), runtimeOf(service)]
  const limit = (): AbortSignal => AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)])
  const checkHealth = async (): Promise<string | undefined> =>
    runtime instanceof ComposeRuntime ? runtime.checkHealth(limit()).catch(errorText) : undefined
  if (!scripts) {
    const unhealthy = await checkHealth()
    const problem = (await acceptsConnections(service.record.port))
      ? unhealthy
      : `nothing listens on its port ${service.storage.definition.port}`
    return { problem, nextInMs: usualIntervalMs, isHealthy: problem === undefined }
  }
  const output = runtime.run(`exec >&2; ${scripts.probe}`, limit())
  const problem = await buffer(output).then(() => undefined, errorText)
  // A database's own check may initiate a replica set. It must therefore reach the real server, which only our probe
  // tells from an entrypoint's temporary one, and it is repeated soon if it fails.
  const hasPassedBoth = problem === undefined && (await checkHealth()) === undefined
  return {
    problem,
    nextInMs: hasPassedBoth ? scripts.probeIntervalMs : usualIntervalMs,
    isHealthy: hasPassedBoth,
  }
}

/** Whether a database that has passed a probe recently still responds. A command in its container costs much more. */
export async function respondsToPing(service: StoredService, probedAt: number): Promise<boolean> {
  const { storage } = service
  const mayPing = scriptsOf(storage)?.ping !== undefined && storage.software.kind === "image"
  return mayPing && performance.now() - probedAt < longestPingingMs && (await respondsOnPort(service))
}

/** It needs no container engine. */
export function respondsOnPort({ storage, record }: StoredService): Promise<boolean> {
  const ping = scriptsOf(storage)?.ping
  if (!ping) return acceptsConnections(record.port)
  return new Promise((resolve) => {
    const socket = connect({ host: "127.0.0.1", port: record.port, timeout: pingTimeoutMs }, () =>
      socket.write(ping),
    )
    socket.on("data", () => resolve(true)).on("close", () => resolve(false))
    for (const event of ["data", "timeout", "error"]) socket.on(event, () => socket.destroy())
  })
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
